import {
  type ApiSchema,
  addPartitionsToTxnApi,
  describeProducersApi,
  describeTransactionsApi,
  endTxnApi,
  errorByCode,
  type Input,
  initProducerIdApi,
  listTransactionsApi,
  type WriteTxnMarkersRequest,
  writeTxnMarkersApi
} from '@streambus/protocol'
import { expect, test } from 'vitest'
import { batchOf, openDataPlane } from '../data-plane.ts'

const nameOf = (code: number | undefined): string => errorByCode(code ?? -1)?.name ?? 'no answer'

async function setup() {
  const plane = await openDataPlane()
  await plane.createTopic('t', 2)
  const made = plane.transactions.topic.ensure()
  await plane.settle()
  await made
  async function ask<Req, Res>(api: ApiSchema<Req, Res>, version: number, body: Input<Req>): Promise<Res> {
    const reply = plane.inject(api, version, body)
    for (let turn = 0; turn < 20 && reply.outcome === 'pending'; turn++) await plane.settle()
    if (reply.body === null) throw new Error(`${api.name}: ${reply.outcome} ${reply.closeReason} ${String(plane.bugs)}`)
    return reply.body
  }
  const begin = async (transactionalId: string, partitions: number[] = []) => {
    const { producerId, producerEpoch } = await ask(initProducerIdApi, 4, {
      transactionalId,
      transactionTimeoutMs: 60_000
    })
    const producer = { producerId, producerEpoch }
    const of = { v3AndBelowTransactionalId: transactionalId, v3AndBelowProducerId: producerId }
    const v3AndBelowTopics = [{ name: 't', partitions }]
    if (partitions.length > 0)
      await ask(addPartitionsToTxnApi, 3, { ...of, v3AndBelowProducerEpoch: producerEpoch, v3AndBelowTopics })
    return producer
  }
  /** Writes a transactional record without the coordinator's knowledge, as another broker may have done. */
  const write = (producer: { producerId: number; producerEpoch: number }, baseSequence = 0) => {
    const leader = plane.leader('t')
    const { admission } = leader.replica.log.transactionOf(producer.producerId)
    const batch = batchOf(['a'], { ...producer, baseSequence, isTransactional: true })
    leader.commitLater(leader.appendFromClient(batch, 11, admission))
    return plane.settle()
  }
  const list = async (filter: Partial<Input<Parameters<typeof listTransactionsApi.request.encode>[1]>> = {}) => {
    const request = { stateFilters: [], producerIdFilters: [], ...filter }
    const response = await ask(listTransactionsApi, 2, request)
    const ids = response.transactionStates.map(each => `${each.transactionalId} ${each.transactionState}`).sort()
    return { error: nameOf(response.errorCode), unknown: response.unknownStateFilters, ids }
  }
  const mark = async (marker: Partial<WriteTxnMarkersRequest['markers'][number]> & { producerId: number }) => {
    const abort = { producerEpoch: 0, transactionResult: false, coordinatorEpoch: 0, transactionVersion: 0 }
    const topics = [{ name: 't', partitionIndexes: [0] }]
    const { markers } = await ask(writeTxnMarkersApi, 2, { markers: [{ ...abort, topics, ...marker }] })
    return markers.flatMap(each => each.topics.flatMap(topic => topic.partitions.map(part => nameOf(part.errorCode))))
  }
  return { plane, ask, begin, write, list, mark }
}

test('DescribeProducers shows the first offset of an open transaction', async () => {
  const { plane, ask, begin, write } = await setup()
  const producer = await begin('tx', [0])
  await write(producer)
  const describe = async () => {
    const topics = [{ name: 't', partitionIndexes: [0, 7] }]
    return (await ask(describeProducersApi, 0, { topics })).topics[0]?.partitions
  }
  const open = { producerId: producer.producerId, producerEpoch: 0, lastSequence: 0, coordinatorEpoch: -1 }
  expect(await describe()).toMatchObject([
    { errorCode: 0, activeProducers: [{ ...open, currentTxnStartOffset: 0 }] },
    { errorCode: 3, activeProducers: [] }
  ])
  await ask(endTxnApi, 3, { transactionalId: 'tx', ...producer, committed: true })
  await plane.settle()
  expect((await describe())?.[0]).toMatchObject({
    activeProducers: [{ ...open, coordinatorEpoch: 0, currentTxnStartOffset: -1 }]
  })
})

test('DescribeTransactions shows the state and partitions of a transactional id', async () => {
  const { plane, ask, begin } = await setup()
  const producer = await begin('tx', [1])
  const describe = async (...transactionalIds: string[]) =>
    (await ask(describeTransactionsApi, 0, { transactionalIds })).transactionStates
  const startedMs = plane.clock.wallMs()
  expect(await describe('tx', 'other', '')).toMatchObject([
    {
      errorCode: 0,
      transactionalId: 'tx',
      transactionState: 'Ongoing',
      transactionTimeoutMs: 60_000,
      transactionStartTimeMs: startedMs,
      ...producer,
      topics: [{ topic: 't', partitions: [1] }]
    },
    { errorCode: 105, transactionalId: 'other' },
    { errorCode: 42, transactionalId: '' }
  ])
  await ask(endTxnApi, 3, { transactionalId: 'tx', ...producer, committed: false })
  await plane.settle()
  expect(await describe('tx')).toMatchObject([{ transactionState: 'CompleteAbort', topics: [] }])
})

test('transactional ids are listed by state, producer, age and pattern', async () => {
  const { plane, begin, list } = await setup()
  await begin('a-1')
  const { producerId } = await begin('a-2', [0])
  plane.clock.advance(5_000)
  expect(await list()).toEqual({ error: 'NONE', unknown: [], ids: ['a-1 Empty', 'a-2 Ongoing'] })
  expect(await list({ stateFilters: ['Ongoing', 'ongoing'] })).toMatchObject({
    unknown: ['ongoing'],
    ids: ['a-2 Ongoing']
  })
  expect((await list({ stateFilters: ['strange'] })).ids).toEqual([])
  expect((await list({ producerIdFilters: [producerId] })).ids).toEqual(['a-2 Ongoing'])
  expect((await list({ stateFilters: ['Ongoing'], durationFilter: 4_999 })).ids).toEqual(['a-2 Ongoing'])
  expect((await list({ stateFilters: ['Ongoing'], durationFilter: 5_000 })).ids).toEqual([])
  expect((await list({ transactionalIdPattern: '.*2' })).ids).toEqual(['a-2 Ongoing'])
  expect((await list({ transactionalIdPattern: 'a' })).ids).toEqual([])
  expect(await list({ transactionalIdPattern: '(' })).toMatchObject({ error: 'INVALID_REGULAR_EXPRESSION', ids: [] })
})

test('WriteTxnMarkers ends a hanging transaction', async () => {
  const { plane, write, mark } = await setup()
  await write({ producerId: 77, producerEpoch: 3 })
  const { replica } = plane.leader('t')
  expect([replica.lastStableOffset, plane.transactions.counts().hanging]).toEqual([0, 1])
  expect(await mark({ producerId: 77, producerEpoch: 2 })).toEqual(['INVALID_PRODUCER_EPOCH'])
  expect(await mark({ producerId: 77, producerEpoch: -1 })).toEqual(['INVALID_REQUEST'])
  // Like a late marker: with KIP-890, a marker has a higher epoch than its records.
  expect(await mark({ producerId: 77, producerEpoch: 3, transactionVersion: 2 })).toEqual(['INVALID_PRODUCER_EPOCH'])
  const topics = [
    { name: 't', partitionIndexes: [0, 7] },
    { name: 'other', partitionIndexes: [0] }
  ]
  const unknown = 'UNKNOWN_TOPIC_OR_PARTITION'
  expect(await mark({ producerId: 77, producerEpoch: 3, coordinatorEpoch: 4, topics })).toEqual([
    'NONE',
    unknown,
    unknown
  ])
  expect([replica.lastStableOffset, plane.transactions.counts().hanging]).toEqual([2, 0])
  expect(await mark({ producerId: 77, producerEpoch: 3, coordinatorEpoch: 3 })).toEqual([
    'TRANSACTION_COORDINATOR_FENCED'
  ])
})

test('a marker with an invented coordinator epoch does not block later transactions', async () => {
  const { plane, ask, begin, write, mark } = await setup()
  const producer = await begin('tx', [0])
  const { replica } = plane.leader('t')
  const end = async (committed: boolean) => {
    const { errorCode } = await ask(endTxnApi, 3, { transactionalId: 'tx', ...producer, committed })
    await plane.settle()
    return [errorCode, replica.lastStableOffset, plane.transactions.counts().hanging]
  }
  await write(producer)
  expect(await mark({ ...producer, coordinatorEpoch: 1_000 })).toEqual(['NONE'])
  await write(producer, 1)
  expect(replica.lastStableOffset).toBe(2)
  expect(await end(true)).toEqual([0, 4, 0])
})

test('the markers of one producer share one entry in the response', async () => {
  const { ask } = await setup()
  const marker = { producerId: 7, producerEpoch: 0, transactionResult: true, coordinatorEpoch: 0 }
  const markers = [0, 1].map(index => ({ ...marker, topics: [{ name: 't', partitionIndexes: [index] }] }))
  const partitions = [0, 1].map(partitionIndex => ({ partitionIndex, errorCode: 0 }))
  expect((await ask(writeTxnMarkersApi, 2, { markers })).markers).toEqual([
    { producerId: 7, topics: [{ name: 't', partitions }] }
  ])
})
