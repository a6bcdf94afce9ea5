// When a graceful shutdown proves that a replica is complete, so that it may lead while the others are down.
import { LogDirectory } from '@streambus/storage-log'
import { expect, test } from 'vitest'
import type { PartitionRef } from '../../faults/safety/session.ts'
import { createPartition, replicaOn, shortenLog, startServing, valuesOf } from './partition-script.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

/** Many times what an election takes. */
const ELECTION_MS = 3_000

/** Both replicas stay eligible when they stop. */
async function createOrders(cluster: SimCluster): Promise<PartitionRef> {
  const orders = await createPartition(cluster, 'orders', [2, 3], { 'min.insync.replicas': '2' })
  await cluster.produce(orders, ['a'])
  return orders
}

async function stopReplicas(cluster: SimCluster): Promise<void> {
  await cluster.healed()
  for (const id of [3, 2]) await cluster.stop('graceful', id)
}

async function leaderAfterStart(cluster: SimCluster, orders: PartitionRef, id: number): Promise<number | undefined> {
  await startServing(cluster, id)
  await cluster.sleep(ELECTION_MS)
  return cluster.partition(orders)?.leader
}

test('after a graceful shutdown of all brokers one replica leads alone, also after its second restart', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await createOrders(cluster)
    await cluster.stop('graceful', 1, 2, 3)
    cluster.start(1)
    expect(await leaderAfterStart(cluster, orders, 2)).toBe(2)
    await cluster.stop('graceful', 2)
    expect(await leaderAfterStart(cluster, orders, 2)).toBe(2)
    expect(await valuesOf(cluster, orders)).toEqual(['a'])
  }))

test('a disk copy from an earlier graceful shutdown is not elected alone', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await createOrders(cluster)
    await cluster.stop('graceful', 2)
    const copy = cluster.machine(2).copyDisk()
    cluster.start(2)
    await cluster.produce(orders, ['b'])
    await stopReplicas(cluster)
    cluster.machine(2).restoreDisk(copy)
    expect(await leaderAfterStart(cluster, orders, 2)).toBe(-1)
    cluster.start(3)
    await cluster.healed()
    expect(await valuesOf(cluster, orders, 2)).toEqual(['a', 'b'])
  }))

test('a second graceful restart does not verify a log that was shortened while the broker was down', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await createOrders(cluster)
    const sizeBytes = replicaOn(cluster, orders, 2)?.log.sizeBytes ?? 0
    await cluster.produce(orders, ['b'])
    await stopReplicas(cluster)
    shortenLog(cluster, orders, 2, sizeBytes)
    expect(await leaderAfterStart(cluster, orders, 2)).toBe(-1)
    await cluster.stop('graceful', 2)
    expect(await leaderAfterStart(cluster, orders, 2)).toBe(-1)
    cluster.start(3)
    await cluster.healed()
    expect(await valuesOf(cluster, orders, 2)).toEqual(['a', 'b'])
  }))

test('the marker of an earlier release counts at the first start after the upgrade', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await createOrders(cluster)
    await stopReplicas(cluster)
    const registration = { nodeId: 2, host: 'n2', port: 9_000, rack: null, maxVersion: cluster.image.protocolVersion }
    cluster.start(3)
    await cluster
      .machine(1)
      .running?.cluster.register({ ...registration, isClean: true, clusterId: cluster.image.clusterId })
    writeOldMarker(cluster, 2)
    let isUnverified = false
    cluster.loop.afterEach(() => void (isUnverified ||= cluster.partition(orders)?.unverified !== undefined))
    await startServing(cluster, 2)
    expect(isUnverified).toBe(false)
  }))

test('a disk copy from before the upgrade is not elected alone, although its marker names no registration', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await createOrders(cluster)
    await cluster.stop('graceful', 2)
    writeOldMarker(cluster, 2)
    const copy = cluster.machine(2).copyDisk()
    cluster.start(2)
    await cluster.produce(orders, ['b'])
    await stopReplicas(cluster)
    cluster.machine(2).restoreDisk(copy)
    await leaderAfterStart(cluster, orders, 2)
    await leaderAfterStart(cluster, orders, 3)
    expect(await valuesOf(cluster, orders)).toEqual(['a', 'b'])
  }))

/** Earlier releases stored the Raft term in the clean shutdown marker. */
function writeOldMarker(cluster: SimCluster, id: number): void {
  const directory = LogDirectory.open(cluster.machine(id).disk, '/data')
  directory.markClean(1)
  directory.release()
}
