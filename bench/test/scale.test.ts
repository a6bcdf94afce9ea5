import { expect, test } from 'vitest'
import { formatPhases, type ReceivedRecord, verifyRecords } from '../scale/report.ts'

const RECORDS = [10, 10, 20, 21].map((ms, number): ReceivedRecord => [number, number % 2, number >> 1, number, ms, 0])

test('a lost, duplicated or reordered record fails the run', () => {
  verifyRecords(RECORDS, 4, 2)
  expect(() => verifyRecords(RECORDS, 5, 2)).toThrow('4 records arrived instead of 5')
  expect(() => verifyRecords([...RECORDS, [2, 0, 2, 2, 10, 0]], 5, 2)).toThrow('record 2 arrived out of sequence')
  expect(() => verifyRecords(RECORDS.toReversed(), 4, 2)).toThrow('record 3 arrived out of sequence')
})

test('a phase misses the target if its p99 more than doubles, or if it has no records', () => {
  const phases = [1, 2, 3, 4].map(startMs => ({ name: 'phase', startMs, endMs: startMs + 1 }))
  expect(formatPhases(RECORDS, phases).match(/(met|MISSED)$/gm)).toEqual(['met', 'met', 'MISSED', 'MISSED'])
})

test('the p99 between leader epochs omits the records of all partitions that are sent near a new epoch', () => {
  const records: ReceivedRecord[] = [
    [0, 0, 0, 0, 7, 3],
    [1, 1, 0, 900, 40, 5],
    [2, 0, 1, 1_000, 90, 4],
    [3, 1, 1, 2_000, 7, 5]
  ]
  expect(formatPhases(records, [{ name: 'growing', startMs: 0, endMs: 3_000 }])).toMatch(/ 90\.0 +1 +7\.0 /)
})
