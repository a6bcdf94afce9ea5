// Retries an operation with exponential backoff until it succeeds or times out.
import type { Clock } from '@streambus/base'
import { IoTimeout } from './io-timeout.ts'

export interface RetryPolicy {
  /** The retry deadline, measured from the first attempt as an IoTimeout. No attempt starts after it. */
  readonly totalMs: number
  /** The backoff before the second attempt; doubles up to `pauseMsMax`. */
  readonly pauseMs: number
  readonly pauseMsMax: number
}

export const DEFAULT_RETRY: RetryPolicy = { totalMs: 30_000, pauseMs: 50, pauseMsMax: 1000 }

export interface RetryHooks {
  readonly isWorthRetrying: (error: unknown) => boolean
  /** Called before each backoff. */
  readonly onRetry?: ((error: unknown, attempt: number) => void) | undefined
}

/** The backoff after attempt number `attempt` (from 0), in milliseconds. */
export function pauseMs(policy: RetryPolicy, attempt: number): number {
  return Math.min(policy.pauseMs * 2 ** Math.min(attempt, 20), policy.pauseMsMax)
}

/** Duplicates `sleep` of `@streambus/base/scheduling`, so that `streambus/queue` need not load that module. */
export function sleep(clock: Clock, delayMs: number): Promise<void> {
  return new Promise(resolve => {
    clock.after(delayMs, resolve)
  })
}

/** Throws the last error if it is not retriable or the time is up. `attempt` counts from 0. */
export async function retry<T>(
  run: (attempt: number) => Promise<T>,
  options: { readonly clock: Clock; readonly policy: RetryPolicy } & RetryHooks
): Promise<T> {
  const { clock, policy } = options
  const timeout = new IoTimeout(clock, policy.totalMs)
  try {
    for (let attempt = 0; ; attempt++) {
      try {
        return await run(attempt)
      } catch (error) {
        const delayMs = pauseMs(policy, attempt)
        if (!options.isWorthRetrying(error) || delayMs > timeout.remainingMs) throw error
        options.onRetry?.(error, attempt)
        await sleep(clock, delayMs)
      }
    }
  } finally {
    timeout.cancel()
  }
}
