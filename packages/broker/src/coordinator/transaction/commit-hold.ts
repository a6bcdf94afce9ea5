// Delays commit markers while a backup reads end offsets, so that no transaction is committed in only some partitions.
import type { Clock, Timer } from '@streambus/base'

/** A backup that has died delays commits for no longer than this. */
export const HOLD_MS_MAX = 10_000
/** Markers that take longer wait for an offline partition; other transactions must not wait with them. */
export const DRAIN_MS_MAX = 2_000

interface Hold {
  readonly id: string
  readonly expiry: Timer
  /** Commits that were decided during the hold. */
  readonly delayed: (() => void)[]
  readonly drained: (isDrained: boolean) => void
}

export class CommitHold {
  readonly #clock: Pick<Clock, 'after'>
  #hold: Hold | null = null
  #writingCount = 0

  constructor(clock: Pick<Clock, 'after'>) {
    this.#clock = clock
  }

  /** Runs `write`, which writes all markers of one commit: in this turn, or when the hold ends. */
  run(write: () => Promise<void>): Promise<void> {
    const hold = this.#hold
    if (hold === null) return this.#write(write)
    return new Promise(resolve => void hold.delayed.push(() => resolve(this.#write(write))))
  }

  /** `held`: every commit decided before the call has all its markers, and no later one has any. */
  async begin(id: string): Promise<'held' | 'busy' | 'not-drained'> {
    if (this.#hold !== null) return 'busy'
    const { promise, resolve: drained } = Promise.withResolvers<boolean>()
    this.#hold = { id, drained, delayed: [], expiry: this.#clock.after(HOLD_MS_MAX, () => this.release(id)) }
    if (this.#writingCount === 0) return 'held'
    const timeout = this.#clock.after(DRAIN_MS_MAX, () => this.release(id))
    const isDrained = await promise
    timeout.cancel()
    return isDrained ? 'held' : 'not-drained'
  }

  /** False: this hold has expired, or was never taken. */
  release(id: string): boolean {
    const hold = this.#hold
    if (hold?.id !== id) return false
    this.#end(hold)
    for (const write of hold.delayed) write()
    return true
  }

  /** The next coordinator writes the delayed markers. */
  close(): void {
    if (this.#hold !== null) this.#end(this.#hold)
  }

  #end(hold: Hold): void {
    this.#hold = null
    hold.expiry.cancel()
    hold.drained(false)
  }

  async #write(write: () => Promise<void>): Promise<void> {
    this.#writingCount++
    try {
      await write()
    } finally {
      if (--this.#writingCount === 0) this.#hold?.drained(true)
    }
  }
}
