import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { AppendError, type Log } from '../../src/index.ts'
import { ProducerEntry } from '../../src/producer/producer-entry.ts'
import { ProducerState, type SequencedBatch } from '../../src/producer/producer-state.ts'
import { decodeSnapshot, encodeSnapshot } from '../../src/producer/snapshot-format.ts'
import { makeMarker } from '../batches.ts'
import { append, DIRECTORY, newDisk, openLog, SMALL, settle } from '../helpers.ts'

function batch(fields: Partial<SequencedBatch>): SequencedBatch {
  const none = {
    producerId: 7,
    producerEpoch: 0,
    baseSequence: 0,
    lastOffsetDelta: 0,
    maxTimestamp: 9,
    isTransactional: false
  }
  return { ...none, ...fields }
}

function outcome(state: ProducerState, fields: Partial<SequencedBatch>): number | string {
  try {
    return state.check(batch(fields))
  } catch (error) {
    if (error instanceof AppendError) return error.errorName
    throw error
  }
}

test('what a producer may send next', () => {
  const state = new ProducerState()
  state.apply(batch({ producerEpoch: 3, lastOffsetDelta: 9 }), 109, 0)
  const rows: [string, Partial<SequencedBatch>, number | string][] = [
    ['an unknown producer starts anywhere', { producerId: 8, baseSequence: 500 }, -1],
    ['the next sequence', { producerEpoch: 3, baseSequence: 10 }, -1],
    ['the same range again', { producerEpoch: 3, lastOffsetDelta: 9 }, 109],
    ['a part of a range is no duplicate', { producerEpoch: 3, lastOffsetDelta: 4 }, 'OUT_OF_ORDER_SEQUENCE_NUMBER'],
    ['a gap', { producerEpoch: 3, baseSequence: 11 }, 'OUT_OF_ORDER_SEQUENCE_NUMBER'],
    ['an older epoch', { producerEpoch: 2, baseSequence: 10 }, 'INVALID_PRODUCER_EPOCH'],
    ['a new epoch starts at 0', { producerEpoch: 4, baseSequence: 0 }, -1],
    ['a new epoch starts nowhere else', { producerEpoch: 4, baseSequence: 10 }, 'OUT_OF_ORDER_SEQUENCE_NUMBER']
  ]
  for (const [name, fields, expected] of rows) expect([name, outcome(state, fields)]).toEqual([name, expected])
})

test('sequences go from 2^31 − 1 to 0, inside a batch and between two', () => {
  const state = new ProducerState()
  const top = 2 ** 31 - 1
  state.apply(batch({ baseSequence: top - 1 }), 10, 0)
  expect(outcome(state, { baseSequence: top, lastOffsetDelta: 3 })).toBe(-1)
  state.apply(batch({ baseSequence: top, lastOffsetDelta: 3 }), 14, 0)
  expect(outcome(state, { baseSequence: top, lastOffsetDelta: 3 })).toBe(14)
  expect(outcome(state, { baseSequence: 3 })).toBe(-1)
  state.apply(batch({ baseSequence: 3 }), 15, 0)
  expect(outcome(state, { baseSequence: 4 })).toBe(-1)
})

test('duplicates of the last five batches have exact offsets, and older ones are still recognised', () => {
  const state = new ProducerState()
  for (let i = 0; i < 9; i++) state.apply(batch({ baseSequence: i }), 100 + i, 0)
  for (let i = 4; i < 9; i++) expect(outcome(state, { baseSequence: i })).toBe(100 + i)
  expect(state.isCached(batch({ baseSequence: 4 }))).toBe(true)
  for (let i = 0; i < 4; i++) {
    expect(outcome(state, { baseSequence: i })).toBe(104)
    expect(state.isCached(batch({ baseSequence: i }))).toBe(false)
  }
  expect(outcome(state, { baseSequence: 3, lastOffsetDelta: 1 })).toBe('OUT_OF_ORDER_SEQUENCE_NUMBER')
})

test('a batch that extends past the last sequence is not a duplicate', () => {
  const state = new ProducerState()
  for (let i = 0; i < 9; i++) {
    state.apply(batch({ baseSequence: i }), 100 + i, 0)
    for (let first = 0; first <= i; first++) {
      const beyond = { baseSequence: first, lastOffsetDelta: i - first + 1 }
      expect(outcome(state, beyond)).toBe('OUT_OF_ORDER_SEQUENCE_NUMBER')
    }
  }
})

test('sequences before a gap or before the first known batch are not duplicates', () => {
  const state = new ProducerState()
  for (let i = 0; i < 7; i++) state.apply(batch({ baseSequence: 20 + i }), 100 + i, 0)
  expect(outcome(state, { baseSequence: 20 })).toBe(102)
  expect(outcome(state, { baseSequence: 19 })).toBe('OUT_OF_ORDER_SEQUENCE_NUMBER')
  // Simulate the replay of a compacted log.
  for (let i = 0; i < 7; i++) state.apply(batch({ baseSequence: 40 + i }), 200 + i, 0)
  expect(outcome(state, { baseSequence: 40 })).toBe(202)
  expect(outcome(state, { baseSequence: 26 })).toBe('OUT_OF_ORDER_SEQUENCE_NUMBER')
  state.apply(batch({ producerEpoch: 1, baseSequence: 0 }), 300, 0)
  expect(outcome(state, { producerEpoch: 1, baseSequence: 40 })).toBe('OUT_OF_ORDER_SEQUENCE_NUMBER')
})

test('a snapshot restores everything, and any corruption of it is noticed', async () => {
  const producer = fc.record({
    producerId: fc.nat(2 ** 40),
    epoch: fc.integer({ min: 0, max: 32_000 }),
    batches: fc.integer({ min: 0, max: 9 }),
    txnFirstOffset: fc.constantFrom(-1, 3)
  })
  await fc.assert(
    fc.property(fc.uniqueArray(producer, { selector: p => p.producerId, maxLength: 8 }), fc.nat(), (producers, at) => {
      const state = new ProducerState()
      state.restore(
        producers.map(({ producerId, epoch, batches, txnFirstOffset }, index) => {
          const entry = new ProducerEntry(producerId, epoch, 0)
          for (let i = 0; i < batches; i++) entry.addBatch(i * 2 + 1, 1000 + i, 1, 5000 + i)
          return Object.assign(entry, { txnFirstOffset: txnFirstOffset < 0 ? -1 : txnFirstOffset + index })
        })
      )
      const bytes = encodeSnapshot(state)
      const again = new ProducerState()
      expect(decodeSnapshot(bytes, again, { nowMs: 6000, fileMs: 5500 })).toBe(true)
      expect(encodeSnapshot(again).equals(bytes)).toBe(true)
      bytes[at % bytes.length] = (bytes[at % bytes.length] as number) ^ 0x40
      expect(decodeSnapshot(bytes, new ProducerState(), { nowMs: 6000, fileMs: 5500 })).toBe(false)
    })
  )
})

test('retries are recognised after a clean restart, a kill, and with every snapshot corrupt', () => {
  for (const how of ['clean', 'kill', 'damaged'] as const) {
    const disk = newDisk()
    const { log } = openLog(disk)
    const sent = Array.from({ length: 60 }, (_, i) => append(log, { producerId: 4, baseSequence: i, valueBytes: 60 }))
    expect(log.segmentCount).toBeGreaterThan(3)
    if (how === 'kill') disk.kill()
    else log.closeClean()
    if (how === 'damaged') {
      for (const { name } of disk.list(DIRECTORY)) {
        if (!name.endsWith('.snapshot')) continue
        const file = disk.open(`${DIRECTORY}/${name}`)
        file.write([Buffer.from('x')], 8)
        file.close()
      }
    }
    const again = openLog(disk, { cleanStart: how !== 'kill' }).log
    for (let i = 55; i < 60; i++) {
      const { baseOffset } = sent[i] as (typeof sent)[number]
      const retried = append(again, { producerId: 4, baseSequence: i, valueBytes: 60 })
      expect([how, retried]).toMatchObject([how, { kind: 'duplicate', baseOffset }])
    }
    expect(append(again, { producerId: 4, baseSequence: 60 })).toMatchObject({ kind: 'appended', baseOffset: 60 })
  }
})

test('a snapshot that is ahead of what a power loss left is dropped', () => {
  const disk = newDisk()
  const { log } = openLog(disk)
  append(log, { producerId: 4 })
  log.snapshotProducers()
  disk.crash()
  const again = openLog(disk).log
  expect([again.logEndOffset, again.producerCount]).toEqual([0, 0])
  expect(disk.list(DIRECTORY).some(entry => entry.name.endsWith('.snapshot'))).toBe(false)
})

test('a snapshot of truncated records does not reappear after a power loss', async () => {
  const disk = newDisk()
  let { log } = openLog(disk)
  append(log)
  append(log, { producerId: 4 })
  log.snapshotProducers()
  log.closeClean()
  log = openLog(disk, { cleanStart: true }).log
  log.truncateTo(1)
  append(log)
  log.requestSync()
  await settle()
  disk.crash()
  log = openLog(disk, { recoveryPoint: 2 }).log
  expect([log.logEndOffset, log.producerCount]).toEqual([2, 0])
})

test('at most two snapshots stay', () => {
  const disk = newDisk()
  const { log } = openLog(disk)
  for (let i = 0; i < 80; i++) append(log, { valueBytes: 60 })
  log.closeClean()
  expect(disk.list(DIRECTORY).filter(entry => entry.name.endsWith('.snapshot')).length).toBe(2)
})

test('idle producers expire, unlike active ones and those with open transactions', () => {
  const state = new ProducerState()
  state.apply(batch({ producerId: 1 }), 0, 0)
  state.apply(batch({ producerId: 2 }), 1, 500)
  state.apply(batch({ producerId: 3, isTransactional: true }), 2, 0)
  expect(state.expire(1000, 1000)).toBe(1)
  expect([...state.values()].map(entry => entry.producerId)).toEqual([2, 3])
})

test('a transaction is open from its first batch to its marker, across restarts', () => {
  const disk = newDisk()
  let { log } = openLog(disk, { config: { ...SMALL, segmentBytes: 100_000 } })
  append(log)
  append(log, { producerId: 4, isTransactional: true })
  append(log, { producerId: 5, isTransactional: true })
  expect(log.firstUndecidedOffset).toBe(1)
  disk.kill()
  log = openLog(disk).log
  expect(log.firstUndecidedOffset).toBe(1)
  const marker = makeMarker(4, 0, 12)
  log.append(marker.bytes, 0, marker.bytes.length, marker.summary, { leaderEpoch: 0, origin: 'coordinator' })
  expect(log.firstUndecidedOffset).toBe(2)
  disk.kill()
  log = openLog(disk).log
  expect(log.firstUndecidedOffset).toBe(2)
  expect([...log.activeProducers()].map(entry => entry.coordinatorEpoch)).toEqual([12, -1])
})

test('a reset log has no earlier producer state, also after a crash', () => {
  const disk = newDisk()
  const { log } = openLog(disk)
  append(log, { producerId: 1, isTransactional: true })
  log.snapshotProducers()
  append(log)
  log.restartAt(8)
  expect([log.firstUndecidedOffset, log.producerCount]).toEqual([-1, 0])
  disk.kill()
  const { log: again } = openLog(disk)
  expect([again.firstUndecidedOffset, again.producerCount, again.logEndOffset]).toEqual([-1, 0, 8])
})

test('a clean shutdown writes a snapshot only where startup would have to read much without it', () => {
  const stopped = (appends: number, snapshotAt = -1) => {
    const disk = newDisk()
    const { log } = openLog(disk, { config: { ...SMALL, segmentBytes: 1 << 20 } })
    for (let i = 0; i < appends; i++) {
      append(log, { producerId: 4, baseSequence: i, valueBytes: 1000 })
      if (i === snapshotAt) log.snapshotProducers()
    }
    const before = disk.counts.sync + disk.counts.syncDirectory
    log.closeClean()
    const syncs = disk.counts.sync + disk.counts.syncDirectory - before
    disk.crash()
    return { syncs, log: openLog(disk, { cleanStart: true, recoveryPoint: appends }).log }
  }
  // One fsync is that of the records.
  const few = stopped(10)
  const many = stopped(70)
  const none = stopped(0)
  const manyBefore = stopped(100, 80)
  expect([none.syncs, few.syncs, many.syncs, manyBefore.syncs]).toEqual([0, 1, 3, 1])
  expect([none, few, many, manyBefore].map(({ log }) => log.producerCount)).toEqual([0, 1, 1, 1])
})

test('a producer whose records are deleted is known after a clean shutdown', async () => {
  const disk = newDisk()
  const { log } = openLog(disk, { config: { ...SMALL, retentionMs: 0 } })
  append(log, { producerId: 4 })
  log.requestSync()
  await settle()
  expect(log.applyRetention(5000)).toBe(1)
  append(log, { producerId: 5 })
  log.closeClean()
  const again = openLog(disk, { cleanStart: true }).log
  expect([...again.activeProducers()].map(({ producerId }) => producerId)).toEqual([4, 5])
})

/** Producer 4 writes two-record batches from `baseSequence` on, in one transaction. */
function writeTransaction(log: Log, baseSequence: number, batches: number, end?: 'commit' | 'abort'): void {
  for (let i = 0; i < batches; i++)
    append(log, { producerId: 4, isTransactional: true, baseSequence: baseSequence + 2 * i, timestamps: [1, 1] })
  if (end === undefined) return
  const marker = makeMarker(4, 0, 1, end)
  log.append(marker.bytes, 0, marker.bytes.length, marker.summary, { leaderEpoch: 0, origin: 'coordinator' })
}

function resultOf(log: Log, baseSequence: number, records: number, producerEpoch = 0): string {
  const timestamps = Array.from({ length: records }, () => 1)
  try {
    return append(log, { producerId: 4, producerEpoch, isTransactional: true, baseSequence, timestamps }).kind
  } catch (error) {
    if (error instanceof AppendError) return error.errorName
    throw error
  }
}

test.each(['no restart', 'a restart with a snapshot', 'a restart without a snapshot'])(
  'after an abort and %s, a batch of any size that reuses sequence numbers is rejected',
  history => {
    const disk = newDisk()
    const config = { ...SMALL, segmentBytes: 100_000 }
    let { log } = openLog(disk, { config })
    writeTransaction(log, 0, 1, 'commit')
    writeTransaction(log, 2, 7, 'abort')
    if (history === 'a restart with a snapshot') log.snapshotProducers()
    expect(disk.list(DIRECTORY).some(({ name }) => name.endsWith('.snapshot'))).toBe(history.includes('with a'))
    if (history !== 'no restart') {
      disk.kill()
      log = openLog(disk, { config }).log
    }
    for (let baseSequence = 2; baseSequence < 16; baseSequence++)
      for (const records of [1, 2, 3, 20]) expect(resultOf(log, baseSequence, records)).toBe('UNKNOWN_PRODUCER_ID')
    expect(resultOf(log, 17, 1)).toBe('OUT_OF_ORDER_SEQUENCE_NUMBER')
    expect(resultOf(log, 0, 2, 1)).toBe('appended')
  }
)

test('a transactional batch is a duplicate only of a batch in the open transaction', () => {
  const { log } = openLog(newDisk())
  writeTransaction(log, 0, 6, 'abort')
  writeTransaction(log, 12, 1)
  const results = [0, 10, 12].map(baseSequence => resultOf(log, baseSequence, 2))
  expect(results).toEqual(['UNKNOWN_PRODUCER_ID', 'UNKNOWN_PRODUCER_ID', 'duplicate'])
  writeTransaction(log, 14, 6)
  expect(resultOf(log, 12, 2)).toBe('duplicate')
})
