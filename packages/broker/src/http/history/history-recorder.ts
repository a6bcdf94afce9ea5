// Samples the cluster every 10 s and the lag of all groups every minute. Keeps the samples in memory and on disk.
import type { Clock } from '@streambus/base'
import type { PeriodicTask, PeriodicTasks } from '@streambus/base/scheduling'
import {
  GROUPS_SAMPLE_MS,
  type GroupSample,
  History,
  quantileBetween,
  SAMPLE_MS,
  type Sample
} from '@streambus/console/history'
import { buckets } from '@streambus/metrics'
import type { BrokerView } from '../../cluster-view/broker-view.ts'
import type { ClusterView } from '../../cluster-view/cluster-view.ts'
import type { BrokerReport, Traffic } from '../../cluster-view/view-services.ts'
import type { HistoryArchive } from './history-archive.ts'

/** Every broker records the whole cluster, so history does not depend on where a leader or a coordinator is. */
export interface RecorderOptions {
  readonly clock: Clock
  readonly tasks: PeriodicTasks
  readonly view: Pick<BrokerView, 'cluster'>
  readonly cluster: Pick<ClusterView, 'brokers' | 'groups'>
}

export class HistoryRecorder {
  readonly history = new History()
  readonly #options: RecorderOptions
  readonly #sampler = new ClusterSampler()
  #archive: HistoryArchive | null = null
  #task: PeriodicTask | null = null
  #groupsMinute = Number.NaN
  #isStopped = false

  constructor(options: RecorderOptions) {
    this.#options = options
  }

  /**
   * Called when the broker is ready. Without an archive, history is kept in memory only. `onRestored` runs once the
   * archive is loaded.
   */
  start(archive: HistoryArchive | null, onRestored: () => void = () => {}): void {
    this.#archive = archive
    this.history.archive = archive
    if (this.#isStopped) return
    let hasBegun = false
    this.#task = this.#options.tasks.repeat(
      { name: 'console_history', isCritical: false, intervalMs: SAMPLE_MS, firstDelayMs: 'now' },
      () => {
        if (hasBegun) return this.#sample()
        hasBegun = true
        return this.#begin(onRestored)
      }
    )
  }

  /** Stops sampling. If `isClean` is false, nothing more is written to disk, as in a crash. */
  async stop(isClean: boolean): Promise<void> {
    this.#isStopped = true
    this.#task?.stop()
    await this.#archive?.close(isClean)
  }

  async #begin(onRestored: () => void): Promise<void> {
    const { clock } = this.#options
    await this.#archive?.restore(this.history)
    if (!this.#isStopped) onRestored()
    // The first sample is not recorded. It only sets the counter values from which the first rates are computed.
    if (!this.#isStopped) this.#sampler.sample(clock.monotonicMs(), await this.#report())
  }

  async #sample(): Promise<void> {
    const { clock } = this.#options
    const timeMs = clock.wallMs()
    const sample = this.#sampler.sample(clock.monotonicMs(), await this.#report())
    if (this.#isStopped) return
    this.history.add(timeMs, sample)
    void this.#archive?.addCluster(timeMs, sample)
    // Groups are sampled once per wall-clock minute. A fixed interval would drift and occasionally skip a minute.
    const minute = Math.floor(timeMs / GROUPS_SAMPLE_MS)
    if (minute === this.#groupsMinute) return
    this.#groupsMinute = minute
    const lags = await this.#groups()
    if (this.#isStopped) return
    this.history.addGroups(timeMs, lags)
    void this.#archive?.addGroups(timeMs, lags)
  }

  async #report(): Promise<ClusterReport> {
    const { view, cluster } = this.#options
    const { value: reports, missingBrokers } = await cluster.brokers({ withChecks: false })
    return { reports, missing: view.cluster().brokers.filter(({ id }) => missingBrokers.includes(id)) }
  }

  async #groups(): Promise<GroupSample[]> {
    const { value: groups } = await this.#options.cluster.groups()
    return groups.map(({ group: { groupId }, lagSeconds, lag }) => ({ groupId, lagSeconds, lag }))
  }
}

export interface ClusterReport {
  readonly reports: readonly Pick<BrokerReport, 'id' | 'startedWallMs' | 'traffic' | 'directories'>[]
  /** Brokers that did not respond. A fenced one serves no clients, so only its disk usage is unknown. */
  readonly missing: readonly { readonly isFenced: boolean }[]
}

/** Combines the brokers' reports into cluster samples. A value that lacks a broker's data is NaN, a gap in graphs. */
export class ClusterSampler {
  #previousReports: ClusterReport['reports'] = []
  #previousMs = 0

  /** Computes a sample for the time since the previous call. `nowMs` is monotonic. */
  sample(nowMs: number, { reports, missing }: ClusterReport): Sample {
    const seconds = (nowMs - this.#previousMs) / 1000
    const intervals = missing.every(({ isFenced }) => isFenced) ? this.#counterPairs(reports) : null
    this.#previousReports = reports
    this.#previousMs = nowMs
    const rate = (name: 'recordsIn' | 'recordsOut' | 'bytesIn' | 'bytesOut'): number =>
      intervals === null ? Number.NaN : sum(intervals.map(([before, now]) => now[name] - before[name])) / seconds
    const directories = reports.flatMap(report => report.directories)
    const freeBytes = directories.flatMap(({ availableBytes }) => availableBytes ?? [])
    return {
      recordsIn: rate('recordsIn'),
      recordsOut: rate('recordsOut'),
      bytesIn: rate('bytesIn'),
      bytesOut: rate('bytesOut'),
      produceP99: p99(intervals ?? [], 'produceBuckets'),
      fetchP99: p99(intervals ?? [], 'fetchBuckets'),
      diskUsed: missing.length > 0 ? Number.NaN : sum(directories.map(({ usedBytes }) => usedBytes)),
      // The fullest directory is the one that will reject writes.
      diskFree: missing.length > 0 || freeBytes.length === 0 ? Number.NaN : Math.min(...freeBytes)
    }
  }

  /** Each broker's previous and current counters. Null if a broker has restarted, is new or has metrics disabled. */
  #counterPairs(reports: ClusterReport['reports']): (readonly [Traffic, Traffic])[] | null {
    const intervals: (readonly [Traffic, Traffic])[] = []
    for (const { id, startedWallMs, traffic } of reports) {
      const before = this.#previousReports.find(each => each.id === id && each.startedWallMs === startedWallMs)?.traffic
      if (!before || traffic === null) return null
      intervals.push([before, traffic])
    }
    return intervals
  }
}

function p99(intervals: readonly (readonly [Traffic, Traffic])[], name: 'produceBuckets' | 'fetchBuckets'): number {
  // Both latency histograms have these bounds.
  const bounds = buckets.seedSeconds
  const bucketCounts = Array.from({ length: bounds.length + 1 }, (_, bucket) =>
    sum(intervals.map(([before, now]) => (now[name][bucket] ?? 0) - (before[name][bucket] ?? 0)))
  )
  return quantileBetween(0.99, bounds, [], bucketCounts)
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0)
}
