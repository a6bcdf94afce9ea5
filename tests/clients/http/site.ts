// Serves page.html from an origin of its own, and calls its functions in Chromium.
import { once } from 'node:events'
import fs from 'node:fs'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { withTimeout } from '../../../tools/wait.ts'
import type { Stage } from './stage.ts'

const CALL_MS_MAX = 60_000

/** Resolves with the origin. */
export async function startSite({ cleanup }: Stage): Promise<string> {
  const html = fs.readFileSync(path.join(import.meta.dirname, 'page.html'))
  const server = http.createServer((_, response) => response.writeHead(200, { 'Content-Type': 'text/html' }).end(html))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  cleanup.add('site', () => server.close().closeAllConnections())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

/** Each page has its own browser context, and so its own limit of six connections to a host. */
export async function openPage(browser: Browser, origin: string): Promise<Page> {
  const page = await browser.newPage()
  await page.goto(origin)
  return page
}

export function callInPage<T>(page: Page, name: string, ...args: readonly (string | null)[]): Promise<T> {
  return withTimeout(page.evaluate<T>(`${name}(...${JSON.stringify(args)})`), `${name} in the page`, CALL_MS_MAX)
}
