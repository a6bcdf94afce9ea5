// Tracks the logs whose compaction keeps failing, and when each is retried.
import type { Clock } from '@streambus/base'

/** The wait doubles with each failure, because a round may read the whole log before it fails again. */
const RETRY_MS_MIN = 60_000
const RETRY_MS_MAX = 3_600_000

export class UncleanableLogs<Replica extends { readonly isGone: boolean }> {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #onCount: (count: number) => void
  readonly #retries = new Map<Replica, { readonly waitMs: number; readonly atMs: number }>()

  constructor(clock: Pick<Clock, 'monotonicMs'>, onCount: (count: number) => void) {
    this.#clock = clock
    this.#onCount = onCount
  }

  get size(): number {
    return this.#retries.size
  }

  /** Records a failure, and returns the wait until the retry. `isUrgent`: the wait does not grow. */
  add(replica: Replica, isUrgent: boolean): number {
    const previousMs = isUrgent ? 0 : (this.#retries.get(replica)?.waitMs ?? 0)
    const waitMs = Math.min(Math.max(2 * previousMs, RETRY_MS_MIN), RETRY_MS_MAX)
    this.#retries.set(replica, { waitMs, atMs: this.#clock.monotonicMs() + waitMs })
    this.#onCount(this.size)
    return waitMs
  }

  isWaiting(replica: Replica): boolean {
    const retry = this.#retries.get(replica)
    return retry !== undefined && this.#clock.monotonicMs() < retry.atMs
  }

  delete(replica: Replica): void {
    if (this.#retries.delete(replica)) this.#onCount(this.size)
  }

  forgetGone(): void {
    for (const replica of this.#retries.keys()) if (replica.isGone) this.delete(replica)
  }
}
