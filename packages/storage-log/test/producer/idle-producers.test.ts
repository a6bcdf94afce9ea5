import { crc32c, parentOf, readWhole, replaceWhole } from '@streambus/base'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { ManualClock } from '../../../testkit/src/manual-clock.ts'
import { FsyncQueue, snapshotProblem } from '../../src/index.ts'
import { IdleProducers } from '../../src/producer/idle-producers.ts'
import { ProducerEntry } from '../../src/producer/producer-entry.ts'
import { ProducerState } from '../../src/producer/producer-state.ts'
import { decodeSnapshot, encodeSnapshot } from '../../src/producer/snapshot-format.ts'
import { append, DIRECTORY, newDisk, openLog, SMALL, settle, TestClock } from '../helpers.ts'

const HOUR_MS = 3_600_000
const CONFIG = { ...SMALL, segmentBytes: 1 << 30, indexBytesMax: 1 << 20, producerIdExpirationMs: 24 * HOUR_MS }

function entryOf(producerId: number): ProducerEntry {
  const entry = new ProducerEntry(producerId, producerId % 32_768, producerId % 10)
  for (let batch = 0; batch < producerId % 8; batch++)
    entry.addBatch(2 * batch + 1, 2 ** 40 + batch, 1, 2 ** 41 + batch)
  return Object.assign(entry, { markerOffset: producerId - 1, coordinatorEpoch: (producerId % 3) - 1 })
}

function fieldsOf(entry: ProducerEntry | undefined) {
  const batches = Array.from({ length: entry?.batchCount ?? 0 }, (_, batch) => [
    entry?.lastSequenceOf(batch),
    entry?.lastOffsetOf(batch),
    entry?.offsetDeltaOf(batch),
    entry?.timestampOf(batch)
  ])
  return JSON.stringify([entry, batches])
}

test('idle producers behave like a map, lose no field, and leave earlier pages unchanged', () => {
  const id = fc.nat(600).map(count => count * 1e9 + count)
  const step = fc.record({
    added: fc.uniqueArray(id, { maxLength: 200, size: 'max' }),
    taken: fc.array(id),
    expiredMs: fc.integer({ min: -10, max: 10 })
  })
  fc.assert(
    fc.property(fc.array(step), steps => {
      const [idle, model] = [new IdleProducers(), new Set<number>()]
      const expected = () => [...model].sort((a, b) => a - b).map(each => fieldsOf(entryOf(each)))
      for (const { added, taken, expiredMs } of steps) {
        const [earlier, expectedEarlier] = [new IdleProducers(idle.pages()), expected()]
        idle.add(added.filter(each => !model.has(each)).map(entryOf))
        for (const each of added) model.add(each)
        for (const each of taken)
          expect(fieldsOf(idle.take(each))).toBe(fieldsOf(model.delete(each) ? entryOf(each) : undefined))
        idle.expire(activeMs => activeMs < expiredMs)
        for (const each of model) if (each % 10 < expiredMs) model.delete(each)
        expect([idle.size, Array.from(idle.values(), fieldsOf)]).toEqual([model.size, expected()])
        expect(Array.from(earlier.values(), fieldsOf)).toEqual(expectedEarlier)
      }
    }),
    { numRuns: 30 }
  )
})

test.each(['a checkpoint', 'a roll'])(
  'the snapshot of %s is written in steps, with the state of its offset',
  async kind => {
    const [disk, count] = [newDisk(), 70_000]
    const { log } = openLog(disk, { config: CONFIG, fsyncQueue: new FsyncQueue() })
    append(log, { producerId: 0, isTransactional: true })
    for (let producerId = 1; producerId < count; producerId++) append(log, { producerId })
    const syncsBefore = disk.counts.sync
    if (kind === 'a roll') log.maybeRoll(Number.MAX_SAFE_INTEGER)
    else {
      log.requestSync()
      let producerId = 1
      for (const step of log.background.snapshotProducers()) {
        append(log, { producerId: producerId++, baseSequence: 1 })
        await step()
      }
      log.truncateTo(count)
    }
    while (log.isSyncing) await settle()
    expect(disk.counts.sync - syncsBefore).toBeGreaterThan(4)
    disk.crash()
    expect(snapshotProblem(readWhole(disk, `${DIRECTORY}/${String(count).padStart(20, '0')}.snapshot`))).toBe(null)
    const { log: again } = openLog(disk, { config: CONFIG })
    expect([again.producerCount, again.firstUndecidedOffset]).toEqual([count, 0])
    expect([1, count - 1].map(producerId => append(again, { producerId }))).toMatchObject([
      { kind: 'duplicate', lastOffset: 1 },
      { kind: 'duplicate', lastOffset: count - 1 }
    ])
  }
)

test('a write does not wait for the large snapshot of a roll, and a crash during it loses no producer', () => {
  const count = 50_000
  const name = `${DIRECTORY}/${String(count).padStart(20, '0')}.snapshot`
  const template = newDisk()
  const { log: first } = openLog(template, { config: CONFIG })
  for (let producerId = 0; producerId < count - 1; producerId++) append(first, { producerId })
  first.snapshotProducers()
  append(first)
  first.closeClean()
  let earlyWrites = 0
  for (let steps = 0, isDone = false; !isDone; steps += steps < 6 ? 1 : 6) {
    const disk = newDisk({ syncs: 'manual' })
    disk.makeDirectory(DIRECTORY)
    for (const file of template.list(DIRECTORY))
      replaceWhole(disk, `${DIRECTORY}/${file.name}`, readWhole(template, `${DIRECTORY}/${file.name}`))
    for (const directory of ['/', parentOf(DIRECTORY)]) disk.syncDirectory(directory)
    const { log } = openLog(disk, {
      config: CONFIG,
      cleanStart: true,
      recoveryPoint: count,
      fsyncQueue: new FsyncQueue()
    })
    log.maybeRoll(Number.MAX_SAFE_INTEGER)
    append(log, { producerId: count })
    for (let step = 0; step < steps; step++) disk.completeSyncs()
    const { durableEndOffset } = log
    if (durableEndOffset > count && !disk.exists(name)) earlyWrites++
    if (!disk.exists(name)) expect(log.retainedOffset(Infinity, count, { retentionMs: 1, retentionBytes: 1 })).toBe(0)
    isDone = disk.pendingSyncs === 0
    disk.crash()
    const clock = new ManualClock()
    const { log: recovered } = openLog(disk, { config: CONFIG, clock, fsyncQueue: new FsyncQueue() })
    clock.advance(1)
    while (disk.pendingSyncs > 0) disk.completeSyncs()
    expect(recovered.logEndOffset).toBeGreaterThanOrEqual(durableEndOffset)
    expect([recovered.producerOf(0)?.lastOffset, disk.exists(name)]).toEqual([0, recovered.segmentCount === 2])
  }
  expect(earlyWrites).toBeGreaterThan(0)
})

test.each([1, 2])(
  'a log opens, takes writes and keeps its segments after %i rolls without room for the snapshot',
  async rolls => {
    const [disk, clock, count] = [newDisk({ capacityBytes: 2 ** 25 }), new ManualClock(), 50_000]
    const open = () => openLog(disk, { config: CONFIG, clock, fsyncQueue: new FsyncQueue() }).log
    const first = open()
    for (let producerId = 0; producerId < count; producerId++) append(first, { producerId })
    replaceWhole(disk, '/data/filler', Buffer.alloc(disk.space('/').availableBytes - 500_000))
    for (let roll = 0; roll < rolls; roll++) {
      append(first)
      first.maybeRoll(2 ** (50 + roll))
      await settle()
    }
    first.closeUnclean()
    const [log, rollOffset] = [open(), count + rolls]
    clock.advance(1)
    await settle()
    append(log)
    const retainedOffset = () => log.retainedOffset(Infinity, rollOffset, { retentionMs: 1, retentionBytes: 1 })
    expect([log.segmentCount, log.logEndOffset, retainedOffset()]).toEqual([rolls + 1, rollOffset + 1, 0])
    disk.unlink('/data/filler')
    clock.advance(1_000)
    await expect.poll(retainedOffset).toBe(rollOffset)
  }
)

test.each([-1, 1_000, 1_700_000_000_000, 1_900_000_000_000])(
  'a producer with the timestamp %i expires a day after its write, however often the log is reopened',
  timestamp => {
    const [disk, clock] = [newDisk(), new TestClock()]
    let { log } = openLog(disk, { config: CONFIG, clock })
    append(log, { producerId: 1, timestamps: [timestamp] })
    const counts = [10, 10, 3, 1].map(hours => {
      append(log)
      log.snapshotProducers()
      log.closeClean()
      clock.nowMs += hours * HOUR_MS
      log = openLog(disk, { config: CONFIG, clock, cleanStart: true }).log
      expect(log.producerOf(1)?.lastTimestampMs).toBe(timestamp)
      return log.expireProducers(clock.nowMs)
    })
    expect(counts).toEqual([0, 0, 0, 1])
  }
)

test('a snapshot without write times counts from the time of its file, not from old record timestamps', () => {
  const state = new ProducerState()
  state.restore([entryOf(1)])
  // The file of an earlier release lacks the first entry.
  const current = encodeSnapshot(state)
  const bytes = Buffer.concat([current.subarray(0, 10), current.subarray(56)])
  bytes.writeInt32BE(1, 6)
  bytes.writeUInt32BE(crc32c(bytes.subarray(6)), 2)
  const activeMs = [current, bytes].map(each => {
    const restored = new ProducerState()
    decodeSnapshot(each, restored, { nowMs: 2 ** 42, fileMs: 7_000 })
    return restored.get(1)?.lastActiveMs
  })
  expect(activeMs).toEqual([1, 7_000])
})

test('an idle log does not load the producers of a burst again after they have expired', async () => {
  const [disk, clock] = [newDisk(), new TestClock()]
  const { log } = openLog(disk, { config: CONFIG, clock })
  for (let producerId = 0; producerId < 2_000; producerId++) append(log, { producerId })
  log.snapshotProducers()
  log.expireProducers(clock.nowMs + 25 * HOUR_MS)
  for (const step of log.background.snapshotProducers()) await step()
  log.closeClean()
  expect(openLog(disk, { config: CONFIG, clock, cleanStart: true }).log.producerCount).toBe(0)
})
