// Looking up, cancelling and counting jobs on five brokers.
import { alterShareOffsets, JobControl } from '@streambus/client'
import { controlJobApi, produceApi } from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { expect, test } from 'vitest'
import { nameOf } from './machine.ts'
import { withSimCluster } from './scripted.ts'
import { SimCluster } from './sim-cluster.ts'
import { clientOf } from './workloads/queues/workers.ts'

const FIVE = { brokers: 5, settings: { 'offsets.topic.num.partitions': '1' } }
const FAILOVER_MS = 10_000

async function startQueue(cluster: SimCluster, assignment: number[][]) {
  const topic = await cluster.admin.createTopic({ name: 'jobs', assignment })
  const client = clientOf(cluster.session(), cluster.ids)
  const offsets = [0, 1].map(partition => ({ topic: 'jobs', partition, offset: 0 }))
  const reset = (): Promise<unknown> => alterShareOffsets(client, 'workers', offsets)
  await reset()
  await cluster.healed()
  for (const index of [0, 1]) await cluster.produce({ topic, index }, ['a', 'b', 'c'])
  return { topic, client, control: new JobControl({ cluster: client, topic: 'jobs', groupId: 'workers' }), reset }
}

test('a cancellation survives a failover and a power loss of all brokers, but not an offset reset', () =>
  withSimCluster(FIVE, async cluster => {
    const { control, reset } = await startQueue(cluster, [
      [4, 2, 3],
      [5, 1, 2]
    ])
    expect(await control.cancel('0:1')).toBe(true)
    await cluster.stop('power', 4)
    await cluster.sleep(FAILOVER_MS)
    expect(await control.counts()).toMatchObject({ ready: 5 })
    expect(await control.cancel('0:2')).toBe(true)
    await cluster.stop('power', 1, 2, 3, 5)
    cluster.start(...cluster.ids)
    await cluster.healed()
    const jobs = await Promise.all(['0:0', '0:1', '0:2'].map(id => control.find(id)))
    expect(jobs).toMatchObject([[{ state: 'ready' }], [], []])
    await reset()
    expect(await control.counts()).toMatchObject({ ready: 6 })
  }))

test('a former leader cannot undo a cancellation through a coordinator with stale metadata', () =>
  withSimCluster(FIVE, async cluster => {
    const controllerId = cluster.controllerId as number
    const [formerId, leaderId] = cluster.ids.filter(id => id !== controllerId).reverse() as [number, number]
    const replicas = [formerId, leaderId]
    const { topic, client, control } = await startQueue(cluster, [replicas, replicas])
    const stateTopic = cluster.image.topicByName('__consumer_offsets') ?? expect.unreachable()
    await cluster.admin.reassign({ topic: stateTopic, index: 0 }, [formerId])
    await cluster.healed()
    const [former, leader] = [await client.node(formerId), await client.node(leaderId)]
    const request = { groupId: 'workers', topic: 'jobs', partitions: [0], jobId: null, offset: 3 }
    const builder = new RecordBatchBuilder()
    builder.append({ value: Buffer.from('d'), timestamp: 1 })
    const topicData = [{ name: 'jobs', topicId: topic.id, partitionData: [{ index: 0, records: builder.build() }] }]

    // The former leader is also the coordinator. It prepares the handover, but misses the election and offset 3.
    const replication = cluster.machine(formerId).running!.peers.replication!
    const prepareHandover = replication.prepareHandover.bind(replication)
    replication.prepareHandover = (...args) => {
      replication.prepareHandover = prepareHandover
      cluster.network.cut(nameOf(controllerId), nameOf(formerId))
      return prepareHandover(...args)
    }
    await cluster.admin.reassign({ topic, index: 0 }, [leaderId])
    await cluster.until(() => (cluster.partition({ topic, index: 0 })?.leader === leaderId ? null : 'no election'))
    await cluster.sleep(50)
    await leader.send(produceApi, { transactionalId: null, acks: -1, timeoutMs: 1_000, topicData })
    const cancellation = leader.send(controlJobApi, { ...request, cancel: true })
    await cluster.sleep(50)
    expect(await former.send(controlJobApi, { ...request, cancel: false })).toMatchObject({ errorCode: 0 })
    cluster.reconnect()
    expect(await cancellation).toMatchObject({ cancelledCount: 1 })
    await cluster.healed()
    expect(await control.find('0:3')).toEqual([])
  }))

test('an offline partition fails every call that needs it', () =>
  withSimCluster(FIVE, async cluster => {
    const { control } = await startQueue(cluster, [[4], [5]])
    expect(await control.find('an-id')).toEqual([])
    await cluster.stop('power', 5)
    await cluster.sleep(FAILOVER_MS)
    const results = await Promise.allSettled([control.counts(), control.find('an-id'), control.cancel('1:0')])
    for (const result of results) expect(result).toMatchObject({ reason: { errorName: 'LEADER_NOT_AVAILABLE' } })
    expect(await control.cancel('0:0')).toBe(true)
  }))

test('below metadata.version 29, jobs can only be counted', () => {
  const cluster = new SimCluster(FIVE)
  for (const machine of cluster.machines.values()) machine.maxVersion = 3
  return cluster.run(async () => {
    const { control } = await startQueue(cluster, [[4], [5]])
    const reason = { code: 'UNSUPPORTED', message: expect.stringContaining('metadata.version=29') }
    const results = await Promise.allSettled([control.counts(), control.find('0:0'), control.cancel('0:0')])
    expect(results).toMatchObject([{ value: { ready: 6 } }, { reason }, { reason }])
  })
})
