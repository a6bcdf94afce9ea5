// Sleeps, timeouts and exponential backoff on an injected clock. It is also the entry point `@streambus/base/wait`, and
// must import no code, so that clients can use it without loading the rest of this folder.
import type { Clock } from '../clock.ts'

export function sleep(clock: Pick<Clock, 'after'>, ms: number): Promise<void> {
  return new Promise(resolve => void clock.after(ms, resolve))
}

/**
 * Waits for `work`, but no longer than `ms`, and leaves no timer behind. After a timeout, `work` continues, and the
 * result is what `onTimeout` returns or throws.
 */
export function waitAtMost<T, Fallback = void>(
  clock: Pick<Clock, 'after'>,
  ms: number,
  work: Promise<T>,
  onTimeout?: () => Fallback
): Promise<T | Fallback> {
  const { promise, resolve, reject } = Promise.withResolvers<T | Fallback>()
  const timer = clock.after(ms, () => {
    try {
      resolve(onTimeout?.() as Fallback)
    } catch (error) {
      reject(error)
    }
  })
  const cancel = (): void => timer.cancel()
  work.then(cancel, cancel)
  work.then(resolve, reject)
  return promise
}

/** Keeps the factor finite, because 0 times Infinity is NaN. */
const DOUBLINGS_MAX = 64

/** The delay after failed attempt number `attempt`, from 0: it starts at `firstMs` and doubles up to `maxMs`. */
export function backoffMs(attempt: number, maxMs: number, firstMs = 2): number {
  return Math.min(firstMs * 2 ** Math.min(attempt, DOUBLINGS_MAX), maxMs)
}

/** The same for a caller that keeps its previous delay, or 0, instead of a count of attempts. */
export function nextBackoffMs(previousMs: number, maxMs: number, firstMs: number): number {
  return backoffMs(1, maxMs, Math.max(previousMs, firstMs / 2))
}
