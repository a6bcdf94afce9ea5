// A simulated disk whose fsyncs take simulated time.
import type { DiskFile, DiskSpace, OpenOptions } from '@streambus/base'
import { MemoryDisk } from '@streambus/testkit'
import type { ProcessClock } from './process-clock.ts'
import type { Timeline } from './timeline.ts'

export class TimedDisk extends MemoryDisk {
  readonly #timeline: Timeline
  readonly #fsyncMs: () => number
  #scheduled = 0
  /** Reports so little free space that a broker rejects producers. */
  isNearlyFull = false
  /** The additional duration of each fsync whose path contains `path`. */
  slowFiles: { readonly path: string; readonly fsyncMs: number } | null = null
  /** Receives the duration of each blocking fsync, for which the caller's process must stand still. */
  onBlocked: ((ms: number) => void) | null = null

  /** `fsyncMs` draws the duration of each fsync. */
  constructor(timeline: Timeline, fsyncMs: () => number, platform?: MemoryDisk['platform']) {
    super({ syncs: 'manual', platform })
    this.#timeline = timeline
    this.#fsyncMs = fsyncMs
  }

  override space(path: string): DiskSpace {
    return { ...super.space(path), ...(this.isNearlyFull && { availableBytes: 100 * 2 ** 20 }) }
  }

  override open(path: string, options?: OpenOptions): DiskFile {
    const file = super.open(path, options)
    const syncNow = file.syncNow.bind(file)
    file.syncNow = () => {
      this.#block(path)
      syncNow()
    }
    return file
  }

  override syncDirectory(path: string): void {
    this.#block(path)
    super.syncDirectory(path)
  }

  override enqueueSync(path: string, end: () => void): void {
    const { boot } = this
    const delayMs = this.#extraMs(path)
    if (delayMs === 0) super.enqueueSync(path, end)
    else this.#timeline.after(delayMs, () => boot === this.boot && super.enqueueSync(path, end))
  }

  /** Runs `work` as a worker thread would: its blocking calls do not block the process. */
  inWorker<T>(work: () => T): T {
    const { onBlocked } = this
    this.onBlocked = null
    try {
      return work()
    } finally {
      this.onBlocked = onBlocked
    }
  }

  #block(path: string): void {
    this.onBlocked?.(this.#fsyncMs() + this.#extraMs(path))
  }

  #extraMs(path: string): number {
    return this.slowFiles !== null && path.includes(this.slowFiles.path) ? this.slowFiles.fsyncMs : 0
  }

  /** Called after each event. If `owner` is paused, it sees the completions when it resumes. */
  scheduleSyncs(owner?: ProcessClock): void {
    if (this.#scheduled >= this.pendingSyncs) return
    const { boot } = this
    const complete = (): void => {
      if (boot !== this.boot) return
      this.#scheduled--
      this.completeSyncs(1)
    }
    for (; this.#scheduled < this.pendingSyncs; this.#scheduled++) {
      this.#timeline.after(this.#fsyncMs(), owner === undefined ? complete : () => owner.turn(complete))
    }
  }

  /** Called when the process exits, or after its pending fsyncs were completed directly. */
  forgetScheduledSyncs(): void {
    this.#scheduled = 0
  }
}
