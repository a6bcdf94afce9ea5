import { expect, test } from 'vitest'
import type { ScheduleCall } from './events.ts'
import { call, loggedJob, verdictOf } from './fixtures.ts'
import type { LoggedJob } from './groups.ts'
import { checkSchedules, checkSkipping } from './schedule-oracle.ts'

/** A definition's data is its period. A null period removes the schedule. */
function declared(periodSeconds: number | null, sentMs: number, receivedMs?: number): ScheduleCall {
  const definition =
    periodSeconds === null ? null : ({ periodSeconds, data: { id: periodSeconds, kind: 'quick' } } as const)
  return { kind: 'schedule', name: 's', definition, ...call(true, sentMs, receivedMs) }
}

function at(second: number, { period = 1, lateMs = 5 } = {}): LoggedJob {
  const id = `s@${new Date(1_000 * second).toISOString()}`
  return loggedJob(0, { id, timestamp: 1_000 * second + lateMs, value: JSON.stringify({ id: period, kind: 'quick' }) })
}

function verdict(calls: ScheduleCall[], ...log: LoggedJob[]): string {
  return verdictOf(() => checkSchedules(calls, log))
}

test('each occurrence is added once, also while a second process repeats the declaration', () => {
  const calls = [declared(1, 500), declared(1, 1_900, 2_100), declared(null, 2_500)]
  expect(verdict(calls, at(1), at(2, { lateMs: 9_000 }))).toBe('passes')
  expect(verdict(calls, at(1))).toBe('OCCURRENCE_MISSED')
  expect(verdict(calls, at(1), at(2), at(1))).toBe('OCCURRENCE_TWICE')
  expect(verdict(calls, at(0), at(1), at(2))).toBe('OCCURRENCE_EXTRA')
  expect(verdict(calls, at(1), at(2), at(3))).toBe('OCCURRENCE_EXTRA')
  expect(verdict(calls, at(1), at(2, { lateMs: -1 }))).toBe('OCCURRENCE_EXTRA')
})

test('a change replaces the period and the data', () => {
  const calls = [declared(1, 500), declared(2, 1_500), declared(null, 3_500)]
  const changed = { period: 2 }
  expect(verdict(calls, at(1), at(2, changed))).toBe('passes')
  expect(verdict(calls, at(1, { ...changed, lateMs: 600 }), at(2, changed))).toBe('passes')
  expect(verdict(calls, at(1), at(2))).toBe('OCCURRENCE_DATA')
  expect(verdict(calls, at(1), at(2, changed), at(3, changed))).toBe('OCCURRENCE_EXTRA')
})

test('either of two concurrent calls may win', () => {
  const calls = [declared(1, 500, 700), declared(null, 600), declared(null, 1_500)]
  expect([verdict(calls), verdict(calls, at(1))]).toEqual(['passes', 'passes'])
})

test('with skipIfUnfinished, jobs do not overlap, and the schedule resumes after the last one', () => {
  const definition = { periodSeconds: 1, data: { id: 1, kind: 'quick' }, skipIfUnfinished: true } as const
  const calls = [{ ...declared(1, 500), definition }, declared(null, 3_500)]
  const run = (second: number, endMs: number) => ({ ...at(second), earliestEndMs: endMs, latestEndMs: endMs })
  const skipping = (...runs: ReturnType<typeof run>[]) => verdictOf(() => checkSkipping(calls, runs))
  expect([skipping(run(1, 2_500), run(3, 4_000)), skipping(run(1, 3_100))]).toEqual(['passes', 'passes'])
  expect(skipping(run(1, 2_500), run(2, 4_000))).toBe('OCCURRENCE_OVERLAP')
  expect([skipping(run(1, 2_500)), skipping()]).toEqual(['OCCURRENCE_MISSED', 'OCCURRENCE_MISSED'])
})
