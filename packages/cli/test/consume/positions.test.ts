import { startOffset } from '@streambus/client'
import { expect, it } from 'vitest'
import { parseStart } from '../../src/commands/consume.ts'
import { UsageError } from '../../src/usage-error.ts'

const LOG = { first: 10, end: 30 }
const NOW = Date.UTC(2026, 10, 2)
const IO = { clock: { wallMs: () => NOW }, stderr: { line() {} } }

it.each([
  ['beginning', 10],
  ['earliest', 10],
  ['end', 30],
  ['latest', 30],
  ['15', 15],
  ['-5', 25],
  ['-0', 30],
  ['-500', 10]
])('--offset %s begins at %i', (text, offset) => {
  expect(startOffset(parseStart(text, undefined, IO) as Parameters<typeof startOffset>[0], LOG)).toBe(offset)
})

it.each([
  ['2026-11-01T00:00:00Z', Date.UTC(2026, 10, 1)],
  ['2026-11-01T01:00:00+01:00', Date.UTC(2026, 10, 1)],
  ['1700000000000', 1_700_000_000_000],
  ['1700000000', 1_700_000_000_000],
  ['24h', Date.UTC(2026, 10, 1)]
])('--timestamp %s is %i ms, and wins over --offset', (text, timestampMs) => {
  expect(parseStart('end', text, IO)).toEqual({ kind: 'time', timestampMs })
})

it.each([
  ['x', undefined],
  ['1.5', undefined],
  ['99999999999999999999', undefined],
  ['0', 'last week'],
  ['0', '2026-99-99'],
  ['0', '-1']
])('rejects --offset %s --timestamp %s', (offset, timestamp) => {
  expect(() => parseStart(offset, timestamp, IO)).toThrow(UsageError)
})
