// What the tests of promotions and of read-only topics share.
import { coordinatorOf } from '@streambus/client'
import { endTxnApi, type Input, type PromoteMirrorRequest, produceApi, promoteMirrorApi } from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { initProducerId, produce } from '../../../faults/safety/producers.ts'
import { errorName, type PartitionRef, retrying } from '../../../faults/safety/session.ts'
import type { SimCluster } from '../sim-cluster.ts'
import type { SimMirror } from './sim-mirror.ts'

/** Mirrors the topics `orders`, which has the records a and b, and `other`. Returns the two partitions of `orders`. */
export async function mirrorOrders(sim: SimMirror, definition: Parameters<SimMirror['createMirror']>[0] = {}) {
  const assignment = [sim.source.ids]
  const from = { topic: await sim.source.admin.createTopic({ name: 'orders', assignment }), index: 0 }
  await sim.source.admin.createTopic({ name: 'other', assignment })
  await sim.source.produce(from, ['a', 'b'])
  await sim.createMirror({ replicationFactor: 3, ...definition })
  await sim.caughtUp('other')
  return { from, to: { topic: await sim.caughtUp('orders'), index: 0 } }
}

export async function promote({ target }: SimMirror, request: Partial<Input<PromoteMirrorRequest>> = {}, id?: number) {
  const { errorCode, blockers, topics } = await target.send(
    promoteMirrorApi,
    { name: 'main', topics: null, ...request },
    id
  )
  return { error: errorName(errorCode), blockers: blockers.map(({ kind }) => kind), topics }
}

export function batchOf(
  cluster: SimCluster,
  value: string,
  options?: Parameters<RecordBatchBuilder['build']>[0]
): Buffer {
  const timestamp = cluster.newProcess().wallMs()
  return new RecordBatchBuilder().append({ key: null, value: Buffer.from(value), timestamp }).build(options)
}

export function leaderOf(cluster: SimCluster, partition: PartitionRef): number {
  return cluster.partition(partition)?.leader ?? -1
}

/** Sends one Produce request, and returns the name of its error. */
export async function produceOnce(cluster: SimCluster, to: PartitionRef, records: Buffer, acks = -1): Promise<string> {
  const topicData = [{ name: to.topic.name, topicId: to.topic.id, partitionData: [{ index: to.index, records }] }]
  const request = { transactionalId: null, acks, timeoutMs: 5_000, topicData }
  const { responses } = await cluster.send(produceApi, request, leaderOf(cluster, to))
  return errorName(responses[0]?.partitionResponses[0]?.errorCode)
}

/** Writes `value` in a transaction, and returns the function that commits it. */
export async function beginTransaction(cluster: SimCluster, to: PartitionRef, value: string) {
  const session = { ...cluster.session(), transactionTimeoutMs: 600_000 }
  const id = await initProducerId(session, value)
  const records = batchOf(cluster, value, { ...id, baseSequence: 0, isTransactional: true })
  await retrying(session, () => produce(session, to, { records, transactionalId: value }))
  return async (): Promise<void> => {
    const coordinator = await coordinatorOf(session.client, value, 'transaction')
    await coordinator.send(endTxnApi, { transactionalId: value, ...id, committed: true })
    await cluster.sleep(200)
  }
}

/** The committed records, as `offset:value`. */
export async function contents(cluster: SimCluster, partition: PartitionRef): Promise<string> {
  return (await cluster.read(partition)).records.map(({ offset, value }) => `${offset}:${value}`).join(' ')
}
