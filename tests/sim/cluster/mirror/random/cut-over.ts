// The ways in which the secondary cluster becomes the primary, each under faults.

import { commitOffsets, fetchCommitted } from '@streambus/client'
import type { PartitionLedger } from '../../../../faults/safety/ledger.ts'
import { builderOf, IdempotentProducer, initProducerId, produce } from '../../../../faults/safety/producers.ts'
import { retrying } from '../../../../faults/safety/session.ts'
import { holds } from '../../../kit/violation.ts'
import { mirrorRejoin, mirrorSwitch } from '../../parts.ts'
import { Tasks } from '../../safety/tasks.ts'
import type { SimCluster } from '../../sim-cluster.ts'
import { nameOf, remoteNameOf } from '../../world.ts'
import { MIRROR } from '../sim-mirror.ts'
import { Clients } from './clients.ts'
import { brokerFaults, deleteRandomRecords, type Event, linkFaults, runEvents, topicChanges } from './events.ts'
import { failOver, type LostTail, requireRetainedRecords } from './failover.ts'
import { type Model, partitionIn } from './model.ts'
import { control, expectStatus, promote } from './operator.ts'
import { withoutSpaceToSave } from './records/disk-faults.ts'
import { divergedRecords, expectFailoverWarnings, promoteAndRecreate } from './records/divergence.ts'
import { barelyCatchUp } from './records/lag.ts'
import { sendSecondBatch } from './records/pipelining.ts'
import { isolateSourceLeader } from './records/stale-source.ts'
import { checkPrimary, isJustified, settle } from './settle.ts'

const SLOW_DISK_MS = 500
const REVERSAL_OPTIONS = { timeout: 10_000, wait: 30_000 }
const FAULTS_MS_MAX = 2_000
/** A promotion watches the source's end offsets for at least this long. */
const PROMOTION_CHECKS_MS = 500

/** Producers stop at the source. If their topics exist at the target, they start there before the promotion. */
export async function promotePlanned(model: Model, clients: Clients): Promise<void> {
  const { primary: source, secondary: target, topics, random } = model
  await clients.stop()
  if (mayHaveFailures(model)) await settle(model)
  else if (model.has('lag')) await barelyCatchUp(model, false)
  const isolated = model.has('stale-leader') ? await isolateSourceLeader(model) : null
  const startsEarly = !model.has('standby') && topics.every(({ name }) => target.image.topicByName(name) !== undefined)
  model.isMirroring = false
  model.count('planned promotions')
  if (startsEarly) swapRoles(model)
  const waiting = startsEarly ? new Clients(model) : null
  const forgotten = random.pick(topics).ledgers[0] as PartitionLedger
  const secondBatch = sendSecondBatch(model, target, forgotten)
  let lateWrite = Promise.resolve(-1)
  await underFaults(model, [source, target], async () => {
    if (!startsEarly && model.has('delete-records')) await deleteRandomRecords(model)
    lateWrite = writeLate(model, source, forgotten)
    if (startsEarly && random.chance(isolated === null ? 0.5 : 0.8))
      await promote(model, target, false, [(isolated ?? random.pick(topics)).name])
    await promote(model, target, false)
  })
  if (!startsEarly) swapRoles(model)
  await secondBatch
  await waiting?.stop()
  const { name } = forgotten.topic
  const isCopied = (await lateWrite) < (target.image.topicByName(name)?.mirror?.promotion?.endOffsets[0] ?? 0)
  model.count(isCopied ? 'copied late writes' : 'reported late writes')
  await checkPrimary(model)
  await expectStatus(model, target, isCopied ? 'health' : `only the late write to ${name}`, ({ problems }) => {
    const subjects = problems.filter(problem => !isJustified(model, problem)).map(({ subject }) => subject)
    return subjects.join() === (isCopied ? '' : name)
  })
}

/** A forgotten producer writes a record to the source, often as the promotion begins. Resolves with its offset. */
async function writeLate(model: Model, source: SimCluster, ledger: PartitionLedger): Promise<number> {
  const session = source.session()
  const { random } = model
  const entry = ledger.newEntry(random, { outcome: 'committing' })
  const delay = source.sleep(PROMOTION_CHECKS_MS + random.between(0, random.pick([30, 300, 3_000])))
  const producer = { ...(await initProducerId(session, null)), baseSequence: 0 }
  const request = { records: builderOf([entry], session.clock.wallMs()).build(producer), transactionalId: null }
  await (random.chance(0.3) ? slowMetadataCommit(model.sim.other(source)) : delay)
  return (await retrying(session, () => produce(session, partitionIn(source, ledger), request))).baseOffset
}

/** Slows the disks, and resolves during the next metadata commit, which is usually the first step of the promotion. */
async function slowMetadataCommit(cluster: SimCluster): Promise<void> {
  await cluster.sleep(PROMOTION_CHECKS_MS)
  const untilMs = cluster.nowMs + FAULTS_MS_MAX
  cluster.diskMsMax = SLOW_DISK_MS
  while (cluster.isQuorumSettled && cluster.nowMs < untilMs) await cluster.sleep(5)
  cluster.resetDiskLatency()
}

/** The old primary's clients keep writing for as long as that cluster runs. */
export async function promoteForced(model: Model, clients: Clients): Promise<LostTail[]> {
  const { sim, primary, secondary, random } = model
  const disaster = random.pick(['power loss', 'cut link', 'none'])
  await clients.stopGroups(secondary)
  if (model.has('lag') && random.chance(0.5)) {
    await clients.stop()
    await barelyCatchUp(model, true)
    await control(model, 'pause')
  } else if (random.chance(0.6)) await fallBehind(model)
  model.count('forced promotions', `after: ${disaster}`)
  if (disaster === 'power loss') await primary.stop('power', ...primary.ids)
  if (disaster === 'cut link') sim.cutLink()
  await expectFailoverWarnings(model)
  if (model.has('recreate') && random.chance(0.5)) await promoteAndRecreate(model)
  const changes = disaster === 'none' ? topicChanges(model) : []
  await withoutSpaceToSave(model, secondary, () =>
    underFaults(model, [secondary], () => promote(model, secondary, true), changes)
  )
  clients.kill()
  const tails = failOver(model)
  model.isMirroring = false
  swapRoles(model)
  await checkPrimary(model)
  await requireRetainedRecords(model)
  return tails
}

/** Stalls the copy on some brokers while the primary changes, and sometimes lets it begin to catch up. */
async function fallBehind(model: Model): Promise<void> {
  const { sim, primary, secondary, random } = model
  const hosts = secondary.ids.filter(() => random.chance(0.5)).map(remoteNameOf)
  model.count('stalls before a failover', hosts.join())
  for (const host of hosts) primary.tcp.blockedHosts.add(host)
  await runEvents(model, 2 * FAULTS_MS_MAX, [topicChanges(model)])
  if (random.chance(0.5)) return
  sim.restoreLink()
  for (const host of hosts)
    for (const id of primary.ids) for (const each of primary.tcp.between(host, nameOf(id))) each.reset()
  await model.pause(1_000)
}

/** Groups stop first. Producers keep writing until the switch fences their topics. */
export async function switchRoles(model: Model, running: Clients): Promise<void> {
  if (mayHaveFailures(model)) {
    await running.stop()
    await settle(model)
  } else await running.stopGroups(model.primary)
  if (model.has('cancellation')) await cancelSwitch(model)
  model.count('switches')
  await underFaults(model, [model.primary, model.secondary], () => reverse(model, mirrorSwitch, model.secondary))
  running.kill()
  swapRoles(model)
}

/** Kills a switch after the demotion. If its cancellation succeeds, only the primary may be writable. */
async function cancelSwitch(model: Model): Promise<void> {
  const { primary, secondary, random } = model
  const ledger = model.topics[0]?.ledgers[0] as PartitionLedger
  const stateIn = ({ image }: SimCluster): string | undefined => image.topicByName(ledger.topic.name)?.mirror?.state
  const process = secondary.newProcess()
  void secondary.runCommand(mirrorSwitch, [MIRROR], REVERSAL_OPTIONS, process).then(() => (process.isOver = true))
  while (!process.isOver && stateIn(primary) !== 'demoted') await primary.sleep(20)
  await model.pause(random.pick([100, 1_000]))
  process.isOver = true
  if (!(await secondary.runCommand(mirrorSwitch, [MIRROR], { ...REVERSAL_OPTIONS, cancel: true }))) return
  model.count('cancelled switches')
  // A promotion that the cancellation has not stopped needs an idle source to pass its checks.
  await primary.sleep(2 * PROMOTION_CHECKS_MS)
  const [session, tasks] = [primary.session(), new Tasks()]
  tasks.start('a write after the cancelled switch', () => new IdempotentProducer(session, ledger).write(1))
  await model.eventually('CLIENT_HANGS', () => tasks.problem())
  holds(stateIn(secondary) === 'mirroring', 'WRITABLE', () => 'the standby is promoted after a cancelled switch')
  session.end('kill')
}

/** Makes the old primary a standby. It must save the acknowledged records that the failover has lost. */
export async function rejoin(model: Model, tails: readonly LostTail[]): Promise<void> {
  const { sim, primary, secondary } = model
  model.count('rejoins')
  sim.restoreLink()
  secondary.start(...secondary.ids)
  if (model.has('delete-records')) await deleteAtOldPrimary(model)
  const checkGroup = model.has('groups') && tails[0] ? await commitBeyond(secondary, tails[0]) : null
  const checkDiverged = await divergedRecords(model)
  await withoutSpaceToSave(model, secondary, () =>
    underFaults(model, [primary, secondary], () => reverse(model, mirrorRejoin, primary))
  )
  model.isMirroring = true
  await settle(model)
  await checkGroup?.()
  checkDiverged(savedRecords(secondary))
  await model.eventually('NOT_SAVED', () => {
    const saved = savedRecords(secondary)
    const [lost] = tails.flatMap(({ ledger, fromOffset }) =>
      ledger.isUnchecked
        ? []
        : ledger.required().filter(({ offset, id }) => offset >= fromOffset && !saved.includes(id))
    )
    return lost === undefined ? null : `the old primary has not saved ${lost.id} of offset ${lost.offset}`
  })
}

/** A forgotten application deletes records that were copied. The new primary's ledger still requires them. */
async function deleteAtOldPrimary(model: Model): Promise<void> {
  const { primary, secondary, topics, random } = model
  await model.eventually('NOT_HEALED', () => secondary.healthProblem({ isBusy: true }))
  for (const ledger of topics.flatMap(({ ledgers }) => ledgers).filter(() => random.chance(0.3))) {
    const copiedEnd = primary.image.topicById(ledger.topic.id)?.mirror?.promotion?.endOffsets[ledger.index] ?? 0
    await secondary.admin.deleteRecords(partitionIn(secondary, ledger), random.between(0, copiedEnd))
  }
}

/**
 * A group that only the old primary has consumes a lost record, if there is one. Returns the check that the rejoin has
 * lowered its offset, which would otherwise skip the new primary's records.
 */
async function commitBeyond(
  cluster: SimCluster,
  { ledger, fromOffset }: LostTail
): Promise<(() => Promise<void>) | null> {
  if (ledger.isUnchecked || ledger.required().every(({ offset }) => offset < fromOffset)) return null
  const session = cluster.session()
  const groupId = `forgotten ${session.name}`
  const commit = { topic: ledger.topic.name, partition: ledger.index, offset: fromOffset + 1 }
  await retrying(session, async () => {
    const [failure] = await commitOffsets(session.client, groupId, [commit])
    if (failure !== undefined) throw failure.error
  })
  return async () => {
    const [group] = await retrying(session, () => fetchCommitted(session.client, [groupId]))
    const { offset = 0 } = group?.offsets.find(({ topic }) => topic === commit.topic) ?? {}
    holds(offset <= fromOffset, 'GROUP_SKIPS', () => `group ${groupId} keeps offset ${offset} after the rejoin`)
  }
}

function savedRecords(cluster: SimCluster): Buffer {
  const files = cluster.ids.flatMap(id =>
    cluster
      .files(id)
      .filter(({ path, isDirectory }) => !isDirectory && /stray|-saved-/.test(path))
      .map(({ path }) => cluster.machine(id).readFile(path))
  )
  const segments = [...cluster.image.topics()].flatMap(({ id, name }) =>
    [...cluster.store.objects].flatMap(([path, bytes]) =>
      name.includes('-saved-') && path.includes(Buffer.from(id, 'base64url').toString('hex')) ? [bytes] : []
    )
  )
  return Buffer.concat([...files, ...segments])
}

/** Runs the command until the mirror has left `cluster`. The first run is sometimes killed. */
async function reverse(model: Model, command: typeof mirrorSwitch, cluster: SimCluster): Promise<void> {
  if (model.has('crashes') && model.random.chance(0.5)) {
    const process = cluster.newProcess()
    void cluster.runCommand(command, [MIRROR], REVERSAL_OPTIONS, process)
    await model.pause(model.random.pick([200, 3_000]))
    process.isOver = true
  }
  await model.eventually('NOT_REVERSED', async () => {
    await cluster.runCommand(command, [MIRROR], REVERSAL_OPTIONS)
    const failure = cluster.trace.lines().findLast(line => line.includes(command.name))
    return cluster.image.mirrors.links.has(MIRROR) ? `${command.name} is not done: ${failure}` : null
  })
}

function mayHaveFailures({ topics }: Model): boolean {
  return topics.some(({ causes }) => causes.size > 0)
}

async function underFaults(
  model: Model,
  clusters: readonly SimCluster[],
  operation: () => Promise<void>,
  changes: readonly Event[] = []
): Promise<void> {
  const lists = [...clusters.map(cluster => brokerFaults(model, cluster)), clusters.length > 1 ? linkFaults(model) : []]
  await Promise.all([
    runEvents(model, FAULTS_MS_MAX, [...lists, changes]),
    model.pause(model.random.pick([50, 1_000])).then(operation)
  ])
}

function swapRoles(model: Model): void {
  const primary = model.secondary
  model.primary = primary
  model.served.clear()
  model.missed.skippingCopies.clear()
  for (const group of model.groups) group.home = primary
  for (const topic of model.topics) {
    const image = primary.image.topicByName(topic.name)
    holds(image !== undefined, 'LOST', () => `the new primary lacks ${topic.name}`)
    topic.id = image.id
  }
}
