import { Errors } from '@streambus/protocol'
import {
  HEADER_BYTES,
  LENGTH_AT,
  PREFIX_BYTES,
  RECORD_COUNT_AT,
  RecordBatchBuilder,
  recomputeCrc,
  stampOffsetAndEpoch
} from '@streambus/protocol/records'
import { expect, test, vi } from 'vitest'
import { FollowerFetchState } from '../../../src/replica/replication/follower-fetch-state.ts'
import { batchAt, batchOf, EMPTY_RESPONSE, NO_EVENTS, newReplica, settle } from './replicas.ts'

function newFollower() {
  const { replica } = newReplica()
  const following = new FollowerFetchState(replica, { leader: 1, leaderEpoch: 1, events: NO_EVENTS, onDurable() {} })
  return { log: replica.log, following }
}

test('a new replica begins where the log of its leader starts, also inside a batch', () => {
  const { log, following } = newFollower()
  const isClosed = { ...EMPTY_RESPONSE, errorCode: Errors.OFFSET_OUT_OF_RANGE.code, logStartOffset: 3 }
  expect(following.accept(isClosed)).toBe('fetch')
  expect(following.request(1000).fetchOffset).toBe(3)
  const records = batchOf('a', 'b', 'c', 'd', 'e')
  stampOffsetAndEpoch(records, 0, 0, 1)
  following.accept({ ...EMPTY_RESPONSE, records, highWatermark: 5, logStartOffset: 3 })
  expect([log.logStartOffset, log.logEndOffset]).toEqual([3, 5])
})

test("a log that ends with a gap inside the leader's batch is truncated to the batch and takes it whole", () => {
  const { log, following } = newFollower()
  following.replica.appendAsFollower(Buffer.concat([batchAt(0, 'a'), batchAt(3, 'd')]), 1)
  following.replica.truncateTo(3)
  const response = { ...EMPTY_RESPONSE, records: batchAt(1, 'b', 'c', 'd', 'e') }
  expect([following.accept(response), log.logEndOffset]).toEqual(['fetch', 1])
  following.accept(response)
  expect(log.logEndOffset).toBe(5)
})

test('a batch that overlaps records of the log replaces none of them', () => {
  const { log, following } = newFollower()
  following.accept({ ...EMPTY_RESPONSE, records: batchAt(0, 'a', 'b') })
  expect([following.accept({ ...EMPTY_RESPONSE, records: batchAt(1, 'x', 'y') }), log.logEndOffset]).toEqual([
    'later',
    2
  ])
})

test('a leader that does not report its gaps truncates a compacted log only once it has committed as much', () => {
  const { replica } = newReplica(undefined, { isCompacted: true })
  const following = new FollowerFetchState(replica, { leader: 1, leaderEpoch: 2, events: NO_EVENTS, onDurable() {} })
  following.accept({ ...EMPTY_RESPONSE, records: batchAt(0, 'a', 'b'), highWatermark: 2 })
  const diverging = { ...EMPTY_RESPONSE, divergingEpoch: { epoch: 1, endOffset: 0 } }
  expect([following.accept(diverging), replica.log.logEndOffset]).toEqual(['later', 2])
  expect([following.accept({ ...diverging, highWatermark: 2 }), replica.log.logEndOffset]).toEqual(['fetch', 0])
})

test('a follower reports a new log start at once', () => {
  const { following } = newFollower()
  following.accept({ ...EMPTY_RESPONSE, records: batchAt(0, 'a', 'b'), highWatermark: 2 })
  const response = { ...EMPTY_RESPONSE, highWatermark: 2, logStartOffset: 1 }
  expect([following.accept(response), following.accept(response)]).toEqual(['fetch', 'wait'])
})

test.each([true, false])('a follower reports a log start that it reached first only from the ISR (%s)', isInIsr => {
  const { replica } = newReplica()
  vi.spyOn(replica, 'isInIsr', 'get').mockReturnValue(isInIsr)
  const backgroundLogStart = { run() {}, onMoved: vi.fn() }
  const options = { leader: 1, leaderEpoch: 1, events: NO_EVENTS, onDurable() {}, backgroundLogStart }
  const following = new FollowerFetchState(replica, options)
  following.request(1000)
  following.accept({ ...EMPTY_RESPONSE, records: batchAt(0, 'a', 'b'), highWatermark: 2 })
  replica.moveLogStart(1)
  following.accept({ ...EMPTY_RESPONSE, highWatermark: 2 })
  expect(backgroundLogStart.onMoved).not.toHaveBeenCalled()
  following.accept({ ...EMPTY_RESPONSE, highWatermark: 2, logStartOffset: 1 })
  expect(backgroundLogStart.onMoved).toHaveBeenCalledTimes(Number(isInIsr))
})

test('a batch below the log start is rejected', () => {
  const { log, following } = newFollower()
  following.accept({ ...EMPTY_RESPONSE, errorCode: Errors.OFFSET_OUT_OF_RANGE.code, logStartOffset: 3 })
  const records = batchOf('a', 'b')
  stampOffsetAndEpoch(records, 0, 0, 1)
  expect(following.accept({ ...EMPTY_RESPONSE, records, highWatermark: 5, logStartOffset: 3 })).toBe('later')
  expect([log.logStartOffset, log.logEndOffset]).toEqual([3, 3])
})

test("a new replica appends a batch whose last record is the leader's log start", () => {
  const { log, following } = newFollower()
  following.accept({ ...EMPTY_RESPONSE, errorCode: Errors.OFFSET_OUT_OF_RANGE.code, logStartOffset: 1 })
  following.accept({ ...EMPTY_RESPONSE, records: batchAt(0, 'a', 'b'), highWatermark: 2, logStartOffset: 1 })
  expect([log.logStartOffset, log.logEndOffset]).toEqual([1, 2])
})

test("a log that ends with a gap inside a producer's batch appends it even if compaction has emptied it", () => {
  const { log, following } = newFollower()
  following.replica.appendAsFollower(Buffer.concat([batchAt(0, 'a'), batchAt(2, 'c')]), 1)
  following.replica.truncateTo(2)
  const record = { value: Buffer.from('b'), timestamp: 1_000 }
  const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0 }
  const records = new RecordBatchBuilder().append(record).append(record).build(producer).subarray(0, HEADER_BYTES)
  records.writeInt32BE(HEADER_BYTES - PREFIX_BYTES, LENGTH_AT)
  records.writeInt32BE(0, RECORD_COUNT_AT)
  recomputeCrc(records, 0, HEADER_BYTES)
  stampOffsetAndEpoch(records, 0, 1, 1)
  expect([following.accept({ ...EMPTY_RESPONSE, records }), log.logEndOffset]).toEqual(['fetch', 1])
  expect([following.accept({ ...EMPTY_RESPONSE, records }), log.logEndOffset]).toEqual(['sync', 3])
})

test.each([false, true])('a follower reports its fsync unless it has ended meanwhile (%s)', async hasEnded => {
  const onDurable = vi.fn()
  const following = new FollowerFetchState(newReplica().replica, {
    leader: 1,
    leaderEpoch: 1,
    events: NO_EVENTS,
    onDurable
  })
  following.accept({ ...EMPTY_RESPONSE, records: batchAt(0, 'a') })
  if (hasEnded) following.end()
  await settle()
  expect(onDurable).toHaveBeenCalledTimes(hasEnded ? 0 : 1)
})
