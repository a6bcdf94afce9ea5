// A producer aborts a transaction without the response to its batch, and reuses that batch's sequence numbers.
import { coordinatorOf } from '@streambus/client'
import { addPartitionsToTxnApi, endTxnApi } from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { expect, test } from 'vitest'
import { initProducerId, produce } from '../../faults/safety/producers.ts'
import { errorName, type PartitionRef, retrying } from '../../faults/safety/session.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

const settings = { 'transaction.state.log.num.partitions': '1', 'auto.leader.rebalance.enable': 'false' }
const transactionalId = 'payments'

/** A producer of transaction version 1, and a partition whose leader is not its coordinator. */
async function setup(cluster: SimCluster) {
  const session = cluster.session()
  const id = await initProducerId(session, transactionalId)
  const coordinator = cluster.image.topicByName('__transaction_state')?.partitions[0]?.leader ?? -1
  const assignment = [[...cluster.ids.filter(each => each !== coordinator), coordinator]]
  const orders: PartitionRef = { topic: await cluster.admin.createTopic({ name: 'orders', assignment }), index: 0 }
  const connect = () => coordinatorOf(session.client, transactionalId, 'transaction')
  const begin = (): Promise<void> =>
    retrying(session, async () => {
      const request = {
        v3AndBelowTransactionalId: transactionalId,
        v3AndBelowProducerId: id.producerId,
        v3AndBelowProducerEpoch: id.producerEpoch,
        v3AndBelowTopics: [{ name: 'orders', partitions: [0] }]
      }
      const response = await (await connect()).send(addPartitionsToTxnApi, request, { version: 3 })
      if (response.resultsByTopicV3AndBelow[0]?.resultsByPartition[0]?.partitionErrorCode !== 0)
        throw new Error('retry')
    })
  const abort = (): Promise<void> =>
    retrying(session, async () => {
      const request = { transactionalId, ...id, committed: false }
      const { errorCode } = await (await connect()).send(endTxnApi, request, { version: 3 })
      if (errorCode !== 0) throw new Error(errorName(errorCode))
    })
  async function write(value: string, nodeId?: number): Promise<string> {
    const builder = new RecordBatchBuilder()
    builder.append({ key: null, value: Buffer.from(value), timestamp: 1 })
    const records = builder.build({ ...id, baseSequence: 0, isTransactional: true })
    const attempt = () => produce(session, orders, { records, transactionalId, isVersion1: true }, nodeId)
    const result = nodeId === undefined ? retrying(session, attempt) : attempt()
    return result.then(({ error }) => error).catch((error: Error) => error.message)
  }
  await begin()
  expect([await write('aborted'), await write('aborted')]).toEqual(['NONE', 'NONE'])
  return { begin, abort, write, leader: cluster.partition(orders)?.leader ?? -1 }
}

test('the next leader rejects the batch', () =>
  withSimCluster({ brokers: 3, settings }, async cluster => {
    const { begin, abort, write, leader } = await setup(cluster)
    await abort()
    await begin()
    await cluster.stop('kill', leader)
    expect(await write('next')).toBe('UNKNOWN_PRODUCER_ID')
  }))

test('a deposed leader that lacks the abort marker does not acknowledge the batch', () =>
  withSimCluster({ brokers: 3, settings }, async cluster => {
    const { begin, abort, write, leader } = await setup(cluster)
    cluster.pause(leader)
    cluster.isolate(leader)
    await abort()
    await begin()
    cluster.machine(leader).life?.resume()
    expect(await write('next', leader)).not.toBe('NONE')
    cluster.reconnect()
    expect(await write('next')).toBe('UNKNOWN_PRODUCER_ID')
  }))
