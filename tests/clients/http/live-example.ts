// Uses the page of examples/live in Chromium, with a plain and with a secured broker.
import assert from 'node:assert/strict'
import path from 'node:path'
import { freePort, SpawnedBroker } from '@streambus/testkit'
import type { Browser, Page } from 'playwright-core'
import { eventually } from '../../../tools/wait.ts'
import { Program } from '../../support/program.ts'
import { logTo, type Stage, startBrowser } from './stage.ts'

const SERVER = path.join(import.meta.dirname, '../../../examples/live/server.js')
const TOPIC = 'greetings'
const MARKUP = '<img src="x" onerror="document.title = 1"> <b>größer</b>'
const WAIT_MS_MAX = 30_000

export async function liveExample(stage: Stage): Promise<void> {
  const browser = await startBrowser(stage)
  for (const secure of [false, true]) await checkExample(stage, browser, secure)
}

async function checkExample(stage: Stage, browser: Browser, secure: boolean): Promise<void> {
  const port = await freePort()
  const origin = `http://127.0.0.1:${port}`
  const broker = await SpawnedBroker.start({
    secure,
    config: { 'http.listener': '127.0.0.1:0', 'http.allowed.origins': origin },
    onOutput: logTo(stage, 'broker')
  })
  const stopBroker = stage.cleanup.add('broker', () => broker.stop())
  const { username, password, caFile } = broker.credentials ?? {}
  const login = { SASL_USERNAME: username, SASL_PASSWORD: password, TLS_CA_FILE: caFile }
  const env = { ...login, GATEWAY_URL: broker.httpUrl, PORT: String(port), URL_LIFETIME_MS: '2000' }
  const onOutput = logTo(stage, 'server')
  const server = new Program([process.execPath, SERVER], { name: 'server.js', cleanup: stage.cleanup, env, onOutput })
  await server.untilPrinted(new RegExp(origin))

  // A reader would import the broker's CA instead.
  const page = await browser.newPage({ ignoreHTTPSErrors: secure })
  const errors: Error[] = []
  page.on('pageerror', error => errors.push(error))
  await page.goto(origin)
  await page.getByRole('status').getByText('does not exist').waitFor()
  await page.getByLabel('Record').fill(MARKUP)
  await page.getByRole('button', { name: 'Send' }).click()
  await expectRecords(page, [MARKUP])

  const foreignPost = { method: 'POST', body: 'foreign', headers: { Origin: 'http://127.0.0.1:1' } }
  assert.equal((await fetch(`${origin}/records`, foreignPost)).status, 403)
  const values = [MARKUP]
  for (const value of ['written during the first renewal', 'written during the second renewal']) {
    await writeDuringRenewal(page, () => broker.produce(TOPIC, value))
    await expectRecords(page, [...values, value])
    values.push(value)
  }
  assert.deepEqual(errors, [])
  console.log(
    `${secure ? 'secured' : 'plain'} broker: the page showed each record once, across two renewals of its URL`
  )
  await page.close()
  await server.kill()
  await stopBroker()
}

/** Holds back the next request for a signed URL during `write`, so that the page has no stream at that time. */
async function writeDuringRenewal(page: Page, write: () => Promise<unknown>): Promise<void> {
  const resumed = page.waitForRequest(/&from=/)
  await page.route('**/signed-url', route => write().then(() => route.continue()), { times: 1 })
  await resumed
}

function expectRecords(page: Page, values: readonly string[]): Promise<void> {
  return eventually(
    async () => assert.deepEqual(await page.locator('#records li').allTextContents(), values),
    WAIT_MS_MAX
  )
}
