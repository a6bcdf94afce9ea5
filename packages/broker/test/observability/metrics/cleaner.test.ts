import { createBrokerMetrics } from '@streambus/metrics'
import { expect, test } from 'vitest'
import { bindCleaner } from '../../../src/observability/metrics/storage.ts'
import { capturedLog } from '../captured-log.ts'
import { ManualClock } from '../manual-clock.ts'

const STATS = {
  mapBytesRead: 100,
  keys: 3,
  isMapFull: false,
  bytesRead: 900,
  bytesWritten: 400,
  segmentsSkipped: 0,
  recordsRead: 20,
  recordsKept: 8,
  keylessDropped: 1,
  tombstonesDropped: 2,
  abortedDropped: 3,
  markersDropped: 1,
  nextHorizonMs: -1,
  durationMs: 250
}

function setup() {
  const metrics = createBrokerMetrics()
  const clock = new ManualClock()
  const { log, lines } = capturedLog()
  return { cells: metrics.cells, clock, lines, reporter: bindCleaner(metrics, log, clock) }
}

test('removed records are counted by reason, and add up to records read minus records kept', () => {
  const { cells, clock, reporter } = setup()
  const startedAt = cells.compactionLastSuccess.value
  expect(startedAt).toBe(clock.wallMs() / 1000)
  clock.advance(5_000)
  reporter.started()
  expect(cells.compactionInProgress.value).toBe(1)
  reporter.compacted({ topic: 't', index: 0 }, STATS, 500)
  reporter.ended()
  expect(cells.compactionInProgress.value).toBe(0)
  const removed = Object.fromEntries(
    [...cells.compactionRecordsRemoved.children()].map(({ labels, cell }) => [labels['reason'], cell.value])
  )
  expect(removed).toEqual({ superseded: 5, tombstone: 2, aborted: 3, marker: 1, keyless: 1 })
  const bytes = ['read', 'written', 'reclaimed'].map(stage => cells.compactionBytes.child(stage).value)
  expect(bytes).toEqual([1_000, 400, 500])
  expect([cells.compactions.value, cells.compactionDuration.sum]).toEqual([1, 0.25])
  expect(cells.compactionLastSuccess.value).toBe(startedAt + 5)
})

test('a failure is counted and is no success; the backlog is reported between rounds', () => {
  const { cells, clock, lines, reporter } = setup()
  const startedAt = cells.compactionLastSuccess.value
  clock.advance(1_000)
  reporter.failed({ topic: 't', index: 0 }, new Error('EIO'), 60_000)
  reporter.uncleanable(1)
  reporter.scanned({ maxDirtyRatio: 0.75, backlogBytes: 4_096 })
  expect([cells.compactionFailures.value, cells.compactionUncleanable.value]).toEqual([1, 1])
  expect([cells.compactionMaxDirtyRatio.value, cells.compactionBacklog.value]).toEqual([0.75, 4_096])
  expect(cells.compactionLastSuccess.value).toBe(startedAt)
  expect(lines.map(({ fields }) => fields['event'])).toEqual(['compaction_failed'])
})
