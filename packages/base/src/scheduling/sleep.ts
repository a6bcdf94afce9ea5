// Waits on an injected clock.
import type { Clock, Timer } from '../clock.ts'

export function sleep(clock: Pick<Clock, 'after'>, ms: number): Promise<void> {
  return new Promise(resolve => void clock.after(ms, resolve))
}

/** Waits for `work`, but no longer than `ms`, and leaves no timer behind. */
export function waitAtMost<T>(clock: Pick<Clock, 'after'>, ms: number, work: Promise<T>): Promise<T | void> {
  const timeout = Promise.withResolvers<void>()
  const timer = clock.after(ms, timeout.resolve)
  return Promise.race([work, timeout.promise]).finally(() => timer.cancel())
}

/** The delay after failed attempt number `attempt`, from 0: it starts at 2 ms and doubles up to `maxMs`. */
export function backoffMs(attempt: number, maxMs: number): number {
  return Math.min(2 ** (attempt + 1), maxMs)
}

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
