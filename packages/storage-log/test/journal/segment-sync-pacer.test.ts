import { expect, test } from 'vitest'
import { ManualClock } from '../../../testkit/src/manual-clock.ts'
import { LOG_CONFIG_DEFAULTS, type Log, LogDirectory } from '../../src/index.ts'
import { append, newDisk, openLog, SMALL } from '../helpers.ts'
import { twoLogs } from './two-logs.ts'

/** Logs that have one record each in a paced journal, on a disk whose fsyncs the test completes. */
function journaledLogs(length: number) {
  const disk = newDisk({ syncs: 'manual' })
  const clock = new ManualClock()
  const { journal } = LogDirectory.open(disk, '/data')
  journal.paceWith(clock)
  const open = (index: number): Log =>
    openLog(disk, { directory: `/data/t-${index}`, journal, config: LOG_CONFIG_DEFAULTS }).log
  const logs = Array.from({ length }, (_, index) => open(index))
  /** Returns the number of fsyncs that it completed. */
  const completeAll = (): number => {
    const before = disk.counts.sync
    while (disk.pendingSyncs > 0) disk.completeSyncs()
    return disk.counts.sync - before
  }
  const write = (log: Log, valueBytes = 100): number => {
    append(log, { valueBytes })
    log.requestSync()
    return completeAll()
  }
  for (const log of logs) write(log)
  const syncedCount = (): number => logs.filter(log => log.activeSegment.isSynced).length
  return { disk, clock, journal, logs, open, write, completeAll, syncedCount }
}

test('under load, a journal write coincides with at most one segment fsync', () => {
  const { disk, journal, logs, write } = journaledLogs(10)
  journal.limitGenerationTo(16_000)
  const fsyncCounts = Array.from({ length: 50 }, () => logs.map(log => write(log))).flat()
  expect(new Set(fsyncCounts)).toEqual(new Set([1, 2]))
  expect(fsyncCounts.filter(count => count === 2).length).toBeLessThan(70)
  expect(disk.sizeOf('/data/.journal-0')).toBe(16_384)
})

test('an idle journal fsyncs one segment at a time, and all within 20 s', () => {
  const { disk, clock, journal, completeAll, syncedCount } = journaledLogs(250)
  journal.rotate()
  clock.advance(10_000)
  journal.rotate()
  expect([disk.pendingSyncs, completeAll()]).toEqual([1, 125])
  clock.advance(10_000)
  completeAll()
  expect(syncedCount()).toBe(250)
})

test('a generation is larger if it has more logs', () => {
  const hasRotated = [32, 40].map(count => {
    const { disk, logs, write } = journaledLogs(count)
    for (let i = 0; i < 290; i++) write(logs[i % count] as Log, 30_000)
    return disk.exists('/data/.journal-0')
  })
  expect(hasRotated).toEqual([true, false])
})

test('while a segment fsync hangs, the journal grows to twice its size, and then logs fsync their own segments', () => {
  const { disk, journal, logs, write } = journaledLogs(3)
  const log = logs[2] as Log
  journal.limitGenerationTo(4_000)
  const endStall = disk.stallSyncs('t-0/')
  journal.rotate()
  for (let i = 0; i < 30; i++) write(log)
  expect(logs.map(each => each.activeSegment.isSynced)).toEqual([false, true, false])
  for (let i = 0; i < 100; i++) write(log)
  expect([log.durableEndOffset, log.activeSegment.isSynced]).toEqual([131, true])
  expect(disk.sizeOf('/data/.journal-0')).toBe(8_192)
  endStall()
  write(log)
  expect([log.durableEndOffset, log.activeSegment.isSynced]).toEqual([132, false])
})

test('a log with entries in both files counts once towards the limit, and reaching the limit ends the pacing', () => {
  const { journal, logs, open, write, syncedCount } = journaledLogs(6)
  journal.limitTo(7)
  journal.rotate()
  for (const log of [...logs, open(6)]) write(log)
  expect([journal.has('t-6'), syncedCount()]).toEqual([true, 1])
  write(open(7))
  expect([journal.has('t-7'), syncedCount()]).toEqual([false, 6])
})

test('a segment fsync that began before a truncation does not release the entries written after it', () => {
  const { disk, clock, journal, logs, open, write } = journaledLogs(1)
  const [log, other] = [logs[0] as Log, open(1)]
  const endStall = disk.stallSyncs('t-0/')
  journal.rotate()
  clock.advance(100)
  log.truncateTo(0)
  journal.rotate()
  write(log)
  endStall()
  for (let i = 0; i < 3; i++) {
    journal.rotate()
    clock.advance(1_000)
    write(other)
  }
  disk.crash()
  LogDirectory.open(disk, '/data')
  expect(openLog(disk, { directory: '/data/t-0' }).log.logEndOffset).toBe(1)
})

test('a closed journal starts no more fsyncs', () => {
  const { disk, clock, journal } = journaledLogs(3)
  journal.rotate()
  journal.close()
  clock.advance(1_000)
  expect(disk.pendingSyncs).toBe(0)
})

test('busy logs fsync their segments before the rotation, one at a time, and their commits do not wait', () => {
  const { disk, directory } = twoLogs()
  const config = { ...SMALL, segmentBytes: 1 << 24 }
  const logs = ['c', 'd'].map(
    name => openLog(disk, { directory: `/data/${name}-0`, journal: directory.journal, config }).log
  )
  const deferred: (() => void)[] = []
  directory.journal.batchWith(run => void deferred.push(run))
  const writeFrame = (): void => {
    for (const log of logs) append(log, { valueBytes: 30_000 })
    for (const log of logs) log.requestSync()
    deferred.shift()?.()
  }
  for (let count = 0; count < 17; count++) {
    writeFrame()
    disk.completeSyncs()
  }
  expect(logs.map(log => log.activeSegment.isSynced)).toEqual([false, false])
  writeFrame()
  disk.completeSyncs(1)
  expect([...logs.map(log => log.durableEndOffset), disk.pendingSyncs]).toEqual([18, 18, 1])
  writeFrame()
  expect(disk.pendingSyncs).toBe(2)
  disk.completeSyncs()
  writeFrame()
  disk.completeSyncs()
  expect(logs.map(log => log.activeSegment.isSynced)).toEqual([false, true])
})

test('a failed fsync of a segment also fails the one that was requested meanwhile', () => {
  const { disk, first, write } = twoLogs()
  write(first)
  disk.completeSyncs()
  const errors: unknown[] = []
  disk.failNext('sync', { code: 'EIO', marksClean: true })
  for (const _ of [1, 2]) first.activeSegment.sync(error => errors.push(error?.code))
  disk.completeSyncs()
  expect([errors, first.activeSegment.isSynced]).toEqual([['EIO', 'EIO'], false])
})

test('an fsync of a segment covers the writes before it, even if another fsync is in flight', () => {
  const { disk, first } = twoLogs()
  const done: number[] = []
  for (const id of [1, 2, 3]) {
    append(first)
    first.activeSegment.sync(() => done.push(id))
  }
  disk.completeSyncs(1)
  expect([done, first.activeSegment.isSynced]).toEqual([[1], false])
  disk.completeSyncs(1)
  expect([done, first.activeSegment.isSynced]).toEqual([[1, 2, 3], true])
})
