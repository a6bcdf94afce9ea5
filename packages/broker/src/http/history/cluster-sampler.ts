// Turns the brokers' reports into samples of the cluster's throughput, latency and disk usage.
import { quantileBetween, type Sample } from '@streambus/console/history'
import { buckets } from '@streambus/metrics'
import type { BrokerReport, Traffic } from '../../cluster-view/view-services.ts'

export interface ClusterReport {
  readonly reports: readonly Pick<BrokerReport, 'id' | 'startedWallMs' | 'traffic' | 'directories'>[]
  /** Brokers that did not respond. A fenced one serves no clients, so only its disk usage is unknown. */
  readonly missing: readonly { readonly isFenced: boolean }[]
}

/** A value is NaN if a broker's contribution is missing. Graphs show NaN as a gap. */
export class ClusterSampler {
  #previous: ClusterReport['reports'] = []
  #previousMs = 0

  /** Covers the time since the previous call. `nowMs` is monotonic. */
  sample(nowMs: number, { reports, missing }: ClusterReport): Sample {
    const seconds = (nowMs - this.#previousMs) / 1000
    const intervals = missing.every(({ isFenced }) => isFenced) ? this.#intervals(reports) : null
    this.#previous = reports
    this.#previousMs = nowMs
    const rate = (name: 'recordsIn' | 'recordsOut' | 'bytesIn' | 'bytesOut'): number =>
      intervals === null ? Number.NaN : sum(intervals.map(([before, now]) => now[name] - before[name])) / seconds
    const directories = reports.flatMap(report => report.directories)
    const free = directories.flatMap(({ availableBytes }) => availableBytes ?? [])
    return {
      recordsIn: rate('recordsIn'),
      recordsOut: rate('recordsOut'),
      bytesIn: rate('bytesIn'),
      bytesOut: rate('bytesOut'),
      produceP99: p99(intervals ?? [], 'produceBuckets'),
      fetchP99: p99(intervals ?? [], 'fetchBuckets'),
      diskUsed: missing.length > 0 ? Number.NaN : sum(directories.map(({ usedBytes }) => usedBytes)),
      // The fullest directory is the one that will reject writes.
      diskFree: missing.length > 0 || free.length === 0 ? Number.NaN : Math.min(...free)
    }
  }

  /** Null: a broker has restarted or is new, or its metrics are disabled. */
  #intervals(reports: ClusterReport['reports']): (readonly [Traffic, Traffic])[] | null {
    const intervals: (readonly [Traffic, Traffic])[] = []
    for (const { id, startedWallMs, traffic } of reports) {
      const before = this.#previous.find(each => each.id === id && each.startedWallMs === startedWallMs)?.traffic
      if (!before || traffic === null) return null
      intervals.push([before, traffic])
    }
    return intervals
  }
}

function p99(intervals: readonly (readonly [Traffic, Traffic])[], name: 'produceBuckets' | 'fetchBuckets'): number {
  // Both latency histograms have these bounds.
  const bounds = buckets.seedSeconds
  const increases = Array.from({ length: bounds.length + 1 }, (_, bucket) =>
    sum(intervals.map(([before, now]) => (now[name][bucket] ?? 0) - (before[name][bucket] ?? 0)))
  )
  return quantileBetween(0.99, bounds, [], increases)
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0)
}
