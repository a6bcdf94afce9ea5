import { readWhole, replaceWhole } from '@streambus/base'
import { describe, expect, test } from 'vitest'
import type { MemoryDisk } from '../../../testkit/src/memory-disk.ts'
import { type Log, LogDirectory, writeTopicId } from '../../src/index.ts'
import { append, DIRECTORY, newDisk, openLog, readAll, SMALL } from '../helpers.ts'

const JOURNAL = '/data/.journal-1'

function open(disk: MemoryDisk, home: LogDirectory, directory = DIRECTORY): Log {
  return openLog(disk, { directory, journal: home.journal, config: { ...SMALL, segmentBytes: 1 << 20 } }).log
}

function write(disk: MemoryDisk, log: Log, timestamp: number, valueBytes = 10): void {
  append(log, { timestamps: [timestamp], valueBytes })
  log.requestSync()
  disk.completeSyncs()
}

/** Killed after three journaled records, `change`, and a write to another log. Returns what the log must hold. */
function killedAfter(change: (disk: MemoryDisk, home: LogDirectory, log: Log) => Log) {
  const disk = newDisk({ syncs: 'manual' })
  const home = LogDirectory.open(disk, '/data')
  const old = open(disk, home)
  writeTopicId(disk, DIRECTORY, 'A'.repeat(22))
  for (const timestamp of [1, 2, 3]) write(disk, old, timestamp)
  const expected = readAll(change(disk, home, old))
  write(disk, open(disk, home, '/data/other-0'), 9)
  disk.kill()
  return { disk, expected }
}

function recreated(disk: MemoryDisk, home: LogDirectory, old: Log): Log {
  old.closeUnclean()
  disk.removeDirectory(DIRECTORY)
  home.forgetCheckpoints([{ topic: 'orders', partition: 0 }])
  const log = open(disk, home)
  writeTopicId(disk, DIRECTORY, 'B'.repeat(22))
  return log
}

function thenWritten(change: typeof recreated, valueBytes: number): typeof recreated {
  return (disk, home, old) => {
    const log = change(disk, home, old)
    write(disk, log, 7, valueBytes)
    return log
  }
}

function truncated(_disk: MemoryDisk, _home: LogDirectory, log: Log): Log {
  log.truncateTo(1)
  return log
}

describe.for<[string, typeof recreated]>([
  ['a recreated, empty topic', recreated],
  ['a recreated topic with a batch that bypassed the journal', thenWritten(recreated, 40_000)],
  ['a truncated log with a new batch of the same size', thenWritten(truncated, 10)],
  ['a truncated log with a batch that bypassed the journal', thenWritten(truncated, 40_000)]
])('%s is unchanged', ([, change]) => {
  const journalBytes = readWhole(killedAfter(change).disk, JOURNAL).findLastIndex(byte => byte !== 0)

  test.for<[string, (disk: MemoryDisk, at: number) => void]>([
    ['a flipped bit', (disk, at) => disk.flipBit(JOURNAL, at, at % 8)],
    ['a shortened file', (disk, at) => replaceWhole(disk, JOURNAL, readWhole(disk, JOURNAL).subarray(0, at))]
  ])('by a journal with %s', ([, corruption]) => {
    for (let at = 0; at <= journalBytes; at += 7) {
      const { disk, expected } = killedAfter(change)
      corruption(disk, at)
      const log = open(disk, LogDirectory.open(disk, '/data'))
      expect(readAll(log).equals(expected), `byte ${at}`).toBe(true)
    }
  })
})

test('a corrupt topic id does not keep a log from its journaled records', () => {
  const { disk, expected } = killedAfter((_disk, _home, log) => log)
  disk.crash()
  disk.flipBit(`${DIRECTORY}/partition.metadata`, 25, 1)
  expect(readAll(open(disk, LogDirectory.open(disk, '/data')))).toEqual(expected)
})

test('retention may delete a segment whose fsync still waits for the journal', () => {
  const disk = newDisk({ syncs: 'manual' })
  const home = LogDirectory.open(disk, '/data')
  const other = open(disk, home, '/data/other-0')
  const { log, fatal } = openLog(disk, { journal: home.journal, config: { ...SMALL, retentionBytes: 1 } })
  for (const each of [other, log]) {
    append(each)
    each.requestSync()
  }
  for (let i = 0; i < 10; i++) append(log, { valueBytes: 600 })
  expect(log.applyRetention(0)).toBeGreaterThan(0)
  log.requestSync()
  while (disk.pendingSyncs > 0) disk.completeSyncs()
  expect([fatal, log.durableEndOffset]).toEqual([[], 11])
  disk.crash()
  expect(open(disk, LogDirectory.open(disk, '/data')).logEndOffset).toBe(11)
})

test('a recreated partition does not inherit the cleaner checkpoint', () => {
  const disk = newDisk()
  const home = LogDirectory.open(disk, '/data')
  home.saveFirstDirtyOffset('orders', 0, 50)
  home.forgetCheckpoints([{ topic: 'orders', partition: 0 }])
  disk.crash()
  expect(LogDirectory.open(disk, '/data').firstDirtyOffsetOf('orders', 0)).toBe(-1)
})

test('a replay restores contiguous entries with few reads and writes', () => {
  const { disk, expected } = killedAfter((liveDisk, _home, log) => {
    for (let i = 0; i < 300; i++) write(liveDisk, log, i, 1_000 + i)
    return log
  })
  disk.crash()
  const countBefore = disk.counts.read + disk.counts.write
  const home = LogDirectory.open(disk, '/data')
  expect(disk.counts.read + disk.counts.write - countBefore).toBeLessThan(20)
  expect(readAll(open(disk, home)).equals(expected)).toBe(true)
})
