import { expect, test, vi } from 'vitest'
import { ManualClock } from '../../testkit/src/manual-clock.ts'
import type { MemoryDisk } from '../../testkit/src/memory-disk.ts'
import { FsyncQueue, type Log, type LogOptions } from '../src/index.ts'
import { append, DIRECTORY, newDisk, type Opened, openLog, SMALL } from './helpers.ts'

function open(options: Partial<LogOptions> = {}): Opened & { readonly disk: MemoryDisk; readonly clock: ManualClock } {
  const disk = newDisk({ syncs: 'manual' })
  const clock = new ManualClock()
  return { ...openLog(disk, { fsyncQueue: new FsyncQueue(), clock, ...options }), disk, clock }
}

/** Each of these batches needs a segment of its own. */
function appendLarge(log: Log, count: number): void {
  for (let left = count; left > 0; left--) append(log, { valueBytes: 1500 })
}

function completeAllSyncs(disk: MemoryDisk): void {
  while (disk.pendingSyncs > 0) disk.completeSyncs()
}

test('a roll makes no blocking fsync, and the listeners learn of the new segment without another request', () => {
  const { log, disk } = open()
  const durableOffsets: number[] = []
  log.onDurable(offset => durableOffsets.push(offset))
  const { sync, syncDirectory } = disk.counts
  appendLarge(log, 3)
  expect(disk.counts).toMatchObject({ sync, syncDirectory })
  completeAllSyncs(disk)
  expect([log.segmentCount, durableOffsets.at(-1)]).toEqual([3, 3])
  expect(disk.list(DIRECTORY).filter(({ name }) => name.endsWith('.tmp'))).toEqual([])
})

test('a recovery that completes interrupted rolls counts each segment once', () => {
  const { log, disk } = open()
  appendLarge(log, 3)
  disk.kill()
  expect(disk.list(DIRECTORY).filter(({ name }) => name.endsWith('.roll.tmp'))).not.toEqual([])
  const recovered = openLog(disk).log
  expect([recovered.segmentCount, recovered.sizeBytes]).toEqual([3, log.sizeBytes])
})

test('the rolls of many logs have at most eight fsyncs in flight', () => {
  const disk = newDisk({ syncs: 'manual' })
  const fsyncQueue = new FsyncQueue()
  const logs = Array.from(
    { length: 20 },
    (_, index) => openLog(disk, { fsyncQueue, directory: `/data/t-${index}` }).log
  )
  for (const log of logs) appendLarge(log, 2)
  expect(disk.pendingSyncs).toBe(8)
  // A closed log frees its place.
  for (const log of logs.slice(0, 8)) log.closeUnclean()
  completeAllSyncs(disk)
  expect(logs.slice(8).map(log => log.durableEndOffset)).toEqual(Array(12).fill(2))
})

test('a log that rolls faster than its disk fsyncs grows its active segment, and makes no blocking fsync', () => {
  const { log, disk, clock } = open()
  const { sync, syncDirectory } = disk.counts
  appendLarge(log, 100)
  expect(log.maybeRoll(clock.wallMs() + 2 * log.config.segmentMs)).toBe(false)
  expect(disk.counts).toMatchObject({ sync, syncDirectory })
  expect(log.segmentCount).toBe(9)
  completeAllSyncs(disk)
  appendLarge(log, 1)
  expect([log.segmentCount, log.durableEndOffset]).toEqual([10, 100])
})

test('a hung fsync of a roll counts as a running fsync', () => {
  const { log, clock } = open()
  appendLarge(log, 2)
  expect(log.syncRunningMs(clock.monotonicMs() + 5_000)).toBe(5_000)
})

test.each(['.log', '.snapshot'])('a failed fsync of a %s file is fatal, even with ENOSPC', path => {
  const { log, disk, fatal } = open()
  disk.failNext('sync', { code: 'ENOSPC', path, marksClean: true })
  appendLarge(log, 2)
  completeAllSyncs(disk)
  expect([fatal.length, log.isFailed, log.durableEndOffset]).toEqual([1, true, 0])
})

test('while a roll cannot be completed, appends are rejected, and a timer retries it', () => {
  const { log, disk, clock, fatal } = open()
  appendLarge(log, 2)
  const endFault = disk.failAlways('open', { code: 'EMFILE', path: '.snapshot' })
  completeAllSyncs(disk)
  expect(() => append(log)).toThrow(/EMFILE/)
  // Retention must not wait for this log, because it may free the space.
  expect(log.background.awaitRolls().next().done).toBe(true)
  endFault()
  clock.advance(1_000)
  completeAllSyncs(disk)
  expect([log.logEndOffset, log.durableEndOffset, fatal]).toEqual([2, 2, []])
})

test('retention deletes an expired active segment only after its roll, and without a blocking fsync', () => {
  const { log, disk, clock } = open({ config: { ...SMALL, retentionMs: 1 } })
  appendLarge(log, 1)
  log.requestSync()
  completeAllSyncs(disk)
  const syncDirectory = vi.spyOn(disk, 'syncDirectory')
  const nowMs = clock.wallMs() + 10_000
  expect([log.applyRetention(nowMs), log.segmentCount, syncDirectory.mock.calls]).toEqual([0, 2, []])
  disk.completeSyncs()
  expect(log.applyRetention(nowMs)).toBe(0)
  completeAllSyncs(disk)
  expect([log.applyRetention(nowMs), log.logStartOffset]).toEqual([1, 1])
})

test('compaction leaves the segments of pending rolls alone', () => {
  const { log, disk, clock } = open()
  appendLarge(log, 2)
  log.requestSync()
  while (log.durableEndOffset < 1) disk.completeSyncs(1)
  const bounds = { checkpointed: -1, lastStableOffset: 2, highWatermark: 2, nowMs: clock.wallMs() }
  expect(log.planRound(bounds).plan.upToOffset).toBe(0)
  completeAllSyncs(disk)
  expect(log.planRound(bounds).plan.upToOffset).toBe(1)
})
