// Chooses the cuts (restore points) that outlive `remote.backup.retention.ms`: daily, weekly and leased ones.
import type { Clock } from '@streambus/base'
import { LEASE_MS, leasedCutKey } from '@streambus/tiered-storage'

const DAY_MS = 86_400_000
const FIRST_MONDAY_MS = 4 * DAY_MS

/**
 * The first cut of each of the last `daily` days and `weekly` weeks that have one, in UTC. Periods without a cut do not
 * count, so neither an outage nor a wall-clock jump expires the history. `cuts` is sorted oldest first.
 */
export function longLivedCuts<T extends { readonly atMs: number }>(
  cuts: readonly T[],
  { daily, weekly }: { readonly daily: number; readonly weekly: number }
): T[] {
  const firstCuts = (periodMs: number, count: number): T[] => {
    const periods = [...Map.groupBy(cuts, ({ atMs }) => Math.floor((atMs - FIRST_MONDAY_MS) / periodMs)).values()]
    return periods.slice(Math.max(0, periods.length - count)).map(([first]) => first as T)
  }
  return [...firstCuts(DAY_MS, daily), ...firstCuts(7 * DAY_MS, weekly)]
}

/** The leases that restores have written. A controller failover restarts their time. */
export class Leases {
  readonly #clock: Clock
  #expiryMs: ReadonlyMap<string, number> = new Map()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Takes the keys of all leases in the store. Returns the expired ones, and the cuts that the others keep. */
  update(keys: readonly string[]): { readonly expiredKeys: string[]; readonly cutKeys: string[] } {
    const nowMs = this.#clock.monotonicMs()
    this.#expiryMs = new Map(keys.map(key => [key, this.#expiryMs.get(key) ?? nowMs + LEASE_MS]))
    const isExpired = (key: string): boolean => (this.#expiryMs.get(key) as number) <= nowMs
    return {
      expiredKeys: keys.filter(isExpired),
      cutKeys: keys.filter(key => !isExpired(key)).flatMap(key => leasedCutKey(key) ?? [])
    }
  }
}
