import { expect, test } from 'vitest'
import { elect } from '../../src/controller/election.ts'
import { RecentlyUnfencedBrokers } from '../../src/controller/recently-unfenced.ts'
import { openController } from './harness.ts'

test('elections avoid a recently unfenced broker while clients are in reconnect backoff', async () => {
  const { cluster, store, clock } = await openController({ brokerIds: [1, 2, 3] })
  const { clientBackoffMs } = new RecentlyUnfencedBrokers(store, clock)
  const change = (nodeId: number, isFenced: boolean) =>
    cluster.changeBrokerState({ nodeId, isFenced, isStopping: false })
  await change(3, true)
  clock.advance(12_000)
  expect([1, 2, 3].map(clientBackoffMs)).toEqual([0, 0, 12_000])
  await change(3, false)
  clock.advance(5_000)
  // The broker restarts so quickly that it is never fenced.
  await cluster.register({ nodeId: 2, host: 'h', port: 1, rack: null, isClean: true, clusterId: 'cluster' })
  await change(2, false)
  expect([1, 2, 3].map(clientBackoffMs)).toEqual([0, 12_000, 7_000])

  const partition = { index: 0, leader: 1, leaderEpoch: 0, partitionEpoch: 0, replicas: [1, 2, 3], isr: [1, 2, 3] }
  const context = { minInSync: 1, clientBackoffMs, isAvailable: (nodeId: number) => nodeId !== 1 }
  expect(elect(partition, context).leader).toBe(3)
  clock.advance(12_000)
  expect(elect(partition, context).leader).toBe(2)
  expect(elect({ ...partition, isr: [1, 3] }, context).leader).toBe(3)
})
