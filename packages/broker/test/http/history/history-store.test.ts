import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { GROUPS_MAX, HistoryStore } from '../../../src/http/history/history-store.ts'
import { HOUR_MS, MINUTE_MS } from '../../../src/http/history/hour-block.ts'
import { MemoryBackend } from './memory-backend.ts'

const START_MS = 500_000 * HOUR_MS

test('lag reads back as a plain list would, through restarts and clock steps, with gaps where it is unknown', () => {
  const step = fc.record({
    minute: fc.integer({ min: 0, max: 199 }),
    groupId: fc.constantFrom('a', 'a/b', '', 'ü'),
    lag: fc.option(fc.integer({ min: 0, max: 1_000_000 })),
    restarts: fc.boolean()
  })
  return fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), fc.constantFrom(1, 5, 20), async (steps, minutes) => {
      const backend = new MemoryBackend()
      let store = new HistoryStore(await backend.open())
      const model = new Map<number, number | null>()
      for (const { minute, groupId, lag, restarts } of steps) {
        if (restarts) store = new HistoryStore(await backend.open())
        await store.addGroups(START_MS + minute * MINUTE_MS + 7, [{ groupId, lag, lagSeconds: null }])
        if (groupId === 'a') model.set(minute, lag)
      }
      const expected = Array.from({ length: 200 / minutes + 1 }, (_, point) => {
        const known = [...model].flatMap(([minute, lag]) => (Math.floor(minute / minutes) === point ? (lag ?? []) : []))
        return known.length === 0 ? null : Math.max(...known)
      })
      const first = expected.findIndex(value => value !== null)
      const range = { fromMs: START_MS, toMs: START_MS + 200 * MINUTE_MS, pointsMax: 200 / minutes }
      const { lag, lagSeconds } = await store.lagPoints('a', range)
      expect(lag.values).toEqual(first === -1 ? [] : expected.slice(first))
      expect(lagSeconds.values.filter(value => value !== null)).toEqual([])
    })
  )
})

test('hours expire after a week, and the oldest go first when the size limit is reached', async () => {
  const backend = new MemoryBackend()
  const store = new HistoryStore(await backend.open())
  for (let hour = 0; hour < 200; hour++) {
    await store.addGroups(START_MS + hour * HOUR_MS, [{ groupId: 'g', lag: hour, lagSeconds: 1 }])
  }
  const nowMs = START_MS + 199 * HOUR_MS
  const oldest = async (): Promise<unknown> =>
    (await store.lagPoints('g', { fromMs: START_MS, toMs: nowMs, pointsMax: 199 })).lag.values[0]
  await store.expire(nowMs, 1e9)
  expect(await oldest()).toBe(199 - 168)
  await store.expire(nowMs, 10 * 8)
  expect(await oldest()).toBe(190)
  await store.expire(nowMs, 1)
  expect(await oldest()).toBe(199)
})

test('beyond the limit of groups per hour, those with the most lag are stored', async () => {
  const backend = new MemoryBackend()
  const store = new HistoryStore(await backend.open())
  const groups = Array.from({ length: GROUPS_MAX + 5 }, (_, lag) => ({ groupId: `g${lag}`, lag, lagSeconds: lag }))
  await store.addGroups(START_MS, groups)
  await store.addGroups(START_MS + MINUTE_MS, groups)
  expect(backend.data.size).toBe(GROUPS_MAX)
  expect(await store.laggiestGroups({ fromMs: START_MS, toMs: START_MS + HOUR_MS }, 1)).toEqual([`g${GROUPS_MAX + 4}`])
})
