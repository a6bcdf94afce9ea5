// No fault of a local log deletes or hides intact remote segments.
import { expect, test } from 'vitest'
import type { SimCluster } from './sim-cluster.ts'
import { TieredPartition, withTiering } from './tiered-topic.ts'

const isLogged = (cluster: SimCluster, text: string) => cluster.trace.lines().some(line => line.includes(text))

/** Replaces the only running replica with `id`. */
async function electUnclean(cluster: SimCluster, orders: TieredPartition, id: number, before = () => {}) {
  await cluster.stop('graceful', orders.leader)
  cluster.start(id)
  await cluster.sleep(5_000)
  before()
  expect(await cluster.admin.elect(orders, 'unclean')).toBe('NONE')
}

test.for([
  { code: 'ENOSPC', path: 'orders-0/log-start' },
  { code: 'EMFILE', path: 'orders-0/00000000000000000008.log' }
] as const)('an unclean leader continues after the remote end despite $code for $path', fault =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [4, 5], { 'min.insync.replicas': '1' })
    await orders.write('a')
    await cluster.stop('graceful', 5)
    await orders.write('bcdefghi')
    await orders.uploaded('0-2 2-4 4-6 6-8')
    await electUnclean(cluster, orders, 5, () => cluster.machine(5).disk.failNext('open', fault))
    await orders.until(() => orders.replica()?.log.logEndOffset, 8)
    expect(isLogged(cluster, fault.code)).toBe(true)
    await orders.write('x')
    expect([orders.ranges, await orders.readLetters()]).toEqual(['0-2 2-4 4-6 6-8', 'abcdefghx'])
  })
)

const KEPT_LOCALLY = { 'min.insync.replicas': '1', 'local.retention.bytes': '-1' }

test('an unclean leader with other records at uploaded offsets discards them, and keeps the remote ones', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [4, 5], KEPT_LOCALLY)
    await orders.write('abc')
    await orders.uploaded('0-2')
    await cluster.stop('graceful', 5)
    cluster.store.faultOf = () => 'unavailable'
    await orders.write('defgh')
    await electUnclean(cluster, orders, 5)
    cluster.store.faultOf = () => null
    await orders.write('wxyz')
    await orders.until(() => orders.storedLetters(), 'abcwxy')
    await electUnclean(cluster, orders, 4)
    await orders.write('klm')
    cluster.start(5)
    await cluster.healed()
    await orders.until(() => orders.storedLetters(), 'abcwxykl')
    await cluster.stop('graceful', 4)
    await orders.until(() => orders.leader, 5)
    expect([await orders.readLetters(), isLogged(cluster, 'continues at the end of its remote')]).toEqual([
      'abcwxyklm',
      true
    ])
  }))

test('an unclean leader that agrees with the remote segments keeps its records after them', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [4, 5], KEPT_LOCALLY)
    await orders.write('abc')
    await orders.uploaded('0-2')
    await cluster.stop('graceful', 5)
    await orders.write('d')
    await electUnclean(cluster, orders, 5)
    await orders.write('x')
    expect([await orders.readLetters(), orders.localStarts(5)]).toEqual(['abcx', '0'])
  }))
