import type { Clock } from '@streambus/base'
import { expect, test, vi } from 'vitest'
import { ManualClock } from '../../testkit/src/manual-clock.ts'
import { DEFAULT_RETRY, IoTimeout, retry } from '../src/index.ts'

/** A clock on which `block` lets time pass without running timers. The expired ones run when the block ends. */
function blockableClock() {
  const time = new ManualClock()
  const turns: (() => void)[] = []
  let expired: (() => void)[] | null = null
  const clock: Clock = {
    monotonicMs: () => time.monotonicMs(),
    wallMs: () => time.wallMs(),
    after: (delayMs, run) => time.after(delayMs, () => (expired === null ? run() : void expired.push(run))),
    nextTurn: run => void turns.push(run)
  }
  const block = (durationMs: number): void => {
    expired = []
    time.advance(durationMs)
    for (const run of expired) run()
    expired = null
  }
  const advance = (durationMs: number): void => {
    time.advance(durationMs)
    for (const run of turns.splice(0)) run()
  }
  return { clock, block, advance }
}

test('a blocked event loop uses only a tenth of the timeout', () => {
  const { clock, block, advance } = blockableClock()
  const onTimeout = vi.fn()
  const timeout = new IoTimeout(clock, 1000, onTimeout)
  block(60_000)
  advance(899)
  expect([timeout.remainingMs, onTimeout.mock.calls.length]).toEqual([1, 0])
  advance(1)
  expect(onTimeout).toHaveBeenCalledOnce()
})

test('a response that arrives during a block in the last step cancels the timeout', () => {
  const { clock, block, advance } = blockableClock()
  const onTimeout = vi.fn()
  const timeout = new IoTimeout(clock, 1000, onTimeout)
  advance(950)
  block(60_000)
  timeout.cancel()
  advance(0)
  expect(onTimeout).not.toHaveBeenCalled()
})

test('a retriable error is retried after a block that outlasted the retry deadline', async () => {
  const { clock, block, advance } = blockableClock()
  const run = async (attempt: number): Promise<number> => {
    if (attempt > 0) return attempt
    block(2 * DEFAULT_RETRY.totalMs)
    throw new Error('not the leader')
  }
  const onRetry = (): void => queueMicrotask(() => advance(DEFAULT_RETRY.pauseMs))
  expect(await retry(run, { clock, policy: DEFAULT_RETRY, isWorthRetrying: () => true, onRetry })).toBe(1)
})
