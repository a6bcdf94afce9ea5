// A restore from the continuous backup that leaves the disks of some brokers empty.
import { expect, test } from 'vitest'
import type { PartitionRef } from '../../faults/safety/session.ts'
import { createPartition, shortenLog, startServing, valuesOf } from './partition-script.ts'
import { nextCut, restoreLastCut } from './remote/backup-script.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'
import { STORE_URL } from './tiered-topic.ts'

interface Scenario {
  /** The replicas of each partition. Each partition has one record in the backup. */
  readonly assignment: readonly (readonly number[])[]
  /** The ids of the brokers to restore. The others get empty disks. */
  readonly restored: readonly number[]
  readonly logDirs?: string
}

/** Runs `script` on three restored brokers that have not started yet. */
function afterRestore(
  { assignment, restored, logDirs: paths = '/data' }: Scenario,
  script: (cluster: SimCluster, partitions: readonly PartitionRef[]) => Promise<void>
): Promise<void> {
  const settings = { 'remote.storage.url': STORE_URL, 'remote.backup.interval.ms': '1000', 'log.dirs': paths }
  return withSimCluster({ brokers: 3, settings }, async cluster => {
    const partitions: PartitionRef[] = []
    for (const replicas of assignment)
      partitions.push(await createPartition(cluster, `t${partitions.length}`, replicas))
    for (const partition of partitions) await cluster.produce(partition, ['a'])
    await nextCut(cluster)
    await restoreLastCut(cluster, restored)
    settings['remote.storage.url'] = `${STORE_URL}-restored`
    await script(cluster, partitions)
  })
}

test.each([
  ['was not restored', [1, 3]],
  ['has lost its restored records', [1, 2, 3]]
])('a broker that %s does not lead with an empty log before the other replica starts', (_, restored) =>
  afterRestore({ assignment: [[2, 3]], restored }, async (cluster, [orders]) => {
    if (restored.includes(2)) shortenLog(cluster, orders!, 2, 0)
    await startServing(cluster, 1, 2)
    await cluster.sleep(3_000)
    expect(cluster.partition(orders!)?.leader).toBe(-1)
    cluster.start(3)
    await cluster.healed()
    for (const id of [2, 3]) expect(await valuesOf(cluster, orders!, id)).toEqual(['a'])
  })
)

test('the sole replica on a broker that was not restored is offline instead of empty', () =>
  afterRestore({ assignment: [[2], [2, 3]], restored: [1, 3] }, async (cluster, [sole, shared]) => {
    await startServing(cluster, 1, 2, 3)
    await cluster.healed({ isExempt: ({ id }) => id === sole?.topic.id })
    expect(await valuesOf(cluster, shared!, 2)).toEqual(['a'])
    expect((await cluster.read(sole!, 2)).problem).toBe('KAFKA_STORAGE_ERROR')
  }))

test('restored brokers with two log directories serve the replicas in both', () =>
  afterRestore(
    { assignment: [[2], [2], [2, 3], [2, 3]], restored: [1, 2, 3], logDirs: '/data,/second' },
    async (cluster, partitions) => {
      const isInSecond = ({ topic }: PartitionRef): boolean => cluster.machine(2).disk.exists(`/second/${topic.name}-0`)
      expect(partitions.filter(isInSecond)).toHaveLength(2)
      await startServing(cluster, 1, 2, 3)
      await cluster.healed()
      for (const partition of partitions) expect(await valuesOf(cluster, partition, 2)).toEqual(['a'])
    }
  ))
