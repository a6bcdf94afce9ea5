// Makes a source diverge from its copy, and checks the failover of a diverged topic by comparing the two clusters.
import { promoteMirrorApi } from '@streambus/protocol'
import type { PartitionLedger } from '../../../../../faults/safety/ledger.ts'
import { IdempotentProducer } from '../../../../../faults/safety/producers.ts'
import { retrying } from '../../../../../faults/safety/session.ts'
import { holds } from '../../../../kit/violation.ts'
import { committedIn } from '../../../remote/stored-cuts.ts'
import type { SimCluster } from '../../../sim-cluster.ts'
import { MIRROR } from '../../sim-mirror.ts'
import { unstableTopic } from '../events.ts'
import type { Model } from '../model.ts'
import { promote } from '../operator.ts'
import { batchesOf, leaderOf } from './logs.ts'

/** The source starts twice from one disk snapshot, and gets other records at the same offsets and leader epoch. */
export async function restoreSourceSnapshot(model: Model): Promise<void> {
  const { sim, primary, secondary, random } = model
  if (primary.ids.length > 1) return
  const topic = unstableTopic(model)
  const ledger = topic.ledgers[0] as PartitionLedger
  const startAndWrite = async (): Promise<void> => {
    primary.start(1)
    const session = primary.session()
    await new IdempotentProducer(session, ledger).write(random.between(1, 3))
    session.end('kill')
  }
  model.count('restored snapshots')
  topic.causes.add('unclean')
  ledger.isUnchecked = true
  await primary.stop('graceful', 1)
  const disk = primary.machine(1).copyDisk()
  await startAndWrite()
  await sim.caughtUp(topic.name, secondary)
  await primary.stop('kill', 1)
  primary.machine(1).restoreDisk(disk)
  sim.cutLink()
  await startAndWrite()
  sim.restoreLink()
}

/** Before the other topics fail over, the operator promotes one topic, and replaces it with an empty one. */
export async function promoteAndRecreate(model: Model): Promise<void> {
  const { secondary } = model
  const { name, causes } = unstableTopic(model)
  const copy = secondary.image.topicByName(name)
  if (copy === undefined) return
  model.count('topics re-created between two promotions')
  causes.add('recreate')
  await promote(model, secondary, true, [name])
  await secondary.admin.deleteTopic(copy)
  const assignment = copy.partitions.map(({ replicas }) => replicas)
  const definition = { name, assignment, configs: Object.fromEntries(copy.configs) }
  await retrying(secondary.session(), () => secondary.admin.createTopic(definition, [copy.id]))
}

/** The dry run of a standby's forced promotion must name each failed topic, which returns to an older cut. */
export async function expectFailoverWarnings(model: Model): Promise<void> {
  const { secondary } = model
  const failed = model.topics.filter(({ name }) => secondary.image.topicByName(name)?.mirror?.state === 'failed')
  if (failed.length > 0) model.count('failovers with a failed topic')
  if (failed.length === 0 || !model.has('standby')) return
  const dryRun = { name: MIRROR, topics: null, isForced: true, validateOnly: true }
  await model.eventually('WRONG_STATUS', async () => {
    const { blockers = [] } = (await secondary.send(promoteMirrorApi, dryRun).catch(() => null)) ?? {}
    const omitted = failed.find(({ name }) => !blockers.some(({ subject }) => subject === name))
    return omitted === undefined ? null : `the dry run does not warn of ${omitted.name}`
  })
}

/**
 * Call it before a rejoin. Returns the check that the old primary has saved those records of its unstable topic that
 * the new primary lacks.
 */
export async function divergedRecords(model: Model): Promise<(saved: Buffer) => void> {
  const ledger = model.topics.find(({ kind }) => kind === 'unstable')?.ledgers[0]
  if (ledger === undefined) return () => {}
  const kept = new Set(await recordIds(model, model.primary, ledger))
  const extra = (await recordIds(model, model.secondary, ledger)).filter(id => !kept.has(id))
  return saved => {
    for (const id of extra) holds(saved.includes(id), 'NOT_SAVED', () => `the old primary has not saved ${id}`)
  }
}

async function recordIds(model: Model, cluster: SimCluster, ledger: PartitionLedger): Promise<string[]> {
  let ids: string[] = []
  await model.eventually('NOT_HEALED', () => {
    const replica = leaderOf(cluster, ledger)
    const batches = replica && batchesOf(replica)
    if (!replica || !batches) return `${ledger.topic.name} has no leader`
    ids = committedIn(batches).flatMap(({ id, offset }) => (id !== null && offset < replica.highWatermark ? id : []))
    return null
  })
  return ids
}
