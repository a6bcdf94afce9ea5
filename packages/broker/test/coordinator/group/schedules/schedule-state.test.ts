import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { declared } from '../../../../src/coordinator/group/schedules/declarations.ts'
import { changed, collected, created } from '../../../../src/coordinator/group/schedules/schedule-state.ts'
import { ScheduleStore } from '../../../../src/coordinator/group/schedules/schedule-store.ts'

const [MINUTE, DAY] = [60_000, 86_400_000]
const START = Date.parse('2027-01-01T00:00Z')
const at = (ms: number) => ({ wallMs: START + ms, skips: undefined })
const definition = (cron: string) => ({ cron, timeZone: 'UTC', key: null, value: Buffer.alloc(0), headers: [] })
const minutely = created(definition('* * * * *'), at(0)).value

test('changes, removals and clock skew neither repeat nor lose an occurrence', async () => {
  const step = fc.tuple(fc.nat(9_000), fc.nat(9_000), fc.constantFrom('tick', null, 2, 3, 5))
  await fc.assert(
    fc.property(fc.array(step), steps => {
      let { value } = created(definition('*/2 * * * * *'), at(0))
      let period: number | null = 2
      let [nowMs, second] = [0, 1]
      const expected: number[] = []
      for (const [elapsedMs, skewMs, action] of steps) {
        nowMs += elapsedMs
        for (; second * 1000 <= nowMs + skewMs; second++)
          if (period !== null && second % period === 0) expected.push(START + second * 1000)
        if (typeof action === 'string') value = collected(value, at(nowMs + skewMs)).value
        else {
          period = action
          value = changed(value, action === null ? null : definition(`*/${action} * * * * *`), at(nowMs + skewMs)).value
        }
        expect(value.dueMs).toEqual(expected)
      }
    }),
    { numRuns: 50 }
  )
})

test('after an outage, the last five minutes and the latest older occurrence are due', () => {
  const { value, skippedFromMs } = collected(minutely, at(400 * DAY + 1))
  expect(value.dueMs).toEqual([5, 4, 3, 2, 1, 0].map(minutes => START + 400 * DAY - minutes * MINUTE))
  expect(skippedFromMs).toBe(START + MINUTE)
  expect(collected(minutely, at(7 * MINUTE)).skippedFromMs).toBeUndefined()
})

test('a time skip makes at most 1,000 occurrences due', () => {
  const { value, skippedFromMs } = collected(minutely, { wallMs: START, skips: [{ atMs: START, durationMs: DAY }] })
  expect([value.dueMs.length, skippedFromMs, value.nextMs]).toEqual([1000, START + 1001 * MINUTE, START + DAY + MINUTE])
})

test.each([
  [5_000, 0],
  [256, 65_536]
])('a queue with %i schedules of %i bytes accepts a change, but no further schedule', (count, bytes) => {
  const store = new ScheduleStore(null as never, () => {})
  const keyOf = (n: number) => ({ groupId: 'g', topicId: 't', name: `${n}` })
  const hourly = { ...definition('@hourly'), value: Buffer.alloc(bytes) }
  const value = { ...minutely, value: hourly.value }
  for (let n = 0; n < count; n++) store.replay({ kind: 'schedule', ...keyOf(n), value })
  expect(declared(store, keyOf(0), hourly, at(0))?.value?.cron).toBe('@hourly')
  expect(() => declared(store, keyOf(count), hourly, at(0))).toThrow('a queue can have')
})

test('a removed schedule, which no limit counts, keeps its job only if an occurrence is due', () => {
  const large = { ...minutely, value: Buffer.alloc(1000) }
  expect([0, MINUTE].map(ms => changed(large, null, at(ms)).value.value.length)).toEqual([0, 1000])
})

test('a coordinator that does not know the stored time zone can still correct or remove the schedule', () => {
  const stored = { ...minutely, timeZone: 'America/Added_Later' }
  expect(changed(stored, null, at(0))).toMatchObject({ value: { isRemoved: true, dueMs: [] } })
  const { value, skippedFromMs } = changed(stored, definition('@hourly'), at(MINUTE))
  expect([skippedFromMs, value.nextMs]).toEqual([START + MINUTE, START + 60 * MINUTE])
})

test('skipIfUnfinished keeps the latest occurrence, none after an unfinished job, and always an intent', () => {
  const skipping = { ...minutely, skipIfUnfinished: true }
  const [first, second] = [START + MINUTE, START + 2 * MINUTE]
  const time = at(2 * MINUTE)
  expect(collected(skipping, time)).toMatchObject({ value: { dueMs: [second] }, overlappingMs: [first] })
  expect(collected(skipping, time, true)).toMatchObject({ value: { dueMs: [] }, overlappingMs: [first, second] })
  const intent = { ...collected(skipping, at(MINUTE)).value, partition: 0, fromOffset: 0 }
  expect(changed(intent, null, time)).toMatchObject({ value: { dueMs: [first] }, overlappingMs: [second] })
})

test('skips are counted from the first one, until the option or the schedule is removed', () => {
  const skipping = { ...definition('* * * * *'), skipIfUnfinished: true }
  const once = collected(created(skipping, at(0)).value, at(MINUTE), true).value
  const time = at(3 * MINUTE)
  const { value } = collected(once, time, true)
  const counts = { skippedCount: 3, skippedSinceMs: START + MINUTE }
  expect([value, changed(value, { ...skipping, cron: '@daily' }, time).value]).toMatchObject([counts, counts])
  for (const next of [null, { ...skipping, skipIfUnfinished: false }])
    expect(changed(value, next, time).value).toMatchObject({ skippedCount: 0, skippedSinceMs: -1 })
})
