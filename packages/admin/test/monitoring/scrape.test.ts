import http from 'node:http'
import type { AddressInfo } from 'node:net'
import { nodeClock } from '@streambus/base/node'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { rate } from '../../src/monitoring/metrics.ts'
import { takeNewerScrape, takeScrape } from '../../src/monitoring/scrape.ts'

let pages: string[]
let requestCount: number
let server: http.Server

const page = (uptime: number | null, count: number): string =>
  `streambus_broker_status 2\nc_total ${count}\n${uptime === null ? '' : `streambus_broker_uptime_seconds ${uptime}\n`}`

beforeEach(async () => {
  requestCount = 0
  server = http.createServer((_, response) => response.end(pages[Math.min(requestCount++, pages.length - 1)]))
  await new Promise<void>(resolve => void server.listen(0, '127.0.0.1', resolve))
})

afterEach(() => server.close())

/** A scrape target whose timers fire at once and advance the clock. */
function scraped() {
  let waitedMs = 0
  const clock = {
    monotonicMs: () => waitedMs,
    after(delayMs: number, run: () => void) {
      waitedMs += delayMs
      return nodeClock.after(0, run)
    }
  }
  const { port } = server.address() as AddressInfo
  return { address: { host: '127.0.0.1', port }, clock, timeoutMs: 5_000 }
}

test("rates use the broker's uptime as the scrape time, and wait for a fresh scrape", async () => {
  pages = [page(10, 100), page(10, 100), page(10, 100), page(12, 130)]
  const source = scraped()
  const before = await takeScrape(source)
  const after = await takeNewerScrape(before, source)
  expect([after.atMs - before.atMs, requestCount]).toEqual([2_000, 4])
  expect(rate({ before, after }, 'c_total')).toBe(15)
})

test('a broker that caches its metrics for long yields no rates', async () => {
  pages = [page(10, 100)]
  const source = scraped()
  const before = await takeScrape(source)
  const after = await takeNewerScrape(before, source)
  expect(rate({ before, after }, 'c_total')).toBe(null)
  expect(requestCount).toBeLessThan(20)
})

test('without an uptime metric, the local clock is used', async () => {
  pages = [page(null, 1)]
  expect((await takeScrape(scraped())).atMs).toBe(0)
})
