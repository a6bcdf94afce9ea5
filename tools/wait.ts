// Polls for a condition in real time, for tests and scripts that drive real processes. Works outside vitest too.
import { performance } from 'node:perf_hooks'
import { clearInterval, setInterval } from 'node:timers'
import { setTimeout as sleep } from 'node:timers/promises'

const TICK_MS = 25
/** A longer gap between two readings of the clock is a stall of this process. */
const GAP_MS_MAX = 100

let ticker: NodeJS.Timeout | undefined
let readMs = 0
let ranMs = 0

/**
 * A monotonic clock that stops while this process is paused, blocked or starved. Use it for deadlines and latencies, so
 * that a test does not count its own stalls against a broker.
 */
export function runningMs(): number {
  ticker ??= setInterval(runningMs, TICK_MS).unref()
  const nowMs = performance.now()
  ranMs += Math.min(nowMs - readMs, GAP_MS_MAX)
  readMs = nowMs
  return ranMs
}

/** Repeats `check` until it does not throw. After `timeoutMs`, rejects with its last error. */
export async function eventually<T>(check: () => T | Promise<T>, timeoutMs = 10_000, intervalMs = 20): Promise<T> {
  const deadlineMs = runningMs() + timeoutMs
  for (;;) {
    try {
      return await check()
    } catch (error) {
      if (runningMs() > deadlineMs) throw error
      await sleep(intervalMs)
    }
  }
}

/** Waits for `condition`, which `what` describes in the timeout error. An error thrown by `condition` ends the wait. */
export async function until(condition: () => boolean, what: string, timeoutMs = 60_000): Promise<void> {
  const deadlineMs = runningMs() + timeoutMs
  while (!condition()) {
    if (runningMs() > deadlineMs) throw new Error(`timed out after ${timeoutMs} ms waiting until ${what}`)
    await sleep(5)
  }
}

/** Rejects if `work`, which `what` names in the error, takes longer than `timeoutMs`. Does not cancel the work. */
export function withTimeout<T>(work: Promise<T>, what: string, timeoutMs: number): Promise<T> {
  const { promise, reject } = Promise.withResolvers<never>()
  const deadlineMs = runningMs() + timeoutMs
  const timer = setInterval(() => {
    if (runningMs() > deadlineMs) reject(new Error(`timed out after ${timeoutMs} ms waiting for ${what}`))
  }, TICK_MS)
  return Promise.race([work, promise]).finally(() => clearInterval(timer))
}
