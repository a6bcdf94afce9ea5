// Gets the metrics from a broker's admin port, or explains why there are none.
import type { Clock } from '@streambus/base'
import { type AdminAddress, adminUrl, getText, UnreachableError } from './admin-http.ts'
import { gauge, parseExposition, type Scrape, type TimedScrape } from './metrics.ts'

/** A metric that every broker exports. */
const BROKER_STATUS_METRIC = 'streambus_broker_status'

/** The broker runs with metrics.enabled=false. */
export class MetricsOffError extends UnreachableError {}

/** Throws UnreachableError if the response has no broker metrics, and MetricsOffError if they are disabled. */
async function scrapeMetrics(address: AdminAddress, timeoutMs: number): Promise<Scrape> {
  const text = await getText(address, '/metrics', timeoutMs)
  const scrape = parseExposition(text)
  if (scrape.has(BROKER_STATUS_METRIC)) return scrape
  if (scrape.size > 0) {
    throw new UnreachableError(
      `${adminUrl(address)}/metrics is not a broker's endpoint (${BROKER_STATUS_METRIC} is missing); set the admin port (default: 8080) with --admin`
    )
  }
  const disabledMessage = /"error": "metrics_off",\s*"message": "([^"]*)"/.exec(text)?.[1]
  if (disabledMessage !== undefined) throw new MetricsOffError(disabledMessage)
  throw new UnreachableError('the /metrics response contains no metrics')
}

/** Timeout and poll interval for a fresh scrape. */
export const FRESH_SCRAPE_TIMEOUT_MS = 1_500
const POLL_MS = 100

export interface ScrapeTarget {
  readonly address: AdminAddress
  readonly clock: Pick<Clock, 'monotonicMs' | 'after'>
  readonly timeoutMs: number
}

/** Scrapes the metrics. The timestamp is the broker's uptime if it reports one. */
export async function takeScrape({ address, clock, timeoutMs }: ScrapeTarget): Promise<TimedScrape> {
  const scrape = await scrapeMetrics(address, timeoutMs)
  const uptime = gauge({ atMs: 0, scrape }, 'streambus_broker_uptime_seconds')
  return { atMs: uptime === null ? clock.monotonicMs() : uptime * 1000, scrape }
}

/**
 * A scrape newer than `before`. The broker caches metrics for `metrics.cache.ms`, so this polls; after the timeout it
 * returns the cached scrape, which yields no rates.
 */
export async function takeNewerScrape(before: TimedScrape, target: ScrapeTarget): Promise<TimedScrape> {
  const { clock } = target
  const deadlineMs = clock.monotonicMs() + FRESH_SCRAPE_TIMEOUT_MS
  for (;;) {
    const after = await takeScrape(target)
    if (after.atMs !== before.atMs || clock.monotonicMs() >= deadlineMs) return after
    await new Promise<void>(resolve => void clock.after(POLL_MS, resolve))
  }
}
