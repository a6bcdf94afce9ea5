// A cluster continues the drain and the round of balancing that format 9 has stored; see write-balancing.ts.

import { expect, test } from 'vitest'
import type { TopicImage } from '../sim/broker-parts.ts'
import { valuesOf } from '../sim/cluster/partition-script.ts'
import { SimCluster } from '../sim/cluster/sim-cluster.ts'
import { restoreDisks } from './sim-disks.ts'

test('the balancer continues from the state that format 9 has stored', { timeout: 120_000 }, () => {
  const cluster = new SimCluster({ brokers: 3, seed: 2 })
  restoreDisks('balancing-9.json.gz', cluster)
  const states = new Set<unknown>()
  cluster.loop.afterEach(() => cluster.metadataIndex >= 0 && states.add(cluster.image.balance))
  return cluster.run(async () => {
    await cluster.until(() => (cluster.image.balance.isPending ? 'the round is pending' : null))
    const topic = cluster.image.topicByName('t') as TopicImage
    const moves = [{ topicId: topic.id, index: 0, replicas: [2] }]
    expect([...states]).toContainEqual(
      expect.objectContaining({ isPending: true, leavingIds: [1], moves, throttleFactor: 2 })
    )
    expect(topic.partitions.map(({ replicas }) => replicas)).toEqual([[2], [3]])
    for (const { index, leader } of topic.partitions)
      expect(await valuesOf(cluster, { topic, index }, leader)).toEqual(['a'])
  })
})
