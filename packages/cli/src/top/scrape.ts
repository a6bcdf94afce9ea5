// Gets the metrics from a broker's admin port, or explains why there are none.
import { type AdminAddress, adminUrl } from '../admin-address.ts'
import { getText } from '../admin-http.ts'
import { UnreachableError } from '../unreachable-error.ts'
import { parseExposition, type Scrape } from './exposition.ts'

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
