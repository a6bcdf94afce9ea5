import { expect, test } from 'vitest'
import type { MemoryDisk } from '../../../testkit/src/memory-disk.ts'
import { FsyncQueue, type Log, type LogOptions } from '../../src/index.ts'
import { append, DIRECTORY, newDisk, type Opened, openLog, readAll } from '../helpers.ts'

// Each test detects the planted bug of the same name in tests/mutation/mutants.

/** A log with one record per segment, whose last two segments have pending rolls. */
function withPendingRolls(options: Partial<LogOptions> = {}): Opened & { readonly disk: MemoryDisk } {
  const disk = newDisk({ syncs: 'manual' })
  const opened = openLog(disk, { fsyncQueue: new FsyncQueue(), ...options })
  for (let count = 0; count < 3; count++) appendLarge(opened.log)
  return { ...opened, disk }
}

function appendLarge(log: Log, valueBytes = 1500): void {
  append(log, { valueBytes })
}

test('planted: records count as durable before the roll of their segment is', () => {
  for (let fsyncCount = 0, isDone = false; !isDone; fsyncCount++) {
    const { log, disk } = withPendingRolls()
    log.requestSync()
    for (let left = fsyncCount; left > 0; left--) disk.completeSyncs(1)
    const { durableEndOffset } = log
    isDone = disk.pendingSyncs === 0
    if (isDone) expect(durableEndOffset).toBe(3)
    disk.crash()
    expect(openLog(disk).log.logEndOffset).toBeGreaterThanOrEqual(durableEndOffset)
  }
})

test('planted: a process crash loses the records of a pending roll', () => {
  const { log, disk } = withPendingRolls()
  const bytes = readAll(log)
  disk.kill()
  expect(readAll(openLog(disk).log).equals(bytes)).toBe(true)
  disk.crash()
  expect(readAll(openLog(disk).log).equals(bytes)).toBe(true)
})

test('planted: a pending segment is adopted after lost records', () => {
  const { disk } = withPendingRolls()
  disk.syncDirectory(DIRECTORY)
  disk.crash({ keep: (path, unsyncedBytes) => (path.includes('.log.') ? unsyncedBytes : 0) })
  const { log } = openLog(disk)
  expect([log.logEndOffset, log.segmentCount, log.lostRanges]).toEqual([0, 1, []])
})

test('planted: a discarded pending segment returns after a second power loss', () => {
  const { disk } = withPendingRolls()
  disk.syncDirectory(DIRECTORY)
  disk.crash({ keep: (path, unsyncedBytes) => (path.includes('.log.') ? unsyncedBytes : 0) })
  const { log } = openLog(disk)
  appendLarge(log, 10)
  log.requestSync()
  disk.completeSyncs()
  disk.crash()
  expect(openLog(disk).log.logEndOffset).toBe(1)
})

test('planted: the rename of a killed roll is not fsynced at startup', () => {
  const disk = newDisk({ syncs: 'manual' })
  const { log } = openLog(disk, { fsyncQueue: new FsyncQueue() })
  for (let count = 0; count < 2; count++) appendLarge(log)
  const finalPath = `${DIRECTORY}/00000000000000000001.log`
  while (!disk.exists(finalPath)) disk.completeSyncs(1)
  disk.kill()
  openLog(disk)
  disk.crash()
  // The journal replay finds a segment only by its final name.
  expect(disk.exists(finalPath)).toBe(true)
})

test('planted: the log start passes a pending roll', () => {
  const { log, disk } = withPendingRolls()
  append(log)
  log.deleteRecordsBefore(3)
  disk.kill()
  const { log: reopened } = openLog(disk)
  expect([reopened.logStartOffset, reopened.logEndOffset]).toEqual([3, 4])
})
