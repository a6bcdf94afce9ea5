import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { type ChaosFault, checkSchedule, FAULTS_PER_API_MAX, scheduleOf } from '../../src/chaos/schedule.ts'

test('a seed yields one valid schedule, with fewer faults per API than a client has retries', async () => {
  await fc.assert(
    fc.property(fc.nat(2 ** 32 - 1), seed => {
      const schedule = scheduleOf(seed)
      expect(scheduleOf(seed)).toEqual(schedule)
      checkSchedule(schedule)
      for (const faults of Map.groupBy(schedule, ({ api }) => api).values()) {
        expect(faults.length).toBeLessThanOrEqual(FAULTS_PER_API_MAX)
      }
    })
  )
})

test('twenty seeds cover every kind of fault, and both early and late requests', () => {
  const faults = Array.from({ length: 20 }, (_, seed) => scheduleOf(seed)).flat()
  expect(new Set(faults.map(({ fault }) => fault)).size).toBe(9)
  expect(faults.some(({ api, nth }) => api === 'Produce' && nth === 1)).toBe(true)
  expect(faults.some(({ nth }) => nth > 100)).toBe(true)
})

const VALID = { api: 'Produce', nth: 1, fault: 'disconnect' }

test.each([
  [{ api: 'produce' }, 'api must be one of Produce, Fetch'],
  [{ nth: 0 }, 'nth must be a positive integer'],
  [{ fault: 'rebalance' }, 'fault must be one of delay'],
  [{ fault: 'error', error: 'NOT_COORDINATOR' }, 'error must be one of NOT_LEADER_OR_FOLLOWER'],
  [{ fault: 'delay' }, 'ms must be a positive integer'],
  [{ topic: 'orders' }, 'unknown field topic'],
  [{ nth: 2 }, 'another fault has the same api and nth']
])('an edited schedule with %o is rejected', (change, message) => {
  const schedule = [
    { ...VALID, nth: 2 },
    { ...VALID, ...change }
  ] as ChaosFault[]
  expect(() => checkSchedule(schedule)).toThrow(message)
})
