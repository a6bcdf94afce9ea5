// Retries an operation with exponential backoff until it succeeds or times out.

import type { Clock } from '@streambus/base'
import { backoffMs, sleep } from '@streambus/base/wait'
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
  return backoffMs(attempt, policy.pauseMsMax, policy.pauseMs)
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
        if (!options.isWorthRetrying(error) || Math.max(delayMs, 1) > timeout.remainingMs) throw error
        options.onRetry?.(error, attempt)
        await sleep(clock, delayMs)
      }
    }
  } finally {
    timeout.cancel()
  }
}
