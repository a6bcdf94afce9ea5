import { readWhole } from '@streambus/base'
import { expect, test } from 'vitest'
import { ManualClock } from '../../../testkit/src/manual-clock.ts'
import { FsyncQueue, OpenFiles } from '../../src/index.ts'
import { append, DIRECTORY, newDisk, openLog, readAll, settle } from '../helpers.ts'

// Each test detects the planted bug of the same name in tests/mutation/mutants.

const FIRST_LOG = `${DIRECTORY}/00000000000000000000.log`

function listening(disk: ReturnType<typeof newDisk>) {
  const opened = openLog(disk)
  const heard: number[] = []
  opened.log.onDurable(offset => heard.push(offset))
  return { ...opened, heard }
}

test('planted: acknowledged before the sync has ended', () => {
  const disk = newDisk({ syncs: 'manual' })
  const { log, heard } = listening(disk)
  append(log)
  log.requestSync()
  expect([heard, log.durableEndOffset]).toEqual([[], 0])
  disk.completeSyncs()
  expect([heard, log.durableEndOffset]).toEqual([[1], 1])
})

test('planted: an fsync in flight is counted for later writes', () => {
  const disk = newDisk({ syncs: 'manual' })
  const { log, heard } = listening(disk)
  append(log)
  log.requestSync()
  append(log)
  disk.completeSyncs()
  expect([heard, log.durableEndOffset]).toEqual([[1], 1])
})

test('planted: a file is closed because an fsync in flight is counted for later writes', () => {
  const disk = newDisk({ syncs: 'manual' })
  const openFiles = new OpenFiles(1)
  const { log } = openLog(disk, { openFiles, directory: '/data/first-0' })
  append(log)
  log.requestSync()
  append(log)
  disk.completeSyncs()
  // Force an eviction. The kernel reports a write-back error only to descriptors that are still open.
  openLog(disk, { openFiles, directory: '/data/second-0' })
  expect([log.activeSegment.isOpen, disk.pendingSyncs]).toEqual([true, 1])
})

test('planted: a sync is tried again after an error', () => {
  const disk = newDisk({ syncs: 'manual' })
  const { log, heard, fatal } = listening(disk)
  append(log)
  // The second fsync would succeed: the pages count as clean, and are not on the disk.
  disk.failNext('sync', { code: 'EIO', path: '.log', marksClean: true })
  log.requestSync()
  disk.completeSyncs()
  disk.completeSyncs()
  expect([heard, log.durableEndOffset, fatal.length, disk.pendingSyncs]).toEqual([[], 0, 1, 0])
})

test('planted: a failed sync at a roll is tried again', async () => {
  const disk = newDisk()
  const { log, fatal } = openLog(disk, { fsyncQueue: new FsyncQueue(), clock: new ManualClock() })
  while (log.sizeBytes < 1700) append(log, { valueBytes: 100 })
  disk.failNext('sync', { code: 'EIO', path: '.log', marksClean: true })
  append(log, { valueBytes: 900 })
  await settle()
  expect(() => append(log, { valueBytes: 900 })).toThrow()
  const finalNames = disk.list(log.directory).filter(({ name }) => name.endsWith('.log'))
  expect([fatal.length, log.isFailed, finalNames.length, log.durableEndOffset]).toEqual([1, true, 1, 0])
})

test('planted: a roll does not sync the old segment', () => {
  const disk = newDisk()
  const { log } = openLog(disk)
  while (log.sizeBytes < 1700) append(log, { valueBytes: 100 })
  const before = readAll(log)
  append(log, { valueBytes: 900 })
  disk.crash()
  const { log: again } = openLog(disk)
  expect(readAll(again, 0).subarray(0, before.length).equals(before)).toBe(true)
})

test('planted: a short write on a full disk is not truncated', () => {
  const disk = newDisk()
  const { log } = openLog(disk)
  append(log)
  disk.failNext('write', { code: 'ENOSPC', path: '.log', shortBytes: 40 })
  expect(() => append(log, { valueBytes: 100 })).toThrow(/ENOSPC/)
  expect(readWhole(disk, FIRST_LOG).length).toBe(log.sizeBytes)
})

test('planted: the recovery point is above the durable end', async () => {
  const { log } = openLog(newDisk())
  append(log)
  expect(log.recoveryPoint).toBe(0)
  log.requestSync()
  await settle()
  append(log)
  expect(log.recoveryPoint).toBe(1)
})
