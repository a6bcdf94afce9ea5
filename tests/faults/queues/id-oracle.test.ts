import { expect, test } from 'vitest'
import type { AddCall } from './events.ts'
import { call, loggedJob, verdictOf } from './fixtures.ts'
import { checkIds } from './id-oracle.ts'

const WINDOW_MS = 100

function added(value: string, sentMs: number, offset: number | null, isDuplicate = false): AddCall {
  const result = offset === null ? null : { id: 'x', partition: 0, offset, isDuplicate }
  return { kind: 'add', id: 'x', value, ...call(result, sentMs) }
}

/** `second` follows a call that has added offset 0. The log has a record with the id for each timestamp. */
function verdict(second: AddCall, ...timestamps: number[]): string {
  const log = timestamps.map((timestamp, offset) => loggedJob(offset, { id: 'x', timestamp }))
  return verdictOf(() => checkIds([added('job 0', 10, 0), second], log, WINDOW_MS))
}

test('an id is in the log once within its window, which starts at the due time', () => {
  expect(verdict(added('job 1', 120, 1), 11, 121)).toBe('passes')
  expect(verdict(added('job 1', 50, 1), 11, 51)).toBe('ID_TWICE')
  expect(verdict(added('job 1', 50, null), 11, 51)).toBe('ID_TWICE')
  expect(verdict(added('job 1', 50, 1), 11, 900)).toBe('ID_TWICE')
  expect(verdict(added('job 1', 120, 1), 90, 121)).toBe('ID_TWICE')
})

test('a response names the record with the id, and is a duplicate only if another call wrote it in the window', () => {
  expect(verdict(added('job 1', 50, 0, true), 11)).toBe('passes')
  expect(verdict(added('job 1', 50, 1, true), 11)).toBe('ID_RESPONSE')
  expect(verdict(added('job 1', 50, 0), 11)).toBe('ID_RESPONSE')
  expect(verdict(added('job 1', 120, 1, true), 11, 121)).toBe('ID_RESPONSE')
  expect(verdict(added('job 1', 120, 0, true), 11)).toBe('ID_EXPIRED')
})
