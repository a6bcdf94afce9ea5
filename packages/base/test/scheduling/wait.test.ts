import { ManualClock } from '@streambus/testkit'
import { describe, expect, test } from 'vitest'
import { backoffMs, nextBackoffMs, waitAtMost } from '../../src/scheduling/wait.ts'

describe('waitAtMost', () => {
  const never = new Promise<string>(() => {})

  test('returns the result of work that ends in time, and cancels its timer', async () => {
    const clock = new ManualClock()
    let timeoutCount = 0
    expect(await waitAtMost(clock, 100, Promise.resolve('done'), () => timeoutCount++)).toBe('done')
    await expect(waitAtMost(clock, 100, Promise.reject(new Error('failed')), () => timeoutCount++)).rejects.toThrow(
      'failed'
    )
    clock.advance(100)
    expect(timeoutCount).toBe(0)
  })

  test('returns what onTimeout returns, and rejects with what it throws', async () => {
    const clock = new ManualClock()
    const error = new Error('timed out')
    const fail = (): never => {
      throw error
    }
    const results = Promise.allSettled([undefined, () => 'late', fail].map(each => waitAtMost(clock, 100, never, each)))
    clock.advance(100)
    expect(await results).toEqual([
      { status: 'fulfilled', value: undefined },
      { status: 'fulfilled', value: 'late' },
      { status: 'rejected', reason: error }
    ])
  })
})

describe('backoff', () => {
  test('doubles from the first delay up to the maximum', () => {
    expect([0, 1, 2, 3, 5_000].map(attempt => backoffMs(attempt, 300, 50))).toEqual([50, 100, 200, 300, 300])
    expect([0, 1, 2].map(attempt => backoffMs(attempt, 300))).toEqual([2, 4, 8])
    expect([0, 10, 30, 50, 200].map(previousMs => nextBackoffMs(previousMs, 300, 50))).toEqual([50, 50, 60, 100, 300])
  })

  test('a first delay of 0 stays 0 after any number of attempts', () => {
    expect(backoffMs(5_000, 300, 0)).toBe(0)
  })
})
