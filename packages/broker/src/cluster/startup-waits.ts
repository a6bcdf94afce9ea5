// Makes a starting broker's waits for its cluster cancellable, and logs those that take long.
import type { Clock, Timer } from '@streambus/base'

const POLL_MS = 100
/** Shorter waits, such as for an ordinary election, are not logged. */
const QUIET_MS = 2_000

export interface StartupWaitsOptions {
  readonly clock: Clock
  /** Aborts the startup by throwing. */
  readonly check: () => void
  /** Called when the startup is aborted. Must end the waits that do not go through `during`. */
  readonly onAborted: () => void
  readonly onWaiting: (what: string) => void
}

export class StartupWaits {
  readonly #options: StartupWaitsOptions
  readonly #aborted = Promise.withResolvers<unknown>()
  #timer: Timer

  constructor(options: StartupWaitsOptions) {
    this.#options = options
    this.#timer = options.clock.after(POLL_MS, () => this.#poll())
  }

  /** Settles like `work`, or rejects with the error of `check`. `what` is logged if that takes long. */
  async during<T>(what: string | null, work: Promise<T>): Promise<T> {
    const { clock, onWaiting } = this.#options
    const late = what === null ? null : clock.after(QUIET_MS, () => onWaiting(what))
    try {
      return await Promise.race([this.#aborted.promise.then(error => Promise.reject(error)), work])
    } finally {
      late?.cancel()
    }
  }

  /** Called when the startup has ended, in whatever way. */
  stop(): void {
    this.#timer.cancel()
  }

  #poll(): void {
    try {
      this.#options.check()
      this.#timer = this.#options.clock.after(POLL_MS, () => this.#poll())
    } catch (error) {
      this.#aborted.resolve(error)
      this.#options.onAborted()
    }
  }
}
