import { buildEndMarker, RecordBatchBuilder, stampOffsetAndEpoch } from '@streambus/protocol/records'
import { expect, test } from 'vitest'
import { batchOf, ManualClock, newReplica, reopenReplica } from './replicas.ts'

const PRODUCER = { producerId: 7, producerEpoch: 0 }

/** A transaction of one record at offset 0, and its end at offset 1, as a leader sends them. */
function transaction(): Buffer {
  const record = { key: null, value: Buffer.from('a'), headers: [], timestamp: 1_000 }
  const data = new RecordBatchBuilder().append(record).build({ ...PRODUCER, baseSequence: 0, isTransactional: true })
  const marker = buildEndMarker({ ...PRODUCER, isCommit: true, coordinatorEpoch: 1, timestamp: 1_000 })
  stampOffsetAndEpoch(data, 0, 0, 1)
  stampOffsetAndEpoch(marker, 0, 1, 1)
  return Buffer.concat([data, marker])
}

test('the outcome of a transaction is visible once its marker is committed, also after a leader change', () => {
  const { disk, replica } = newReplica()
  replica.appendAsFollower(transaction(), 1)
  replica.updateHighWatermark(1)
  expect([replica.highWatermark, replica.lastStableOffset]).toEqual([1, 0])
  replica.log.closeClean()
  const again = reopenReplica(disk, new ManualClock(), 1)
  expect([again.highWatermark, again.lastStableOffset]).toEqual([1, 0])
  again.updateHighWatermark(2)
  expect([again.highWatermark, again.lastStableOffset]).toEqual([2, 2])
})

test('a transaction whose marker is truncated is open again', () => {
  const { replica } = newReplica()
  replica.appendAsFollower(transaction(), 1)
  replica.updateHighWatermark(1)
  replica.truncateTo(1)
  expect([replica.log.firstUndecidedOffset, replica.lastStableOffset]).toEqual([0, 0])
})

test.each([
  { when: 'it begins above the checkpointed high watermark', checkpointed: 0, endOffset: 3 },
  { when: 'the records after its marker are truncated', checkpointed: 1, endOffset: 2 }
])('after a restart, a transaction stays undecided until its marker is committed, also if $when', each => {
  const { disk, replica } = newReplica()
  const tail = batchOf('b')
  stampOffsetAndEpoch(tail, 0, 2, 1)
  replica.appendAsFollower(Buffer.concat([transaction(), tail]), 1)
  replica.log.closeClean()
  const again = reopenReplica(disk, new ManualClock(), each.checkpointed)
  again.truncateTo(each.endOffset)
  again.updateHighWatermark(1)
  expect(again.lastStableOffset).toBe(0)
  again.updateHighWatermark(each.endOffset)
  expect(again.lastStableOffset).toBe(each.endOffset)
})
