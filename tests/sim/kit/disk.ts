// A simulated disk whose fsyncs take simulated time.
import type { DiskSpace } from '@streambus/base'
import { MemoryDisk } from '@streambus/testkit'
import type { ProcessClock } from './process-clock.ts'
import type { Timeline } from './timeline.ts'

export class TimedDisk extends MemoryDisk {
  readonly #timeline: Timeline
  readonly #fsyncMs: () => number
  #scheduled = 0
  /** Reports so little free space that a broker rejects producers. */
  isNearlyFull = false

  /** `fsyncMs` draws the duration of each fsync. */
  constructor(timeline: Timeline, fsyncMs: () => number, platform?: MemoryDisk['platform']) {
    super({ syncs: 'manual', platform })
    this.#timeline = timeline
    this.#fsyncMs = fsyncMs
  }

  override space(path: string): DiskSpace {
    return { ...super.space(path), ...(this.isNearlyFull && { availableBytes: 100 * 2 ** 20 }) }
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
