// Two replicas have different corrupt batches, and there is no third: the manual repair of docs/CLUSTER.md.
import { expect, test } from 'vitest'
import { createPartition, logged, valuesOf } from './partition-script.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

const SEGMENT = `/data/orders-0/${'0'.repeat(20)}.log`
const VALUES = ['first', 'second', 'third', 'fourth']
const settings = { 'log.scrub.interval.ms': '60000' }

/** The contents of the partition's segments on broker `id`, including the quarantined ones. */
function segmentsOn(cluster: SimCluster, id: number): Buffer[] {
  const files = cluster.files(id).filter(({ path }) => /^\/data\/orders-0.*\.log$/.test(path))
  return files.map(({ path }) => cluster.machine(id).readFile(path))
}

test.each([
  { minInSync: '1', stop: 'graceful', corrupt: [1, 2] },
  { minInSync: '2', stop: 'kill', corrupt: [2, 1] }
] as const)('both copies survive a $stop stop with min ISR $minInSync, and copying one batch repairs the log', each =>
  withSimCluster({ brokers: 5, settings }, async cluster => {
    const replicas = [2, 3]
    const orders = await createPartition(cluster, 'orders', replicas, { 'min.insync.replicas': each.minInSync })
    const positions = [0]
    for (const value of VALUES) {
      await cluster.produce(orders, [value])
      positions.push(cluster.machine(2).readFile(SEGMENT).length)
    }
    const corruptBatchOf = (id: number): number => each.corrupt[replicas.indexOf(id)]!
    await cluster.stop('graceful', ...replicas)
    const copies = replicas.map(id => {
      cluster.damage(id, { kind: 'flip', path: SEGMENT, position: positions[corruptBatchOf(id) + 1]! - 2, bit: 0 })
      return { id, bytes: cluster.machine(id).readFile(SEGMENT) }
    })
    cluster.start(...replicas)
    await logged(cluster, 'a replica is corrupt')
    await cluster.sleep(5_000)
    await cluster.stop(each.stop, ...replicas)
    cluster.start(...replicas)
    await cluster.sleep(5_000)
    for (const { id, bytes } of copies) expect(segmentsOn(cluster, id)).toContainEqual(bytes)
    const { leader, isr } = cluster.partition(orders)!
    expect(isr).toEqual([leader])
    const lines = cluster.trace.lines().filter(line => line.includes(`n${leader} error: a replica is corrupt`))

    await cluster.stop('graceful', leader)
    const [start, end] = positions.slice(corruptBatchOf(leader))
    const file = cluster.machine(leader).disk.open(SEGMENT)
    file.write([copies.find(({ id }) => id !== leader)!.bytes.subarray(start, end)], start!)
    file.close()
    cluster.start(leader)
    await cluster.healed()
    await cluster.produce(orders, ['new'])
    await cluster.healed()
    for (const id of replicas) expect(await valuesOf(cluster, orders, id)).toEqual([...VALUES, 'new'])
    expect(cluster.partition(orders)?.uncleanEpoch).toBeUndefined()
    expect(lines).not.toEqual([])
    for (const line of lines) expect(line).toContain('"Repairing a batch by hand" in docs/CLUSTER.md')
  })
)
