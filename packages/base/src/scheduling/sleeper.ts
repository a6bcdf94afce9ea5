// A sleep that a shutdown can end early.
import type { Clock, Timer } from '../clock.ts'

/** A cancellable sleep, so that no timer outlives a shutdown. Callers check `isStopped` after each sleep. */
export class Sleeper {
  readonly #clock: Pick<Clock, 'after'>
  readonly #timers = new Map<() => void, Timer>()
  #isStopped = false

  constructor(clock: Pick<Clock, 'after'>) {
    this.#clock = clock
  }

  get isStopped(): boolean {
    return this.#isStopped
  }

  /** Sleeps for `ms`, or until `stop` is called. Resolves immediately if already stopped. */
  async sleep(ms: number): Promise<void> {
    if (this.#isStopped) return
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#timers.set(resolve, this.#clock.after(ms, resolve))
    await promise
    this.#timers.delete(resolve)
  }

  stop(): void {
    this.#isStopped = true
    for (const [resolve, timer] of this.#timers) {
      timer.cancel()
      resolve()
    }
  }
}
