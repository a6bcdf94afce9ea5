// Makes a starting broker's waits for its cluster cancellable, and logs those that take long.
import type { Clock, Timer } from '@streambus/base'

const POLL_MS = 100
/** Shorter waits, such as for an ordinary election, are not logged. */
const LOG_THRESHOLD_MS = 2_000

export interface StartupWaitsOptions {
  readonly clock: Clock
  /** Polled during startup. Throws to abort the startup. */
  readonly check: () => void
  /** Called when the startup is aborted. Must cancel every wait that was not started with `during()`. */
  readonly onAborted: () => void
  readonly onWaiting: (description: string) => void
}

export class StartupWaits {
  readonly #options: StartupWaitsOptions
  readonly #abortReason = Promise.withResolvers<unknown>()
  #timer: Timer

  constructor(options: StartupWaitsOptions) {
    this.#options = options
    this.#timer = options.clock.after(POLL_MS, () => this.#poll())
  }

  /** Settles like `work`, or rejects with the error of `check`. Logs `description` if the wait is long. */
  async during<T>(description: string | null, work: Promise<T>): Promise<T> {
    const { clock, onWaiting } = this.#options
    const logTimer = description === null ? null : clock.after(LOG_THRESHOLD_MS, () => onWaiting(description))
    try {
      return await Promise.race([this.#abortReason.promise.then(error => Promise.reject(error)), work])
    } finally {
      logTimer?.cancel()
    }
  }

  /** Called when startup has completed, failed or been aborted. */
  stop(): void {
    this.#timer.cancel()
  }

  #poll(): void {
    try {
      this.#options.check()
      this.#timer = this.#options.clock.after(POLL_MS, () => this.#poll())
    } catch (error) {
      this.#abortReason.resolve(error)
      this.#options.onAborted()
    }
  }
}
