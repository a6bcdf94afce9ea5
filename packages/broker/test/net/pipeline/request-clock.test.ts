import { expect, test } from 'vitest'
import { RequestClock } from '../../../src/net/pipeline/request-clock.ts'

function counted() {
  let readings = 0
  const clock = { monotonicMs: () => ++readings }
  return { clock, readings: () => readings }
}

test('a reading is cached until the next one', () => {
  const { clock, readings } = counted()
  const requests = new RequestClock(clock, true)
  expect([requests.refresh(), requests.latestMs, requests.latestMs]).toEqual([1, 1, 1])
  expect([requests.read(), requests.latestMs]).toEqual([2, 2])
  expect(readings()).toBe(2)
})

test('if latencies are not measured, the clock is read only on arrival', () => {
  const { clock, readings } = counted()
  const requests = new RequestClock(clock, false)
  expect([requests.refresh(), requests.read(), requests.latestMs, requests.refresh()]).toEqual([1, 1, 1, 2])
  expect(readings()).toBe(2)
})
