import { findHanging } from '@streambus/admin'
import { coordinatorOf } from '@streambus/client'
import {
  addJobsApi,
  addPartitionsToTxnApi,
  createPartitionsApi,
  deleteRecordsApi,
  describeTransactionsApi,
  endTxnApi,
  writeTxnMarkersApi
} from '@streambus/protocol'
import { expect, test } from 'vitest'
import { initProducerId } from '../../../faults/safety/producers.ts'
import { errorName } from '../../../faults/safety/session.ts'
import {
  batchOf,
  beginTransaction,
  contents,
  leaderOf,
  mirrorOrders,
  produceOnce,
  promote
} from './promotion-script.ts'
import { withSimMirror } from './scripted.ts'

const OPTIONS = { source: { brokers: 1 } }

test('a mirrored topic rejects every write until it is promoted', () =>
  withSimMirror(OPTIONS, async sim => {
    const { target } = sim
    const { to } = await mirrorOrders(sim)
    const [name, timeoutMs, leader] = ['orders', 5_000, leaderOf(target, to)]
    const id = await initProducerId(target.session(), null)
    const write = async () => {
      const records = batchOf(target, 'job', { ...id, baseSequence: 0 })
      const jobs = await target.send(addJobsApi, { topic: name, partition: 0, timeoutMs, records }, leader)
      const marker = { producerId: 77, producerEpoch: 0, transactionResult: false, coordinatorEpoch: 0 }
      const markers = await target.send(
        writeTxnMarkersApi,
        { markers: [{ ...marker, topics: [{ name, partitionIndexes: [0] }] }] },
        leader
      )
      const deletion = await target.send(
        deleteRecordsApi,
        { timeoutMs, topics: [{ name, partitions: [{ partitionIndex: 0, offset: 1 }] }] },
        leader
      )
      const growth = await target.send(createPartitionsApi, {
        timeoutMs,
        validateOnly: false,
        topics: [{ name, count: 2, assignments: null }]
      })
      const results = [
        jobs,
        markers.markers[0]?.topics[0]?.partitions[0],
        deletion.topics[0]?.partitions[0],
        growth.results[0]
      ]
      return [
        await produceOnce(target, to, batchOf(target, 'x'), 1),
        ...results.map(each => errorName(each?.errorCode))
      ]
    }
    // The console, schedules and dead letters write through this interface.
    const append = () =>
      target.machine(1).running?.data.writer.append({ topic: name, partition: 0, batch: batchOf(target, 'y') })
    expect(await write()).toEqual([...Array(2).fill('NOT_ENOUGH_REPLICAS'), ...Array(3).fill('POLICY_VIOLATION')])
    await expect(append()).rejects.toThrow('read-only copy until it is promoted')
    expect((await promote(sim)).topics[0]).toMatchObject({ name, endOffsets: [2] })
    await target.healed()
    expect(await append()).toBe(2)
    expect(await write()).toEqual(Array(5).fill('NONE'))
  }))

test('a local transaction that has added a mirrored partition ends without a marker there', () =>
  withSimMirror(OPTIONS, async sim => {
    const { from, to } = await mirrorOrders(sim)
    const session = sim.target.session()
    const id = await initProducerId(session, 't')
    const coordinator = await coordinatorOf(session.client, 't', 'transaction')
    const request = {
      v3AndBelowTransactionalId: 't',
      v3AndBelowProducerId: id.producerId,
      v3AndBelowProducerEpoch: id.producerEpoch,
      v3AndBelowTopics: [{ name: 'orders', partitions: [0] }]
    }
    await coordinator.send(addPartitionsToTxnApi, request, { version: 3 })
    await coordinator.send(endTxnApi, { transactionalId: 't', ...id, committed: false }, { version: 3 })
    await sim.target.sleep(1_000)
    const { transactionStates } = await coordinator.send(describeTransactionsApi, { transactionalIds: ['t'] })
    expect(transactionStates[0]?.transactionState).toBe('CompleteAbort')
    await sim.source.produce(from, ['c'])
    await sim.caughtUp('orders')
    expect(await contents(sim.target, to)).toBe('0:a 1:b 2:c')
  }))

test("the source's open transaction is not hanging", () =>
  withSimMirror(OPTIONS, async sim => {
    const { target } = sim
    const { from, to } = await mirrorOrders(sim)
    await beginTransaction(sim.source, from, 'open')
    await sim.caughtUp('orders')
    const hanging = () => target.machine(leaderOf(target, to)).running?.coordinators.transactions.hanging()
    // The first call only starts the search.
    hanging()
    await target.sleep(1_000)
    expect(hanging()).toEqual([])
    expect((await findHanging(target.session().client, new Map([['orders', [0]]]))).hanging).toEqual([])
  }))

test('a name that a mirror selects is not auto-created until the mirror is promoted', () =>
  withSimMirror({ ...OPTIONS, target: { settings: { 'auto.create.topics.enable': 'true' } } }, async sim => {
    await mirrorOrders(sim, { topics: 'o.*', excludedTopics: 'own' })
    const create = async (): Promise<string[]> => {
      const names = ['offers', 'own', 'local']
      await sim.target.session().client.metadata(names, { createMissing: true })
      return names.filter(name => sim.target.image.topicByName(name) !== undefined)
    }
    expect(await create()).toEqual(['own', 'local'])
    await promote(sim)
    expect(await create()).toEqual(['offers', 'own', 'local'])
  }))

test('a pipelined batch does not overtake a batch that was rejected before the promotion', () =>
  withSimMirror(OPTIONS, async sim => {
    const { target } = sim
    const { to } = await mirrorOrders(sim)
    const id = await initProducerId(target.session(), null)
    const send = (baseSequence: number) =>
      produceOnce(target, to, batchOf(target, `s${baseSequence}`, { ...id, baseSequence }))
    expect(await send(0)).toBe('NOT_ENOUGH_REPLICAS')
    await promote(sim)
    await target.healed()
    expect([await send(1), await send(0), await send(1)]).toEqual(['NOT_ENOUGH_REPLICAS', 'NONE', 'NONE'])
    expect(await contents(target, to)).toBe('0:a 1:b 2:s0 3:s1')
  }))
