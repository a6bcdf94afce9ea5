import { expect, test } from 'vitest'
import { type Gap, gapRisk } from '../../../src/mirror/copy/compaction-gaps.ts'

const GAP: Gap = { offset: 10, hasOpenTransaction: false, logId: 'a', purgedOffset: -1, retentionMs: 100, nowMs: 1_060 }
const FIRST_COPY = { logId: 'a', endOffset: 50, purgedOffset: 30, timestampMs: 950 }
const POINT = { offset: 0, atMs: 1_000, retentionMs: 100, firstCopy: FIRST_COPY }

test.each<[string, Partial<Gap>, boolean]>([
  ['in time', {}, true],
  ['too late', { nowMs: 1_100 }, false],
  ['with a lowered retention', { retentionMs: 50 }, false],
  ['too late, with a raised retention', { nowMs: 1_100, retentionMs: 500 }, false],
  ['on another replica', { logId: 'b' }, false],
  ['on another replica, if all records are recent', { logId: 'b', nowMs: 1_040 }, true],
  ['on another replica, beyond the initial end', { logId: 'b', offset: 50 }, true],
  ['on another replica that has purged only copied offsets', { logId: 'b', purgedOffset: 10 }, true],
  ['on another replica that has purged more', { logId: 'b', purgedOffset: 11, nowMs: 1_040 }, false],
  ['too late, without a new purge', { nowMs: 9_000, purgedOffset: 30 }, true],
  ['too late, with an open transaction', { nowMs: 9_000, purgedOffset: 30, hasOpenTransaction: true }, false],
  ['too late, after a new purge', { nowMs: 9_000, purgedOffset: 31 }, false],
  ['in time, after a purge beyond the initial end', { purgedOffset: 51 }, false]
])('a first copy reaches a gap %s', (_, gap, isSafe) => {
  expect(gapRisk({ ...GAP, ...gap }, POINT) === null).toBe(isSafe)
})
