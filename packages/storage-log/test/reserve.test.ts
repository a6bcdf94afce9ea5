import { RecordBatchBuilder, summaryOfBuilt } from '@streambus/protocol/records'
import { expect, test } from 'vitest'
import { ManualClock } from '../../testkit/src/manual-clock.ts'
import { MemoryDisk } from '../../testkit/src/memory-disk.ts'
import { LOG_CONFIG_DEFAULTS, Log, SILENT_LOG_REPORTER } from '../src/index.ts'

const SEGMENT = '/log/00000000000000000000.log'

function open(disk: MemoryDisk, makeRoom = () => false): Log {
  const onFatal = (error: Error): never => {
    throw error
  }
  const config = { ...LOG_CONFIG_DEFAULTS, segmentBytes: 300_000 }
  const options = { config, reporter: SILENT_LOG_REPORTER, cleanStart: false, onFatal, makeRoom }
  return Log.open({ ...options, disk, clock: new ManualClock(), directory: '/log' })
}

function append(log: Log, bytes = 100): void {
  const builder = new RecordBatchBuilder()
  builder.append({ key: null, value: Buffer.alloc(bytes, 7), headers: [], timestamp: 1 })
  const batch = builder.build()
  log.append(batch, 0, batch.length, summaryOfBuilt(batch), { leaderEpoch: 1, origin: 'raft' })
}

test('appends within what was reserved do not change the size of the file', () => {
  const disk = new MemoryDisk()
  const log = open(disk)
  expect(log.reserve(1000)).toBe(true)
  const size = disk.sizeOf(SEGMENT)
  for (let i = 0; i < 5; i++) append(log)
  expect(disk.sizeOf(SEGMENT)).toBe(size)
  expect(log.sizeBytes).toBeLessThan(1000)
  log.closeClean()
  expect(disk.sizeOf(SEGMENT)).toBe(log.sizeBytes)
})

test('crash recovery truncates only the preallocated space', () => {
  const disk = new MemoryDisk()
  const log = open(disk)
  log.reserve(1000)
  append(log)
  append(log)
  disk.kill()
  const again = open(disk)
  expect(again.logEndOffset).toBe(2)
  expect(disk.sizeOf(SEGMENT)).toBe(again.sizeBytes)
})

test('a rolled segment has no trailing zeros', () => {
  const disk = new MemoryDisk()
  const log = open(disk)
  for (let i = 0; i < 5; i++) {
    expect(log.reserve(100_200)).toBe(true)
    append(log, 100_000)
  }
  expect(log.segmentCount).toBe(3)
  disk.kill()
  const again = open(disk)
  expect([again.logEndOffset, again.sizeBytes]).toEqual([5, log.sizeBytes])
})

test('preallocation fails on a full disk without reserved space, and the log stays usable', () => {
  const disk = new MemoryDisk()
  let kept = 1
  const log = open(disk, () => kept-- > 0)
  append(log)
  const end = disk.failAlways('write', { code: 'ENOSPC', path: '/log' })
  expect(log.reserve(1000)).toBe(false)
  end()
  expect(kept).toBeLessThan(0)
  append(log)
  disk.kill()
  expect(open(disk).logEndOffset).toBe(2)
})
