import { Errors, errorByCode, produceApi } from '@streambus/protocol'
import { expect, test } from 'vitest'
import {
  mayOvertakeFirstBatch,
  type PartitionBatch,
  REJECTED_BATCHES_MAX,
  RejectedBatches
} from '../../src/handlers/rejected-batches.ts'
import { batchOf, openDataPlane } from '../data-plane.ts'

const NOT_LEADER = 'NOT_LEADER_OR_FOLLOWER'
const UNKNOWN_TOPIC = 'UNKNOWN_TOPIC_OR_PARTITION'

async function setup() {
  const plane = await openDataPlane({ autoCreate: false, settings: { maxMessageBytes: 1_000 } })
  plane.who.keepsSession = true
  async function produce(baseSequence: number, { producerId = 7, producerEpoch = 0, value = 'v' } = {}) {
    const records = batchOf([value], { producerId, producerEpoch, baseSequence })
    const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }]
    const reply = plane.inject(produceApi, 9, { transactionalId: null, acks: -1, timeoutMs: 1_000, topicData })
    await plane.settle()
    return errorByCode(reply.body?.responses[0]?.partitionResponses[0]?.errorCode ?? -1).name
  }
  return { plane, produce }
}

test("the successors of a new producer's rejected batch get its error until it is retried", async () => {
  const { plane, produce } = await setup()
  expect(await produce(0)).toBe(UNKNOWN_TOPIC)
  await plane.createTopic('t')
  expect([await produce(1), await produce(2)]).toEqual([UNKNOWN_TOPIC, UNKNOWN_TOPIC])
  expect(await produce(0, { producerId: 8 })).toBe('NONE')
  expect([await produce(0), await produce(1), await produce(2)]).toEqual(['NONE', 'NONE', 'NONE'])
})

test('a batch does not overtake the parts of a batch that was too large', async () => {
  const { plane, produce } = await setup()
  await plane.createTopic('t')
  expect(await produce(0, { value: 'v'.repeat(2_000) })).toBe('MESSAGE_TOO_LARGE')
  expect([await produce(1), await produce(2)]).toEqual(Array(2).fill('NOT_ENOUGH_REPLICAS'))
  expect([await produce(0), await produce(1)]).toEqual(['NONE', 'NONE'])
})

test('a new producer that gives up a batch that was too large can continue with the next sequence number', async () => {
  const { plane, produce } = await setup()
  await plane.createTopic('t')
  expect(await produce(0, { value: 'v'.repeat(2_000) })).toBe('MESSAGE_TOO_LARGE')
  expect(await produce(1)).toBe('NOT_ENOUGH_REPLICAS')
  expect([await produce(1), await produce(2)]).toEqual(['NONE', 'NONE'])
})

function batch(baseSequence: number, fields: Partial<PartitionBatch> = {}): PartitionBatch {
  const producer = { producerId: 7, producerEpoch: 0, isTransactional: false }
  return { topic: 't', index: 0, ...producer, baseSequence, lastOffsetDelta: 1, ...fields }
}

/** The error of `next` after the rejection of `first`, at a log with that producer state. */
function errorAfter(first: PartitionBatch, next: PartitionBatch, state: object = {}): string {
  const rejected = new RejectedBatches()
  rejected.add(first, Errors[NOT_LEADER].code)
  return check(rejected, next, state)
}

function check(rejected: RejectedBatches, next: PartitionBatch, state: object = {}): string {
  const unknown = { firstOffset: -1, admission: -1, producerEpoch: -1, nextSequence: 0, coordinatorEpoch: -1 }
  return errorByCode(rejected.check(next, { transactionOf: () => ({ ...unknown, ...state }) })?.errorCode ?? 0).name
}

test('only later batches of the same partition, producer and epoch are rejected', () => {
  const others = [batch(4), batch(0), batch(6, { index: 1 }), batch(6, { topic: 'u' }), batch(6, { producerEpoch: 1 })]
  for (const other of others) expect(errorAfter(batch(4), other)).toBe('NONE')
  for (const successor of [batch(6), batch(10)]) expect(errorAfter(batch(4), successor)).toBe(NOT_LEADER)
  expect(errorAfter(batch(2 ** 31 - 1), batch(1))).toBe(NOT_LEADER)
})

test('a successor is accepted if the log has its predecessor, unless it is transactional', () => {
  const state = { producerEpoch: 0, nextSequence: 6 }
  const isTransactional = { isTransactional: true }
  expect(errorAfter(batch(4), batch(6), state)).toBe('NONE')
  expect(errorAfter(batch(4), batch(8), state)).toBe(NOT_LEADER)
  expect(errorAfter(batch(4), batch(6, isTransactional), { ...state, firstOffset: 0 })).toBe(NOT_LEADER)
  expect(errorAfter(batch(4), batch(6, isTransactional), state)).toBe(NOT_LEADER)
})

test('after a failed verification, only a transactional successor is rejected, and only once', () => {
  const errors = [false, true].map(isTransactional => {
    const rejected = new RejectedBatches()
    rejected.add(batch(0, { isTransactional }), Errors.INVALID_TXN_STATE.code)
    return [1, 2].map(() => check(rejected, batch(2, { isTransactional })))
  })
  expect(errors).toEqual([
    ['NONE', 'NONE'],
    ['NOT_ENOUGH_REPLICAS', 'NONE']
  ])
})

test('the log responds to the successor of an invalid transactional batch, so that librdkafka bumps its epoch', () => {
  const rejected = new RejectedBatches()
  rejected.add(batch(0, { isTransactional: true }), Errors.INVALID_RECORD.code)
  expect(check(rejected, batch(2, { isTransactional: true }))).toBe('NONE')
})

test('after a batch that was too large, a known or transactional producer is out of order', () => {
  function errorOf(next: PartitionBatch, state: object = {}): string {
    const rejected = new RejectedBatches()
    rejected.add(batch(4), Errors.MESSAGE_TOO_LARGE.code)
    return check(rejected, next, state)
  }
  expect(errorOf(batch(6), { producerEpoch: 0, nextSequence: 4 })).toBe('OUT_OF_ORDER_SEQUENCE_NUMBER')
  expect(errorOf(batch(6, { isTransactional: true }))).toBe('OUT_OF_ORDER_SEQUENCE_NUMBER')
})

test('an outdated rejection costs one retry', () => {
  const rejected = new RejectedBatches()
  rejected.add(batch(4), Errors[NOT_LEADER].code)
  expect([check(rejected, batch(100)), check(rejected, batch(100))]).toEqual([NOT_LEADER, 'NONE'])
})

test("for a leader's first minute, an unknown producer's later batch is accepted only as a retry", async () => {
  const { plane, produce } = await setup()
  await plane.createTopic('t')
  await produce(0, { producerId: 8 })
  const { replica } = plane.leader('t')
  const isSuspect = (next: PartitionBatch) => mayOvertakeFirstBatch(next, plane.leader('t'))
  const batches = [batch(2), batch(0), batch(2, { producerId: 8 })]
  expect(batches.map(isSuspect)).toEqual([true, false, false])
  const rejected = new RejectedBatches()
  const attempts = [2, 4, 2].map(sequence => rejected.check(batch(sequence), replica.log, true)?.errorCode)
  expect(attempts).toEqual([Errors.NOT_ENOUGH_REPLICAS.code, Errors.NOT_ENOUGH_REPLICAS.code, undefined])
  plane.clock.advance(60_000)
  expect(isSuspect(batch(2))).toBe(false)
})

test('a connection remembers a limited number of rejections', () => {
  const rejected = new RejectedBatches()
  for (let index = 0; index <= REJECTED_BATCHES_MAX; index++) rejected.add(batch(0, { index }), Errors[NOT_LEADER].code)
  expect([0, 1].map(index => check(rejected, batch(2, { index })))).toEqual(['NONE', NOT_LEADER])
})
