// Stored logs of several segments and epochs, and ways to corrupt their files.
import { readWhole, replaceWhole } from '@streambus/base'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import type { MemoryDisk } from '../../../testkit/src/memory-disk.ts'
import { compactLog, type Log, logFileName } from '../../src/index.ts'
import { makeBatch } from '../batches.ts'
import { CONFIG, metadataOf } from '../compaction/log-files.ts'
import { DIRECTORY, newDisk, openLog } from '../helpers.ts'

export const RECORDS = 40

/** Writes a log, calls `then`, and shuts down cleanly. Compaction would keep every third record and the last ones. */
export function storedLog(then?: (disk: MemoryDisk, log: Log) => void): MemoryDisk {
  const disk = newDisk()
  const { log } = openLog(disk)
  const { summary } = makeBatch({ timestamps: [1000] })
  for (let i = 0; i < RECORDS; i++) {
    const builder = new RecordBatchBuilder()
    builder.append({ key: Buffer.from(i % 3 === 0 ? `k${i}` : 'k'), value: Buffer.alloc(250, 'v'), timestamp: 1000 })
    const bytes = builder.build()
    log.append(bytes, 0, bytes.length, summary, { leaderEpoch: Math.floor(i / 7), origin: 'client' })
  }
  then?.(disk, log)
  log.closeClean()
  return disk
}

export function compact(disk: MemoryDisk, log: Log): void {
  const upToOffset = log.activeSegment.baseOffset
  const bounds = { firstDirtyOffset: 0, upToOffset, decidedOffset: log.logEndOffset }
  const input = { ...bounds, directory: DIRECTORY, segments: metadataOf(disk, log.logEndOffset), lastRecords: [] }
  const config = { ...CONFIG, segmentBytes: 4000 }
  const { groups } = compactLog(
    { ...input, config, nowMs: 2000, keyMapBytes: 24_000, hashSeed: [1, 2, 3, 4] },
    { disk, clock: { monotonicMs: () => 0 } }
  )
  for (const group of groups) if (!log.swapIn(group, 0)) throw new Error('the log has changed during the round')
}

export function segmentPath(baseOffset: number): string {
  return `${DIRECTORY}/${logFileName(baseOffset, 'log')}`
}

export function basesOf(disk: MemoryDisk): number[] {
  return disk.list(DIRECTORY).flatMap(({ name }) => (name.endsWith('.log') ? [Number.parseInt(name, 10)] : []))
}

export function removeFiles(disk: MemoryDisk, pattern: RegExp): void {
  for (const { name } of disk.list(DIRECTORY)) if (pattern.test(name)) disk.unlink(`${DIRECTORY}/${name}`)
}

export function shorten(disk: MemoryDisk, baseOffset: number, keptBytes: number): void {
  const path = segmentPath(baseOffset)
  replaceWhole(disk, path, readWhole(disk, path).subarray(0, keptBytes))
}

export function flipBit(disk: MemoryDisk, path: string, bit: number): void {
  const bytes = Buffer.from(readWhole(disk, path))
  bytes.writeUInt8(bytes.readUInt8(bit >> 3) ^ (1 << (bit & 7)), bit >> 3)
  replaceWhole(disk, path, bytes)
}
