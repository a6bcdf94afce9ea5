// Divides the series allowed by `metrics.series.max` between share groups, consumer groups and partitions.
import type { BrokerMetrics } from './broker-metrics.ts'

/** The kinds of series that share the budget, in order of priority. */
const USERS = ['queues', 'groups', 'partitions'] as const
export type SeriesUser = (typeof USERS)[number]

/**
 * Divides `metrics.series.max`. Before a scrape, each kind of series reads its allowance, and afterwards reports its
 * usage. Series of lower priority count as available, because their allowance is recomputed too.
 */
export class SeriesBudget {
  readonly #metrics: BrokerMetrics
  readonly #seriesMax: () => number
  readonly #served = new Map<SeriesUser, number>()

  constructor(metrics: BrokerMetrics, seriesMax: () => number) {
    this.#metrics = metrics
    this.#seriesMax = seriesMax
  }

  /** The number of series that `user` may have; negative if the others already exceed the limit. */
  roomFor(user: SeriesUser): number {
    let room = this.#seriesMax() - this.#metrics.seriesCount()
    for (const each of USERS.slice(USERS.indexOf(user))) room += this.#served.get(each) ?? 0
    return room
  }

  /** Records how many series `user` has now. */
  serve(user: SeriesUser, seriesCount: number): void {
    this.#served.set(user, seriesCount)
  }
}
