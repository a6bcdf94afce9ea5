// Takes scrapes of a broker's metrics with their timestamps, and waits for a newer one.
import type { Clock } from '@streambus/base'
import type { AdminAddress } from '../admin-address.ts'
import { gauge, type Moment } from './rates.ts'
import { scrapeMetrics } from './scrape.ts'

/** Timeout and poll interval for a fresh scrape. */
export const NEW_MS_MAX = 1_500
const LOOK_MS = 100

export interface Scraped {
  readonly address: AdminAddress
  readonly clock: Pick<Clock, 'monotonicMs' | 'after'>
  readonly timeoutMs: number
}

/** Scrapes the metrics. The timestamp is the broker's uptime if it reports one. */
export async function momentOf({ address, clock, timeoutMs }: Scraped): Promise<Moment> {
  const scrape = await scrapeMetrics(address, timeoutMs)
  const uptime = gauge({ atMs: 0, scrape }, 'streambus_broker_uptime_seconds')
  return { atMs: uptime === null ? clock.monotonicMs() : uptime * 1000, scrape }
}

/**
 * A scrape newer than `before`. The broker caches metrics for `metrics.cache.ms`, so this polls; after the timeout it
 * returns the cached scrape, which yields no rates.
 */
export async function momentAfter(before: Moment, scraped: Scraped): Promise<Moment> {
  const { clock } = scraped
  const untilMs = clock.monotonicMs() + NEW_MS_MAX
  for (;;) {
    const after = await momentOf(scraped)
    if (after.atMs !== before.atMs || clock.monotonicMs() >= untilMs) return after
    await new Promise<void>(resolve => void clock.after(LOOK_MS, resolve))
  }
}
