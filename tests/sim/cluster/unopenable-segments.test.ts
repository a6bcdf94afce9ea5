// Replicas that cannot open a sealed segment, on five brokers.
import { DiskError } from '@streambus/base'
import { expect, test } from 'vitest'
import { createPartition, replicaOn, startServing, untilIsr, valuesOf } from './partition-script.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

const FIVE = { brokers: 5 }
/** Each value needs a segment of its own. */
const VALUES = ['a', 'b', 'c'].map(letter => letter.repeat(800))
const FIRST_SEGMENT = `/orders-0/${'0'.repeat(20)}.log`

async function filled(cluster: SimCluster, replicas = [3, 4, 5]) {
  const orders = await createPartition(cluster, 'orders', replicas, { 'segment.bytes': '1024' })
  for (const value of VALUES) await cluster.produce(orders, [value])
  await cluster.healed()
  return orders
}

const hasResynced = (cluster: SimCluster) => cluster.files(3).some(({ path }) => path.includes('-stray'))

/** Fails `open` for broker 3's first segment, but not for a new copy of it. Returns a function that ends the fault. */
function deny(cluster: SimCluster, code: string, allowsReads = false, file = FIRST_SEGMENT) {
  const { disk } = cluster.machine(3)
  const open = disk.open.bind(disk)
  disk.open = (path, options) => {
    const isDenied = path.endsWith(file) && !(allowsReads && options?.readOnly) && !hasResynced(cluster)
    if (isDenied) throw new DiskError({ code, operation: 'open', path })
    return open(path, options)
  }
  return () => void (disk.open = open)
}

test.for([
  ['EACCES', 'starts'],
  ['EACCES', 'leads'],
  ['EMFILE', 'starts'],
  ['EMFILE', 'leads']
] as const)('a replica that meets %s while it %s leaves the ISR until it is complete', ([code, when]) =>
  withSimCluster(FIVE, async cluster => {
    const orders = await filled(cluster)
    if (when === 'starts') await cluster.stop('graceful', 3)
    else replicaOn(cluster, orders, 3)!.log.lookUp(({ all }) => all[0]!.release())
    const allow = deny(cluster, code)
    await startServing(cluster, 3)
    await cluster.sleep(12_000)
    await cluster.admin.elect(orders, 'preferred')
    expect(cluster.partition(orders)!.isr.includes(3)).toBe(code === 'EACCES')
    expect(await valuesOf(cluster, orders)).toEqual(VALUES)
    allow()
    await cluster.healed()
    expect(hasResynced(cluster)).toBe(code === 'EACCES')
    expect(await valuesOf(cluster, orders, 3)).toEqual(VALUES)
  })
)

test.for([[[3, 4, 5]], [[3, 4]]])('a log that cannot be opened without a sealed index resyncs: %j', ([replicas]) =>
  withSimCluster(FIVE, async cluster => {
    const orders = await filled(cluster, replicas)
    await cluster.admin.setConfig(orders.topic, 'min.insync.replicas', '2')
    await cluster.stop('graceful', 3)
    deny(cluster, 'EACCES', false, FIRST_SEGMENT.replace('.log', '.txnindex'))
    await startServing(cluster, 3)
    await cluster.healed()
    expect([await valuesOf(cluster, orders, 3), hasResynced(cluster)]).toEqual([VALUES, true])
  })
)

test('a leader that cannot open a sealed index is replaced, although the segment opens', () =>
  withSimCluster(FIVE, async cluster => {
    const orders = await filled(cluster)
    replicaOn(cluster, orders, 3)!.log.lookUp(({ all }) => all[0]!.release())
    deny(cluster, 'EMFILE', false, FIRST_SEGMENT.replace('.log', '.index'))
    expect(() => replicaOn(cluster, orders, 3)!.log.lookUp(({ all }) => all[0]!.load())).toThrow('EMFILE')
    await cluster.until(() => (cluster.partition(orders)?.leader === 3 ? '3 still leads' : null), 3_000)
    expect([await valuesOf(cluster, orders), hasResynced(cluster)]).toEqual([VALUES, false])
  }))

test('the last ISR member stays online without a segment, and leaves once another replica is in sync', () =>
  withSimCluster(FIVE, async cluster => {
    const orders = await filled(cluster, [3, 4])
    await cluster.admin.setConfig(orders.topic, 'min.insync.replicas', '1')
    for (const id of [4, 3]) await cluster.stop('graceful', id)
    deny(cluster, 'EMFILE')
    await startServing(cluster, 3)
    expect(await cluster.produce(orders, ['d'])).toBe(3)
    await startServing(cluster, 4)
    await untilIsr(cluster, orders, [4])
    expect(await valuesOf(cluster, orders)).toEqual([...VALUES, 'd'])
  }))

test('a read-only segment is served, and its replica resyncs instead of truncating it', () =>
  withSimCluster(FIVE, async cluster => {
    const orders = await filled(cluster)
    await cluster.stop('graceful', 3)
    deny(cluster, 'EACCES', true)
    await startServing(cluster, 3)
    await cluster.healed()
    expect([await valuesOf(cluster, orders, 3), hasResynced(cluster)]).toEqual([VALUES, false])
    expect(() => replicaOn(cluster, orders, 3)!.log.truncateTo(1)).toThrow('EACCES')
    await cluster.sleep(5_000)
    expect([await valuesOf(cluster, orders, 3), hasResynced(cluster)]).toEqual([VALUES, true])
  }))
