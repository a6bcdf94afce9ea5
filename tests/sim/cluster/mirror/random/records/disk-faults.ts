// Faults of one broker's disk. A disk loses data only if the other brokers have all of it, so no check is relaxed.
import { describeTopicPartitionsApi, metadataApi } from '@streambus/protocol'
import { drawDamage, drawTarget } from '../../../../../faults/safety/damage.ts'
import type { PartitionImage } from '../../../../broker-parts.ts'
import type { DiskCopy } from '../../../machine.ts'
import type { SimCluster } from '../../../sim-cluster.ts'
import type { Event } from '../events.ts'
import type { Model } from '../model.ts'
import { leaderOf } from './logs.ts'

const FULL_DISK_MS_MAX = 5_000

/** A copy outlives promotions, so that a rollback can bring back records that a rewind has removed. */
const diskCopies = new WeakMap<SimCluster, { readonly id: number; readonly disk: DiskCopy }>()

/** No other fault of `cluster` may run at the same time. */
export function diskFaults(model: Model, cluster: SimCluster): Event[] {
  const events: Event[] = [
    ['full-disk', () => fillDisk(model, cluster)],
    ['damage', () => corrupt(model, cluster)],
    ['damage', () => rollBack(model, cluster)]
  ]
  return [...events, ...events]
}

async function fillDisk(model: Model, cluster: SimCluster): Promise<void> {
  const machine = cluster.machine(model.random.pick(cluster.ids))
  model.count('full disks', `n${machine.id}`)
  const freeSpace = machine.fillDisk('/app.')
  await model.pause(FULL_DISK_MS_MAX)
  freeSpace()
}

async function corrupt(model: Model, cluster: SimCluster): Promise<void> {
  const { random } = model
  const id = random.pick(cluster.ids)
  await withStoppedBroker(model, cluster, id, () => {
    const files = cluster.files(id).filter(({ directory }) => /^app\..*-\d+$/.test(directory ?? ''))
    const target = drawTarget(random, files, [])
    if (target === null) return
    model.count('corrupted replicas')
    cluster.damage(id, drawDamage(random, cluster.machine(id).disk, target))
  })
}

async function rollBack(model: Model, cluster: SimCluster): Promise<void> {
  const { id = model.random.pick(cluster.ids), disk } = diskCopies.get(cluster) ?? {}
  if (disk === undefined) return void diskCopies.set(cluster, { id, disk: cluster.machine(id).copyDisk() })
  await withStoppedBroker(model, cluster, id, () => {
    model.count('rolled-back disks')
    cluster.machine(id).restoreDisk(disk)
  })
}

/** Does nothing unless all the broker's partitions have other in-sync replicas. Waits for the repair. */
async function withStoppedBroker(model: Model, cluster: SimCluster, id: number, fault: () => void): Promise<void> {
  const healed = (): Promise<void> => model.eventually('NOT_HEALED', () => cluster.healthProblem({ isBusy: true }))
  if (cluster.ids.length === 1) return
  await healed()
  if (partitionsOn(cluster, id).some(({ isr }) => isr.length < 2)) return
  await cluster.stop(model.random.pick(['kill', 'power']), id)
  fault()
  await model.pause(1_000)
  cluster.start(id)
  await healed()
}

function partitionsOn(cluster: SimCluster, id: number): PartitionImage[] {
  return [...cluster.image.topics()].flatMap(topic => topic.partitions.filter(({ replicas }) => replicas.includes(id)))
}

/**
 * With the feature `full-disk`, one broker cannot save the records that `rewind` removes. Every partition must get a
 * leader all the same, and that broker must tell clients which one, also after a crash.
 */
export async function withoutSpaceToSave(
  model: Model,
  cluster: SimCluster,
  rewind: () => Promise<void>
): Promise<void> {
  const id = model.random.pick(cluster.ids)
  const isSpare = partitionsOn(cluster, id).every(({ replicas }) => replicas.length > 2)
  if (!model.has('full-disk') || !model.has('standby') || !isSpare) return rewind()
  model.count('rewinds without disk space', `n${id}`)
  const freeSpace = cluster.machine(id).disk.failAlways('write', { code: 'ENOSPC', path: '-stray' })
  await rewind()
  if (model.random.chance(0.5)) await cluster.stop('kill', id).then(() => cluster.start(id))
  await model.eventually('NO_LEADER', () => leaderProblem(cluster, id).catch((error: Error) => error.message))
  freeSpace()
}

async function leaderProblem(cluster: SimCluster, id: number): Promise<string | null> {
  const responses = [
    await cluster.send(metadataApi, { topics: null, allowAutoTopicCreation: false }, id),
    await cluster.send(describeTopicPartitionsApi, { topics: [], responsePartitionLimit: 1_000, cursor: null }, id)
  ]
  for (const { topics } of responses)
    for (const { name, topicId, partitions } of topics)
      for (const { partitionIndex: index, leaderId } of partitions)
        if (leaderId < 0 || leaderOf(cluster, { topic: { name: name ?? '', id: topicId }, index }) === undefined)
          return `broker ${id} reports leader ${leaderId} for ${name}-${index}, which does not serve it`
  return null
}
