// Polls for a condition in real time, for tests and scripts that drive real processes. Works outside vitest too.
import { setTimeout as sleep } from 'node:timers/promises'

/** Repeats `check` until it does not throw. After `timeoutMs`, rejects with its last error. */
export async function eventually(check: () => void | Promise<void>, timeoutMs = 10_000): Promise<void> {
  const deadlineMs = performance.now() + timeoutMs
  for (;;) {
    try {
      return await check()
    } catch (error) {
      if (performance.now() > deadlineMs) throw error
      await sleep(20)
    }
  }
}

/** Waits for `condition`, which `what` describes in the timeout error. An error thrown by `condition` ends the wait. */
export async function until(condition: () => boolean, what: string, timeoutMs = 60_000): Promise<void> {
  const deadlineMs = performance.now() + timeoutMs
  while (!condition()) {
    if (performance.now() > deadlineMs) throw new Error(`timed out after ${timeoutMs} ms waiting until ${what}`)
    await sleep(5)
  }
}

/** Rejects if `work`, which `what` names in the error, takes longer than `timeoutMs`. Does not cancel the work. */
export function withTimeout<T>(work: Promise<T>, what: string, timeoutMs: number): Promise<T> {
  const { promise, reject } = Promise.withResolvers<never>()
  const timer = setTimeout(() => reject(new Error(`timed out after ${timeoutMs} ms waiting for ${what}`)), timeoutMs)
  return Promise.race([work, promise]).finally(() => clearTimeout(timer))
}
