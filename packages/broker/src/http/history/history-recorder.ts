// Samples the cluster every 10 s and the lag of all groups every minute, into memory and into the archive.
import type { Clock, Timer } from '@streambus/base'
import { GROUPS_SAMPLE_MS, type GroupSample, History, SAMPLE_MS } from '@streambus/console/history'
import type { Log } from '../../observability/log.ts'
import { type ClusterReport, ClusterSampler } from './cluster-sampler.ts'
import type { HistoryArchive } from './history-archive.ts'

/** Every broker records the whole cluster, so history does not depend on where a leader or a coordinator is. */
export interface RecorderOptions {
  readonly clock: Clock
  readonly log: Log
  readonly report: () => Promise<ClusterReport>
  readonly groups: () => Promise<readonly GroupSample[]>
}

export class HistoryRecorder {
  readonly history = new History()
  readonly #options: RecorderOptions
  readonly #sampler = new ClusterSampler()
  #archive: HistoryArchive | null = null
  #timer: Timer | null = null
  #groupsMinute = Number.NaN
  #hasFailed = false
  #isStopped = false

  constructor(options: RecorderOptions) {
    this.#options = options
  }

  /** Called when the broker is ready. Without an archive, history is kept in memory only. */
  start(archive: HistoryArchive | null): void {
    this.#archive = archive
    this.history.archive = archive
    void this.#run(() => this.#begin())
  }

  /** An unclean shutdown writes nothing, like a crash. */
  async stop(isClean: boolean): Promise<void> {
    this.#isStopped = true
    this.#timer?.cancel()
    await this.#archive?.close(isClean)
  }

  /** Runs `step` and schedules the next sample. Errors are logged, as an unhandled rejection would crash the broker. */
  async #run(step: () => Promise<void>): Promise<void> {
    const { clock, log } = this.#options
    await step().catch((error: Error) => {
      if (!this.#hasFailed) log.error('failed to sample the console history', { event: 'history_failed', err: error })
      this.#hasFailed = true
    })
    if (!this.#isStopped) this.#timer = clock.after(SAMPLE_MS, () => void this.#run(() => this.#sample()))
  }

  async #begin(): Promise<void> {
    const { clock, report } = this.#options
    await this.#archive?.restore(this.history)
    // The baseline for the first rates.
    if (!this.#isStopped) this.#sampler.sample(clock.monotonicMs(), await report())
  }

  async #sample(): Promise<void> {
    const { clock, report, groups } = this.#options
    const timeMs = clock.wallMs()
    const sample = this.#sampler.sample(clock.monotonicMs(), await report())
    if (this.#isStopped) return
    this.history.add(timeMs, sample)
    void this.#archive?.addCluster(timeMs, sample)
    // Once in each minute of the wall clock: an interval would drift, and skip a stored minute now and then.
    const minute = Math.floor(timeMs / GROUPS_SAMPLE_MS)
    if (minute === this.#groupsMinute) return
    this.#groupsMinute = minute
    const lags = await groups()
    if (this.#isStopped) return
    this.history.addGroups(timeMs, lags)
    void this.#archive?.addGroups(timeMs, lags)
  }
}
