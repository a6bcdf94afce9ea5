// A leader whose log is missing, in a cluster whose metadata.version does not compare logs.
import { createRequire } from 'node:module'
import { expect, test } from 'vitest'
import { createPartition, startServing } from './partition-script.ts'
import type * as simulation from './sim-cluster.ts'

// Loaded as in scripted.ts. Its `withSimCluster` cannot set the brokers' version before their first start.
const { SimCluster } = createRequire(import.meta.url)('./sim-cluster.ts') as typeof simulation

test('the only complete replica is not elected again and again while it is unreadable', () => {
  const cluster = new SimCluster({ brokers: 3 })
  for (const machine of cluster.machines.values()) machine.maxVersion = 0
  return cluster.run(async () => {
    const orders = await createPartition(cluster, 'orders', [2, 3])
    await cluster.produce(orders, ['a'])
    for (const id of [3, 2]) await cluster.stop('graceful', id)
    cluster.damage(2, { kind: 'delete', path: '/data/orders-0' })
    await startServing(cluster, 2, 3)
    const { leaderEpoch } = cluster.partition(orders) ?? {}
    await cluster.sleep(5_000)
    expect(cluster.partition(orders)?.leaderEpoch).toBe(leaderEpoch)
  })
})
