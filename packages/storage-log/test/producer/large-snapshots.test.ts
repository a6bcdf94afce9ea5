import { readWhole, replaceWhole } from '@streambus/base'
import { expect, test } from 'vitest'
import { ManualClock } from '../../../testkit/src/manual-clock.ts'
import type { MemoryDisk } from '../../../testkit/src/memory-disk.ts'
import { FsyncQueue, snapshotProblem } from '../../src/index.ts'
import { ProducerEntry } from '../../src/producer/producer-entry.ts'
import { ProducerState } from '../../src/producer/producer-state.ts'
import { encodeSnapshot } from '../../src/producer/snapshot-format.ts'
import { append, DIRECTORY, newDisk, openLog, settle } from '../helpers.ts'

const COUNT = 46_000
const SNAPSHOT = manyProducers()
const pathOf = (offset: number) => `${DIRECTORY}/${String(offset).padStart(20, '0')}.snapshot`

function manyProducers(): Buffer {
  const state = new ProducerState()
  const entries = Array.from({ length: COUNT }, (_, producerId) => new ProducerEntry(producerId, 0, 1_000))
  for (const entry of entries) entry.addBatch(0, 0, 0, (entry.lastTimestampMs = 1_000))
  state.restore(entries)
  return encodeSnapshot(state)
}

function open(disk: MemoryDisk) {
  const clock = new ManualClock()
  const { log } = openLog(disk, { clock, fsyncQueue: new FsyncQueue() })
  clock.advance(1)
  const retainedOffset = () => log.retainedOffset(Infinity, log.logEndOffset, { retentionMs: 1, retentionBytes: 1 })
  return { log, clock, retainedOffset }
}

/** A log with two records. A snapshot after the first one supplies the producers, which is faster than their writes. */
function withManyProducers(disk: MemoryDisk) {
  const { log } = openLog(disk)
  append(log)
  log.closeClean()
  replaceWhole(disk, pathOf(1), SNAPSHOT)
  const opened = open(disk)
  append(opened.log, { producerId: COUNT, isTransactional: true })
  return opened
}

test.each(['a checkpoint', 'a roll'])('the snapshot of %s is written in steps, as of its offset', async kind => {
  const disk = newDisk()
  const { log } = withManyProducers(disk)
  const syncsBefore = disk.counts.sync
  if (kind === 'a roll') log.maybeRoll(2 ** 50)
  else {
    log.requestSync()
    let producerId = 1
    for (const step of log.background.snapshotProducers()) {
      append(log, { producerId: producerId++, baseSequence: 1 })
      await step()
    }
    log.truncateTo(2)
  }
  while (log.isSyncing) await settle()
  expect(disk.counts.sync - syncsBefore).toBeGreaterThan(8)
  disk.crash()
  expect(snapshotProblem(readWhole(disk, pathOf(2)))).toBe(null)
  const { log: again } = open(disk)
  expect([again.producerCount, again.firstUndecidedOffset]).toEqual([COUNT + 1, 1])
  for (const producerId of [1, COUNT - 1])
    expect(append(again, { producerId })).toMatchObject({ kind: 'duplicate', lastOffset: 0 })
})

test('a write does not wait for the snapshot of a roll, and after a crash that snapshot is written again', () => {
  let earlyWrites = 0
  for (const steps of [1, 2, 3, 4, 5, 8, 100]) {
    const disk = newDisk({ syncs: 'manual' })
    const { log, retainedOffset } = withManyProducers(disk)
    log.maybeRoll(2 ** 50)
    append(log)
    for (let step = 0; step < steps; step++) disk.completeSyncs()
    const { durableEndOffset } = log
    if (durableEndOffset === 3 && !disk.exists(pathOf(2))) earlyWrites++
    expect(retainedOffset() > 0).toBe(disk.exists(pathOf(2)))
    disk.crash()
    const { log: recovered } = open(disk)
    while (disk.pendingSyncs > 0) disk.completeSyncs()
    expect(recovered.logEndOffset).toBeGreaterThanOrEqual(durableEndOffset)
    expect(disk.exists(pathOf(2))).toBe(recovered.segmentCount === 2)
  }
  expect(earlyWrites).toBeGreaterThan(0)
})

test.each([1, 2])('a log opens and takes writes after %i rolls without room for the snapshot', async rolls => {
  const disk = newDisk({ capacityBytes: 2 ** 23 })
  const { log: first } = withManyProducers(disk)
  replaceWhole(disk, '/data/filler', Buffer.alloc(disk.space('/').availableBytes - 500_000))
  for (let roll = 0; roll < rolls; roll++) {
    append(first)
    first.maybeRoll(2 ** (50 + roll))
    await settle()
  }
  first.closeUnclean()
  const { log, clock, retainedOffset } = open(disk)
  await settle()
  append(log)
  expect([log.segmentCount, log.logEndOffset, retainedOffset()]).toEqual([rolls + 1, rolls + 3, 0])
  disk.unlink('/data/filler')
  clock.advance(1_000)
  while (log.isSyncing) await settle()
  expect(retainedOffset()).toBeGreaterThanOrEqual(rolls + 2)
})
