import { crc32c } from '@streambus/base'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { IdleProducers } from '../../src/producer/idle-producers.ts'
import { ProducerEntry } from '../../src/producer/producer-entry.ts'
import { ProducerState } from '../../src/producer/producer-state.ts'
import { decodeSnapshot, encodeSnapshot } from '../../src/producer/snapshot-format.ts'
import { append, newDisk, openLog, SMALL, TestClock } from '../helpers.ts'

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

test('idle producers behave like a map, lose no field, and leave earlier pages unchanged', async () => {
  const id = fc.nat(600).map(count => count * 1e9 + count)
  const step = fc.record({
    added: fc.uniqueArray(id, { maxLength: 200, size: 'max' }),
    taken: fc.array(id),
    expiredMs: fc.integer({ min: -10, max: 10 })
  })
  await fc.assert(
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
