import { expect, test } from 'vitest'
import type { MemoryDisk } from '../../../testkit/src/memory-disk.ts'
import { compactLog } from '../../src/compaction/compact-log.ts'
import { readCompactedEpochs } from '../../src/epoch-cache.ts'
import { type CleanedGroup, FsyncQueue, type Log } from '../../src/index.ts'
import { append, DIRECTORY, newDisk, openLog, readAll, TestClock } from '../helpers.ts'

/** A swap that merges several segments has this many fsyncs. */
const FSYNC_COUNT = 8

/** Starts a swap in a log whose 30 records have one key, and completes `fsyncCount` of its fsyncs. */
function beginSwap(fsyncCount: number): { log: Log; disk: MemoryDisk; swapped: Promise<boolean> } {
  const disk = newDisk({ syncs: 'manual' })
  const { log } = openLog(disk, { fsyncQueue: new FsyncQueue() })
  for (let i = 0; i < 30; i++) append(log, { valueBytes: 300, keys: ['k'] })
  while (disk.pendingSyncs > 0) disk.completeSyncs()
  log.updateConfig({ ...log.config, segmentBytes: 5_000 })
  const round = log.planRound({ checkpointed: -1, lastStableOffset: 30, highWatermark: 30, nowMs: 10_000 })
  const input = { ...round.input(), keyMapBytes: 24_000, hashSeed: [1, 2, 3, 4] as const }
  const [group] = compactLog(input, { disk, clock: new TestClock() }).groups
  const swapped = log.swapInSoon(group as CleanedGroup, round.generation)
  for (let left = fsyncCount; left > 0; left--) disk.completeSyncs(1)
  expect(disk.pendingSyncs).toBe(fsyncCount < FSYNC_COUNT ? 1 : 0)
  return { log, disk, swapped }
}

const CHANGES: Readonly<Record<string, (log: Log) => void>> = {
  'a truncation': log => log.truncateTo(3),
  retention(log) {
    log.deleteRecordsBefore(26)
    log.applyRetention(0)
  },
  'a clean close': log => log.closeClean()
}

test.each(Object.keys(CHANGES))('%s completes a swap first, whichever fsync it waits for', async name => {
  const results = new Set<string>()
  for (let fsyncCount = 0; fsyncCount <= FSYNC_COUNT; fsyncCount++) {
    const { log, disk, swapped } = beginSwap(fsyncCount)
    CHANGES[name]?.(log)
    expect([await swapped, disk.list(DIRECTORY).filter(file => file.name.endsWith('.swap'))]).toEqual([true, []])
    disk.completeSyncs()
    expect(log.isFailed).toBe(false)
    disk.crash()
    results.add(readAll(openLog(disk).log).toString('hex'))
  }
  expect(results.size).toBe(1)
})

test('the log stays readable during a swap, and recovery completes or undoes one that was abandoned', async () => {
  for (let fsyncCount = 0; fsyncCount < FSYNC_COUNT; fsyncCount++) {
    const { log, disk, swapped } = beginSwap(fsyncCount)
    const lastRecords = readAll(log, 25)
    expect(readAll(log).length).toBe(log.sizeBytes)
    log.closeUnclean()
    expect(await swapped).toBe(false)
    const { log: reopened } = openLog(disk)
    expect([readAll(reopened, 25), reopened.lostRanges]).toEqual([lastRecords, []])
  }
})

test('a swap saves no leader epoch of records that a pending roll may still lose', () => {
  const disk = newDisk({ syncs: 'manual' })
  const { log } = openLog(disk, { fsyncQueue: new FsyncQueue() })
  for (let i = 0; i < 30; i++) append(log, { valueBytes: 300, keys: ['k'] })
  while (disk.pendingSyncs > 0) disk.completeSyncs()
  const round = log.planRound({ checkpointed: -1, lastStableOffset: 30, highWatermark: 30, nowMs: 10_000 })
  const input = { ...round.input(), keyMapBytes: 24_000, hashSeed: [1, 2, 3, 4] as const }
  const [group] = compactLog(input, { disk, clock: new TestClock() }).groups
  for (const leaderEpoch of [7, 7]) append(log, { valueBytes: 1_500 }, { leaderEpoch, origin: 'client' })
  expect(log.swapIn(group as CleanedGroup, round.generation)).toBe(true)
  disk.crash()
  expect(openLog(disk).log.logEndOffset).toBeLessThanOrEqual(30)
  expect(readCompactedEpochs(disk, DIRECTORY)).toEqual([{ leaderEpoch: 0, baseOffset: 0 }])
})
