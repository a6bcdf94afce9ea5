// Checks in Chromium that a page can write and read only if its origin is allowed.
import assert from 'node:assert/strict'
import { SpawnedBroker } from '@streambus/testkit'
import type { Browser } from 'playwright-core'
import { type Gateway, readPages, signUrl } from './gateway-client.ts'
import { callInPage, openPage, startSite } from './site.ts'
import { logTo, type Stage, startBrowser } from './stage.ts'

/** Must exist and be empty. */
export const ORIGINS_TOPIC = 'origins'

/** Without logins, only the origin check keeps a foreign page from writing. */
export async function origins(stage: Stage): Promise<void> {
  const allowedOrigin = await startSite(stage)
  const broker = await SpawnedBroker.start({
    topics: [ORIGINS_TOPIC],
    config: { 'http.listener': '127.0.0.1:0', 'http.allowed.origins': allowedOrigin },
    onOutput: logTo(stage, 'broker')
  })
  stage.cleanup.add('broker', () => broker.stop())
  await checkOrigins(stage, await startBrowser(stage), { url: broker.httpUrl, authorization: null }, allowedOrigin)
}

/** Both pages have the same login and signed URL. The allowed page shows that the attempts would otherwise succeed. */
export async function checkOrigins(
  stage: Stage,
  browser: Browser,
  gateway: Gateway,
  allowedOrigin: string
): Promise<void> {
  const { url, authorization } = gateway
  const topicUrl = `${url}/topics/${ORIGINS_TOPIC}`
  const readUrl = authorization === null ? topicUrl : await signUrl(gateway, ORIGINS_TOPIC)
  const reads: Record<string, string[]> = {}
  for (const [author, origin] of Object.entries({ allowed: allowedOrigin, foreign: await startSite(stage) })) {
    const page = await openPage(browser, origin)
    await callInPage(page, 'tryToWrite', author, topicUrl, authorization)
    reads[author] = await callInPage(page, 'tryToRead', readUrl)
    await page.close()
  }
  // Only a preflighted request can have an Authorization header.
  const ways = ['preflighted fetch', ...(authorization === null ? ['simple fetch', 'no-cors fetch', 'form=\r\n'] : [])]
  const writes = (await readPages(gateway, ORIGINS_TOPIC)).map(({ value }) => value)
  assert.deepEqual(
    { writes, reads },
    { writes: ways.map(way => `allowed ${way}`), reads: { allowed: ['fetch', 'EventSource'], foreign: [] } }
  )
  console.log('a page of the allowed origin wrote and read; a page of a foreign origin did neither')
}
