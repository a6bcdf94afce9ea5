// The random events of a period of load: faults of both clusters and of the link, and changes at the primary cluster.

import type { Configs, NewTopic } from '../../../../faults/safety/admin.ts'
import type { PartitionLedger } from '../../../../faults/safety/ledger.ts'
import { labelOf, type PartitionRef, retrying } from '../../../../faults/safety/session.ts'
import { enableFaultSites } from '../../../kit/points.ts'
import { shuffled } from '../../../kit/random.ts'
import { holds } from '../../../kit/violation.ts'
import { replicaOn } from '../../partition-script.ts'
import { glitch, networkFaults } from '../../safety/network-steps.ts'
import type { Feature as ClusterFeature } from '../../safety/plan.ts'
import { processFaults } from '../../safety/process-steps.ts'
import { Processes } from '../../safety/processes.ts'
import { drawTiering } from '../../safety/store-faults.ts'
import { Tasks } from '../../safety/tasks.ts'
import type { SimCluster } from '../../sim-cluster.ts'
import { nameOf, remoteNameOf } from '../../world.ts'
import { CHANGED_SETTING } from './checks.ts'
import { addLedger, type Model, partitionIn, type TopicModel } from './model.ts'
import { control, redefine } from './operator.ts'
import type { Feature } from './plan.ts'

export type Event = readonly [Feature, () => Promise<void> | void]

/** The features of `cluster-sim` whose faults each feature injects. */
const BROKER_FAULTS: readonly (readonly [Feature, ...ClusterFeature[]])[] = [
  ['crashes', 'crashes', 'crashes', 'crashes', 'pauses'],
  ['power-loss', 'crashes', 'blackouts', 'pauses'],
  ['network', 'partitions', 'partitions', 'connections']
]
/** Longer than a failover. */
const FAULT_MS_MAX = 7_000
const TOPICS_MAX = 6
const PARTITIONS_MAX = 3

/** Runs each list's events one at a time for up to `maxMs`. Resolves when all their faults have ended. */
export async function runEvents(model: Model, maxMs: number, lists: readonly (readonly Event[])[]): Promise<void> {
  const { primary, random } = model
  const untilMs = primary.nowMs + random.between(maxMs >> 1, maxMs)
  const tasks = new Tasks()
  if (model.has('fault-sites')) enableFaultSites(random.fork(`fault sites ${untilMs}`))
  for (const [index, list] of lists.entries()) {
    const events = list.filter(([feature]) => model.has(feature))
    tasks.start(`an event of list ${index}`, async () => {
      while (primary.nowMs < untilMs) {
        await model.pause(random.pick([100, 1_000, 2_500]))
        if (events.length > 0) await random.pick(events)[1]()
      }
    })
  }
  await model.eventually('EVENT_HANGS', () => tasks.problem())
  enableFaultSites(null)
}

export function brokerFaults(model: Model, cluster: SimCluster): Event[] {
  const reassignment: Event = ['reassignment', () => reassign(model, cluster)]
  const faults = BROKER_FAULTS.flatMap(([feature, ...kinds]) =>
    kinds.map((kind): Event => [feature, () => injectFault(model, cluster, kind)])
  )
  return [...faults, reassignment, reassignment]
}

/** Injects a fault of `cluster-sim`, and repairs it after a while. */
async function injectFault(model: Model, cluster: SimCluster, kind: ClusterFeature): Promise<void> {
  const { random } = model
  const context = { cluster, random, count: (what: string) => model.count('broker faults', what) }
  const processes = new Processes({ ...context, plan: { mayLoseUnflushed: false } })
  const scene = { ...context, processes, ledger: drawPartition(model, cluster) }
  const steps = [...processFaults(scene), ...networkFaults(scene)].filter(([, feature]) => feature === kind)
  if (model.has('network') && random.chance(0.3)) glitch(scene)
  await random.pick(steps)[2]()
  await model.pause(random.pick([500, FAULT_MS_MAX, FAULT_MS_MAX]))
  if (kind === 'partitions' || kind === 'connections') cluster.reconnect()
  cluster.resetDiskLatency()
  processes.start(...cluster.ids)
}

async function reassign(model: Model, cluster: SimCluster): Promise<void> {
  const partition = drawPartition(model, cluster)
  const { replicas = [] } = cluster.partition(partition) ?? {}
  const target = shuffled(model.random, cluster.ids).slice(0, Math.min(replicas.length, 3))
  model.count('reassignments', `${labelOf(partition)} to ${target.join()}`)
  await cluster.admin.reassign(partition, target)
  await cluster.admin.elect(partition)
}

/** A partition of any topic, including the internal ones. */
function drawPartition({ random }: Model, cluster: SimCluster): PartitionRef {
  const { name, id, partitions } = random.pick([...cluster.image.topics()])
  return { topic: { name, id }, index: random.pick(partitions).index }
}

export function linkFaults(model: Model): Event[] {
  const { sim, primary, secondary, random } = model
  const remoteBroker = (): string => remoteNameOf(random.pick(secondary.ids))
  const cut = async (host: string | null): Promise<void> => {
    model.count('link faults', host ?? '')
    if (host === null) sim.cutLink()
    else primary.tcp.blockedHosts.add(host)
    await model.pause(random.pick([500, 6_000]))
    sim.restoreLink()
  }
  const reset = (): void => {
    model.count('link faults', 'reset')
    for (const id of primary.ids) for (const each of primary.tcp.between(remoteBroker(), nameOf(id))) each.reset()
  }
  const delay = async (): Promise<void> => {
    const latencyMs = random.between(30, 100)
    model.count('link faults', `a latency of ${latencyMs} ms`)
    for (const id of secondary.ids) primary.tcp.latencies.set(remoteNameOf(id), latencyMs)
    await model.pause(10_000)
    primary.tcp.latencies.clear()
  }
  return [
    ['latency', delay],
    ['link', () => cut(null)],
    ['link', () => cut(remoteBroker())],
    ['link', reset]
  ]
}

/** Changes at the primary cluster that need no mirror. */
export function topicChanges(model: Model): Event[] {
  const { primary, random, topics } = model
  return [
    ['growth', () => (topics.length < TOPICS_MAX ? addTopic(model, 'plain') : undefined)],
    ['growth', () => addPartition(model, random.pick(topics))],
    [
      'growth',
      async () =>
        void (await primary.admin.setConfig(
          random.pick(topics),
          CHANGED_SETTING,
          random.pick([null, String(random.between(500_000, 900_000))])
        ))
    ],
    ['delete-records', () => deleteRandomRecords(model)]
  ]
}

export function mirrorChanges(model: Model): Event[] {
  return [
    ['groups', () => moveGroup(model)],
    ['redefine', () => redefine(model)],
    ['pause', () => pauseMirror(model)]
  ]
}

/** Events in which `cluster` loses committed records. Each is listed several times, so that it is picked more often. */
export function losses(model: Model, cluster: SimCluster): Event[] {
  const isPrimary = cluster === model.primary
  const events: Event[] = [[isPrimary ? 'unclean' : 'unclean-copy', () => electUnclean(model, cluster)]]
  if (isPrimary) events.push(['recreate', () => recreate(model, unstableTopic(model))])
  return [...events, ...events, ...events]
}

export function unstableTopic({ topics }: Model): TopicModel {
  return topics.find(({ kind }) => kind === 'unstable') as TopicModel
}

export async function addTopic(model: Model, kind: TopicModel['kind'], prefix = `app.${kind}.`): Promise<void> {
  model.topics.push(await createTopic(model, kind, drawTopic(model, kind, `${prefix}${model.primary.nowMs}`)))
}

function drawTopic(model: Model, kind: TopicModel['kind'], name: string): NewTopic {
  const { primary, random } = model
  const configs: Configs = {
    [CHANGED_SETTING]: '1000000',
    'segment.bytes': random.pick(['1024', '4096']),
    // No seed reaches these limits.
    'retention.ms': random.pick(['-1', '604800000']),
    'retention.bytes': random.pick(['-1', '1000000000']),
    ...(kind === 'unstable' && { 'min.insync.replicas': '1' }),
    ...(kind === 'compacted' && {
      'cleanup.policy': model.has('delete-records') ? 'compact,delete' : 'compact',
      'min.cleanable.dirty.ratio': '0.01',
      'segment.ms': '400'
    }),
    ...(kind === 'plain' && model.has('tiering') && drawTiering(random)),
    ...(kind === 'compacted' && model.has('tombstones') && { 'delete.retention.ms': '3000' })
  }
  const replicas = kind === 'unstable' ? 2 : random.pick(model.needsReplicas ? [3] : [1, 2, 3, 3, 3, 5])
  const assignment = Array.from({ length: kind === 'unstable' ? 1 : random.between(1, 2) }, () =>
    shuffled(random, primary.ids).slice(0, replicas)
  )
  return { name, assignment, configs }
}

/** Creates a topic at the primary cluster. Clients and checks ignore it until it is in `model.topics`. */
export async function createTopic(
  model: Model,
  kind: TopicModel['kind'],
  definition: NewTopic,
  staleId = ''
): Promise<TopicModel> {
  const { primary } = model
  const { name, assignment, configs = {} } = definition
  // The controller rejects a partition whose brokers are all down.
  const { id } = await retrying(primary.session(), () => primary.admin.createTopic(definition, [staleId]))
  const losesTombstones = 'delete.retention.ms' in configs
  const topic: TopicModel = { name, id, kind, ledgers: [], causes: new Set(losesTombstones ? ['tombstones'] : []) }
  while (topic.ledgers.length < assignment.length) addLedger(topic)
  model.count('topics', name)
  return topic
}

async function addPartition(model: Model, topic: TopicModel): Promise<void> {
  const count = topic.ledgers.length + 1
  if (count > PARTITIONS_MAX || topic.kind === 'unstable') return
  if ((await model.primary.admin.addPartition(topic, count, null)) !== 'NONE') return
  model.count('added partitions', labelOf(addLedger(topic)))
}

export function deleteRandomRecords(model: Model): Promise<void> {
  const { random } = model
  const topic = random.pick(model.topics.filter(({ kind }) => kind === 'plain'))
  const ledger = random.pick(topic.ledgers)
  return deleteRecords(model, ledger, random.pick([ledger.endOffset, random.between(0, ledger.endOffset)]))
}

export async function deleteRecords(model: Model, ledger: PartitionLedger, offset: number): Promise<void> {
  const { primary } = model
  model.missed.beforeDeletion(ledger, offset)
  ledger.deletableBefore = Math.max(ledger.deletableBefore, offset)
  model.count('DeleteRecords', `${labelOf(ledger)} ${offset}`)
  if (await primary.admin.deleteRecords(ledger, offset)) ledger.deletedBefore = Math.max(ledger.deletedBefore, offset)
}

/** A transactional application moves with its producer, and the groups of a standby move at the failover. */
function moveGroup(model: Model): void {
  const group = model.random.pick(model.groups)
  if (group.id === 'transactional' || model.has('standby') || group.home === model.secondary) return
  model.count('group moves', group.id)
  group.home = model.secondary
}

async function pauseMirror(model: Model): Promise<void> {
  model.count('pauses')
  await control(model, 'pause')
  await model.pause(3_000)
  await control(model, 'resume')
}

/** Elects a follower that was down while the leader accepted records. */
export async function electUnclean(
  model: Model,
  cluster: SimCluster,
  whileDown = (): Promise<void> => model.pause(3_000)
): Promise<void> {
  const topic = unstableTopic(model)
  const partition = partitionIn(cluster, { topic, index: 0 })
  if (cluster.ids.length === 1 || cluster.partition(partition) === undefined) return
  // A third replica would win a clean election.
  if (cluster.partition(partition)?.replicas.length !== 2) await cluster.admin.reassign(partition, [1, 2])
  await model.eventually('NOT_HEALED', () => cluster.healthProblem({ isBusy: true }))
  const { leader = -1, replicas = [] } = cluster.partition(partition) ?? {}
  if (replicas.length !== 2) return
  const follower = replicas.find(id => id !== leader) as number
  await cluster.stop('graceful', follower)
  await whileDown()
  model.count(`unclean elections of ${cluster === model.primary ? 'a source' : 'a copy'}`, topic.name)
  if (cluster === model.primary) {
    topic.causes.add('unclean')
    for (const ledger of topic.ledgers) ledger.isUnchecked = true
  }
  await cluster.stop('kill', leader)
  cluster.start(follower)
  await model.eventually('EVENT_HANGS', async () => {
    // The controller elects no empty replica while another one is down.
    if (replicaOn(cluster, partition, follower)?.log.logEndOffset === 0) return null
    const error = await cluster.admin.elect(partition, 'unclean')
    return cluster.partition(partition)?.leader === follower ? null : `the unclean election gets ${error}`
  })
  cluster.start(leader)
}

async function recreate(model: Model, old: TopicModel): Promise<void> {
  const { primary, secondary, topics } = model
  const copy = secondary.image.topicByName(old.name)
  model.count('re-created topics', old.name)
  old.causes.add('recreate')
  for (const ledger of old.ledgers) ledger.isAbandoned = true
  await primary.admin.deleteTopic(old)
  await model.pause(model.random.pick([10, 6_000]))
  const topic = await createTopic(model, old.kind, drawTopic(model, old.kind, old.name), old.id)
  for (const cause of old.causes) topic.causes.add(cause)
  topics[topics.indexOf(old)] = topic
  const isKept = copy === undefined || secondary.image.topicById(copy.id) !== undefined
  holds(isKept, 'COPY_DELETED', () => `the copy of ${old.name} was deleted with its source`)
}
