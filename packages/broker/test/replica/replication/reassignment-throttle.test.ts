import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { ReassignmentThrottle } from '../../../src/replica/replication/reassignment-throttle.ts'

test('a fetcher that has exceeded the rate waits until it is within the limit again', () => {
  const clock = new ManualClock()
  let rate = 1_000
  const throttle = new ReassignmentThrottle(clock, () => rate)
  expect(throttle.waitMs).toBe(0)
  throttle.spend(500)
  throttle.spend(500)
  expect(throttle.waitMs).toBe(1_000)
  clock.advance(900)
  expect(throttle.waitMs).toBe(100)
  clock.advance(10_000)
  // Unused quota does not accumulate.
  throttle.spend(100)
  expect(throttle.waitMs).toBe(100)
  clock.advance(100)
  rate = Number.MAX_SAFE_INTEGER
  throttle.spend(1_000_000_000)
  expect(throttle.waitMs).toBe(0)
})

test('a higher rate shortens the current delay', () => {
  let rate = 1_000
  const throttle = new ReassignmentThrottle(new ManualClock(), () => rate)
  throttle.spend(1_000_000)
  expect(throttle.waitMs).toBe(1_000_000)
  rate = 1_000_000
  expect(throttle.waitMs).toBe(1_000)
  rate = Number.POSITIVE_INFINITY
  expect(throttle.waitMs).toBe(0)
})
