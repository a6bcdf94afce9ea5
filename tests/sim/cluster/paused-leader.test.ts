// A leader that resumes from a pause may have been deposed, and must not report its outdated offsets.
import { Errors, listOffsetsApi } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

/** Broker `id` leads a partition with one record. `latest` uses a connection that is already open. */
async function prepare(cluster: SimCluster, id: number) {
  const assignment = [[id, ...cluster.ids.filter(other => other !== id)]]
  const partition = { topic: await cluster.admin.createTopic({ name: 'orders', assignment }), index: 0 }
  await cluster.produce(partition, ['a'])
  const connection = await cluster.session().client.node(id)
  const request = { replicaId: -1, topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, timestamp: -1 }] }] }
  const latest = async () =>
    (await connection.send(listOffsetsApi, request, { timeoutMs: 60_000 })).topics[0]?.partitions[0]
  return { partition, latest }
}

test.each([1, 2, 3])('broker %i rejects a ListOffsets request that arrived after it was deposed', id =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const { partition, latest } = await prepare(cluster, id)
    cluster.pause(id)
    await cluster.sleep(5_000)
    await cluster.produce(partition, ['b'])
    const response = latest()
    await cluster.sleep(100)
    cluster.start(id)
    expect(await response).toMatchObject({ errorCode: Errors.NOT_LEADER_OR_FOLLOWER.code })
  })
)

test('without a quorum, a leader still responds, and only its first request after a pause waits', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const { latest } = await prepare(cluster, 1)
    await cluster.stop('kill', 2, 3)
    cluster.pause(1)
    await cluster.sleep(5_000)
    cluster.start(1)
    expect(await latest()).toMatchObject({ errorCode: 0, offset: 1 })
    const startMs = cluster.nowMs
    expect(await latest()).toMatchObject({ errorCode: 0, offset: 1 })
    expect(cluster.nowMs - startMs).toBeLessThan(100)
  }))
