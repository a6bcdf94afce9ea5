// Gets the metrics from a broker's admin port, or explains why there are none.

import type { Clock } from '@streambus/base'
import { type AdminAddress, adminUrl, getText, UnreachableError } from './admin-http.ts'
import { gauge, type Moment, parseExposition, type Scrape } from './metrics.ts'

/** A metric that every broker exports. */
const OF_A_BROKER = 'streambus_broker_status'

/** The broker runs with metrics.enabled=false. */
export class MetricsOffError extends UnreachableError {}

/** Throws UnreachableError if the response has no broker metrics, and MetricsOffError if they are disabled. */
export async function scrapeMetrics(address: AdminAddress, timeoutMs: number): Promise<Scrape> {
  const text = await getText(address, '/metrics', timeoutMs)
  const found = parseExposition(text)
  if (found.has(OF_A_BROKER)) return found
  if (found.size > 0) {
    throw new UnreachableError(
      `${adminUrl(address)}/metrics is not a broker's endpoint (${OF_A_BROKER} is missing); set the admin port (default: 8080) with --admin`
    )
  }
  const off = /"error": "metrics_off",\s*"message": "([^"]*)"/.exec(text)?.[1]
  if (off !== undefined) throw new MetricsOffError(off)
  throw new UnreachableError('the /metrics response contains no metrics')
}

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
