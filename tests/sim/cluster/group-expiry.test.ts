// A group exists for as long as it has offsets, including those of an open transaction.
import { commitOffsets, TransactionalProducer } from '@streambus/client'
import { expect, test } from 'vitest'
import { createPartition, startServing } from './partition-script.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

const settings = { 'offsets.retention.minutes': '1', 'offsets.retention.check.interval.ms': '1000' }

function withExpiringOffset(script: (cluster: SimCluster, commit: () => Promise<unknown>) => Promise<void>) {
  return withSimCluster({ brokers: 1, settings }, async cluster => {
    for (const name of ['orders', 'old']) await createPartition(cluster, name, [1])
    const { client } = cluster.session()
    const commit = () => commitOffsets(client, 'app', [{ topic: 'old', partition: 0, offset: 1 }])
    await commit()
    await script(cluster, commit)
  })
}

const shardOf = (cluster: SimCluster) => cluster.machine(1).running!.coordinators.groups.runtime.shardOf('app')!

test('a group with only a pending offset neither expires nor disappears in a restart', () =>
  withExpiringOffset(async cluster => {
    await cluster.sleep(50_000)
    const producer = await TransactionalProducer.open(cluster.session().client, 'copier')
    await producer.sendOffsets('app', [{ topic: 'orders', partition: 0, offset: 7 }])
    await cluster.sleep(15_000)
    expect([shardOf(cluster).store.of('app').size, shardOf(cluster).find('app')?.isEmpty]).toEqual([0, true])
    await cluster.stop('graceful', 1)
    await startServing(cluster, 1)
    await cluster.sleep(1_000)
    expect(shardOf(cluster).find('app')?.isEmpty).toBe(true)
  }))

test('a group stays if it commits an offset while its expiry is being committed', () =>
  withExpiringOffset(async (cluster, commit) => {
    await cluster.sleep(59_000)
    const endHang = cluster.machine(1).hangSyncs('__consumer_offsets')
    await cluster.until(() => (shardOf(cluster).store.of('app').size === 0 ? null : 'the offset has not expired'))
    const committed = commit()
    await cluster.sleep(100)
    endHang()
    expect([await committed, shardOf(cluster).find('app')?.isEmpty]).toEqual([[], true])
  }))
