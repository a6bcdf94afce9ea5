// Keeps the metrics for the console's graphs without Prometheus: the last 24 hours in memory, and a week on disk.
import { type Combine, type Points, Ring } from './ring.ts'

export type { Combine, Points }

/** The cluster's series, and how each is downsampled. */
export const SERIES = {
  recordsIn: 'mean',
  recordsOut: 'mean',
  bytesIn: 'mean',
  bytesOut: 'mean',
  produceP99: 'max',
  fetchP99: 'max',
  diskUsed: 'max',
  diskFree: 'mean'
} as const satisfies Record<string, Combine>

export type SeriesName = keyof typeof SERIES
export type Sample = Readonly<Record<SeriesName, number>>

export interface GroupSample {
  readonly groupId: string
  /** The time lag in seconds, or null if unknown. */
  readonly lagSeconds: number | null
  /** The lag in records; null or missing if unknown. */
  readonly lag?: number | null
}

export interface LagPoints {
  readonly lagSeconds: Points
  readonly lag: Points
}

export interface TimeRange {
  readonly fromMs: number
  readonly toMs: number
  readonly pointsMax: number
}

/** History on disk, at a resolution of one minute. The methods resolve to null if it is unavailable. */
export interface Archive {
  clusterPoints(range: TimeRange): Promise<Record<SeriesName, Points> | null>
  lagPoints(groupId: string, range: TimeRange): Promise<LagPoints | null>
}

export const DAY_MS = 24 * 3_600_000
export const WEEK_MS = 7 * DAY_MS
/** The sampling intervals of the cluster's series and of consumer lag. */
export const SAMPLE_MS = 10_000
export const GROUPS_SAMPLE_MS = 60_000
/** The maximum number of groups whose lag history is kept in memory. Those with the most lag are kept. */
export const MEMORY_GROUPS_MAX = 100
const GROUP_POINTS = DAY_MS / GROUPS_SAMPLE_MS

export class History {
  /** Null if no history is stored on disk. */
  archive: Archive | null = null
  readonly #series = new Map<SeriesName, Ring>()
  /** `rankedMs`: when the group was last among those with the most lag. */
  readonly #groups = new Map<string, { readonly ring: Ring; rankedMs: number }>()

  constructor() {
    for (const name of Object.keys(SERIES) as SeriesName[]) this.#series.set(name, new Ring(DAY_MS / SAMPLE_MS))
  }

  add(timeMs: number, sample: Sample): void {
    for (const [name, ring] of this.#series) ring.add(timeMs, sample[name])
  }

  addGroups(timeMs: number, groups: readonly GroupSample[]): void {
    const groupsByLag = groups.toSorted((a, b) => (b.lagSeconds ?? 0) - (a.lagSeconds ?? 0))
    for (const { groupId } of groupsByLag.slice(0, MEMORY_GROUPS_MAX)) {
      const ring = this.#groups.get(groupId)?.ring ?? new Ring(GROUP_POINTS)
      this.#groups.set(groupId, { ring, rankedMs: timeMs })
    }
    if (this.#groups.size > MEMORY_GROUPS_MAX) this.#evictOldest()
    // Record a gap (NaN) for a group without a sample, as when its coordinator is down.
    const lags = new Map(groups.map(({ groupId, lagSeconds }) => [groupId, lagSeconds]))
    for (const [groupId, { ring }] of this.#groups) ring.add(timeMs, lags.get(groupId) ?? Number.NaN)
  }

  /** Loads stored samples. Must be called before the first `add`. */
  restore(storedPoints: Readonly<Record<SeriesName, Points>>): void {
    for (const [name, ring] of this.#series) ring.addAll(storedPoints[name])
  }

  /** Loads a group's stored samples. Must be called before the first `addGroups`. */
  restoreGroup(groupId: string, lagSeconds: Points): void {
    const ring = new Ring(GROUP_POINTS)
    ring.addAll(lagSeconds)
    this.#groups.set(groupId, { ring, rankedMs: 0 })
  }

  points(name: SeriesName, fromMs: number, toMs: number, pointsMax: number): Points {
    const ring = this.#series.get(name)
    return ring?.points(fromMs, toMs, { pointsMax, combine: SERIES[name] }) ?? { times: [], values: [] }
  }

  /** The lag in seconds; empty for a group that is not kept in memory. */
  groupPoints(groupId: string, fromMs: number, toMs: number, pointsMax: number): Points {
    const ring = this.#groups.get(groupId)?.ring
    return ring?.points(fromMs, toMs, { pointsMax, combine: 'max' }) ?? { times: [], values: [] }
  }

  #evictOldest(): void {
    const byAge = [...this.#groups].sort(([, a], [, b]) => a.rankedMs - b.rankedMs)
    for (const [groupId] of byAge.slice(0, this.#groups.size - MEMORY_GROUPS_MAX)) this.#groups.delete(groupId)
  }
}

/** A quantile of the values observed between two histogram readings, or NaN. `bounds` are ascending upper bounds. */
export function quantileBetween(
  quantile: number,
  bounds: readonly number[],
  oldCounts: readonly number[],
  newCounts: readonly number[]
): number {
  const counts = newCounts.map((count, index) => count - (oldCounts[index] ?? 0))
  const total = counts.reduce((sum, count) => sum + count, 0)
  if (total <= 0) return Number.NaN
  let remainingCount = quantile * total
  for (const [index, count] of counts.entries()) {
    if (count >= remainingCount && count > 0) {
      const low = bounds[index - 1] ?? 0
      const high = bounds[index] ?? low
      return low + ((high - low) * remainingCount) / count
    }
    remainingCount -= count
  }
  return bounds.at(-1) ?? Number.NaN
}
