// Decommissions brokers: reassigns their partitions, unregisters them, and waits until they are no longer voters.

import { counted } from '@streambus/base/format'
import { check } from '@streambus/client'
import { Errors, listDeletedTopicsApi, unregisterBrokerApi } from '@streambus/protocol'
import { BrokerError, type ClusterClient, sleep } from '@streambus/wire-client'
import { viaAnyBroker } from '../requests/sender.ts'
import { isInternalTopic } from '../requests/topics.ts'
import { leavingIdsOf, readBalance } from './balance.ts'
import {
  type ClusterState,
  describeCluster,
  type PartitionState,
  partitionName,
  readClusterState,
  readReassignments,
  readStateForChange
} from './cluster-state.ts'
import { abbreviatedList } from './diagnose-cluster.ts'
import { electLeaders } from './elections.ts'
import { LeavingBrokers, type LeavingOptions } from './leaving-brokers.ts'
import { readQuorum } from './quorum.ts'
import {
  awaitReassignments,
  candidatesOf,
  finalAssignment,
  type ReassignmentPlan,
  submitReassignments,
  withBytesToCopy
} from './reassignments.ts'
import { type HeldPartition, type PlannedMove, planReplicas } from './replica-plan.ts'

export interface DecommissionOptions extends LeavingOptions {
  /** Accepts the loss of records that only this broker has. */
  readonly isUnclean: boolean
  /** Fails instead of lowering the replication factor of a user's topic, or of returning while a broker is a voter. */
  readonly isStrict?: boolean
  /** Allows planning without a metadata quorum. `confirm` must then return false. */
  readonly isDryRun: boolean
  /** Asks for confirmation of the plan. Called once, before the first change. */
  readonly confirm: (plan: ReassignmentPlan) => Promise<boolean>
}

interface Decommission extends DecommissionOptions {
  /** The brokers that must not get replicas: those of this decommission, and of any other that is in progress. */
  readonly leavingIds: readonly number[]
  readonly leaving: LeavingBrokers
}

interface DecommissionResult {
  /** The number of partitions that were reassigned away from the broker. */
  readonly moved: number
  readonly wasMember: boolean
}

/** Limits the reassignment rounds, which repeat because new topics may be placed on the broker in the meantime. */
const ROUNDS_MAX = 5
const VOTER_REMOVAL_TIMEOUT_MS = 15_000
const POLL_MS = 100

/** `decommissionBrokers` for one broker. */
export async function decommissionBroker(
  cluster: ClusterClient,
  id: number,
  options: DecommissionOptions
): Promise<DecommissionResult | null> {
  return (await decommissionBrokers(cluster, [id], options))?.get(id) ?? null
}

/** Resolves with null if the plan is not confirmed. Running it again resumes an interrupted decommission. */
export async function decommissionBrokers(
  cluster: ClusterClient,
  ids: readonly number[],
  options: DecommissionOptions
): Promise<ReadonlyMap<number, DecommissionResult> | null> {
  const state = await readStateForChange(cluster, options.isDryRun, options.notify)
  const balance = await readBalance(cluster, state)
  const leaving = new LeavingBrokers(cluster, options, leavingIdsOf(balance))
  const decommission = { ...options, leaving, leavingIds: [...ids, ...leavingIdsOf(balance)] }
  const plan = await planDecommission(decommission, cluster, state, ids)
  const memberIds = ids.filter(id => isStillInUse(state, id) || offlinePartitionsOn(state, id).length > 0)
  if (memberIds.length > 0) await warnOfDeletedTopics(options, cluster, memberIds)
  if (memberIds.length > 0 && !(await options.confirm(plan))) return null
  const liveIds = ids.filter(id => isLive(state, id))
  if (balance !== null) await leaving.mark(ids.filter(id => state.brokers.some(broker => broker.id === id)))
  // A bootstrap broker may exit before the other brokers are decommissioned.
  for (const broker of state.brokers) if (ids.includes(broker.id)) cluster.avoid(broker)
  const moves = [...plan.moves]
  for (const id of memberIds) if (!liveIds.includes(id)) moves.push(...(await removeBroker(decommission, cluster, id)))
  // The controller drains at the pace of balancing, but only partitions with a leader, and while all brokers are live.
  const canDrain = balance !== null && liveIds.every(id => offlinePartitionsOn(state, id).length === 0)
  for (let remainingIds = liveIds; remainingIds.length > 0;) {
    const { brokers } = await describeCluster(cluster)
    const isDraining = canDrain && brokers.every(broker => broker.isThere || remainingIds.includes(broker.id))
    const id = await leaving.awaitNext(remainingIds, { isDraining })
    remainingIds = remainingIds.filter(each => each !== id)
    // Check again, because a drain can take hours. A restart during it must not cause the loss of available records.
    const isUnclean = options.isUnclean && offlinePartitionsOn(state, id).length > 0
    moves.push(...(await removeBroker({ ...decommission, isUnclean }, cluster, id)))
  }
  if (memberIds.length > 1) await requireNotRejoined(cluster, memberIds)
  // An earlier run may have unregistered a broker that is still a voter.
  if (options.isStrict) for (const id of ids) await awaitVoterRemoval(options, cluster, id)
  const movedFrom = (id: number): number =>
    new Set(moves.filter(({ replicas }) => replicas.includes(id)).map(partitionName)).size
  return new Map(ids.map(id => [id, { moved: movedFrom(id), wasMember: memberIds.includes(id) }]))
}

/** The replicas of a deleted topic cannot be reassigned, so they are lost with their broker. */
async function warnOfDeletedTopics(
  { notify }: DecommissionOptions,
  cluster: ClusterClient,
  ids: readonly number[]
): Promise<void> {
  const sender = viaAnyBroker(cluster)
  if ((await sender.versionOf(listDeletedTopicsApi)) === null) return
  const response = await sender.send(listDeletedTopicsApi, { leavingBrokers: ids }).catch(() => null)
  if (response?.errorCode === Errors.UNSUPPORTED_VERSION.code) return
  const subject = `broker ${ids.join(', ')}`
  if (response?.errorCode !== Errors.NONE.code)
    return notify(`cannot check whether ${subject} has the last replica of a deleted topic`)
  const { topics, topicsAtRisk } = response
  const names = topicsAtRisk ?? topics.map(({ name }) => name)
  if (names.length === 0) return
  const problem = `${topicsAtRisk === null ? 'may have' : 'has'} the last replica of ${counted(names.length, 'deleted topic')}`
  notify(`${subject} ${problem}: ${names.join(', ')}. To keep the records, run \`streambus topic undelete\` first`)
}

/** A broker that was unregistered while it was down joins again if it starts while the other brokers are drained. */
async function requireNotRejoined(cluster: ClusterClient, ids: readonly number[]): Promise<void> {
  const rejoined = (await readClusterState(cluster)).brokers.find(({ id }) => ids.includes(id))
  if (rejoined === undefined) return
  const problem = 'it has restarted and joined again: repeat the command'
  throw new BrokerError(Errors.INVALID_REQUEST, `broker ${rejoined.id}`, problem)
}

/** Reassigns all remaining replicas of the broker at once, and unregisters it. Returns the reassignments. */
async function removeBroker(options: Decommission, cluster: ClusterClient, id: number): Promise<PlannedMove[]> {
  const moves: PlannedMove[] = []
  for (let round = 0; ; round++) {
    const state = await readStateForChange(cluster)
    const leavingIds = [id, ...(await options.leaving.withoutCancelled(options.leavingIds))]
    const plan = await planDecommission({ ...options, leavingIds }, cluster, state, [id])
    const isRegistered = state.brokers.some(broker => broker.id === id)
    if (round > 0 && !isRegistered && plan.moves.length === 0) return moves
    await reassignReplicas(options, cluster, state, { id, plan })
    moves.push(...plan.moves)
    if (isLive(state, id)) await options.leaving.awaitLive(id)
    if (!isRegistered || (await unregister(options, cluster, state, { id, isLast: round >= ROUNDS_MAX }))) {
      await awaitVoterRemoval(options, cluster, id)
      if (round >= ROUNDS_MAX || !isStillInUse(await readClusterState(cluster), id)) return moves
    }
  }
}

/** Throws BrokerError if the brokers cannot leave safely. */
async function planDecommission(
  options: Decommission,
  cluster: ClusterClient,
  state: ClusterState,
  ids: readonly number[]
): Promise<ReassignmentPlan> {
  const subject = `broker ${ids.join(', ')}`
  const targets = state.brokers.filter(({ id, isThere }) => isThere && !options.leavingIds.includes(id))
  if (targets.length === 0) {
    const remedy = 'add another broker first, or stop the cluster and delete its data'
    throw new BrokerError(Errors.INVALID_REQUEST, subject, `no live broker would remain: ${remedy}`)
  }
  if (!options.isUnclean) for (const id of ids) requireNoOfflinePartition(state, id)
  const isChosen = ({ replicas }: HeldPartition): boolean => replicas.some(id => ids.includes(id))
  const downBrokers = otherDownBrokers(state, ...ids)
  const candidates = { brokers: candidatesOf(targets), down: candidatesOf(downBrokers) }
  const partitions = finalAssignment(state)
  const moves = planReplicas({ ...candidates, partitions, isChosen, replicationFactor: null, isSpread: false })
  for (const id of ids) if (isLive(state, id)) requireOthersLive(downBrokers, moves, id)
  if (options.isStrict) requireSameReplicationFactor(moves, subject)
  return withBytesToCopy(cluster, state, moves)
}

function isLive({ brokers }: ClusterState, id: number): boolean {
  return brokers.some(broker => broker.id === id && broker.isThere)
}

function requireNoOfflinePartition(state: ClusterState, id: number): void {
  const offlinePartitions = offlinePartitionsOn(state, id)
  if (offlinePartitions.length === 0) return
  requireNoOtherReplicaDown(state, offlinePartitions, id)
  const names = abbreviatedList(offlinePartitions.map(partitionName))
  const problem = isLive(state, id)
    ? `there is no leader for ${names}; see \`streambus cluster status\`, or accept the loss of records with --unclean`
    : `it is down, and no other broker has the records of ${names}; restart it, or discard these records with --unclean`
  throw new BrokerError(Errors.INVALID_REQUEST, `broker ${id}`, problem)
}

/** Internal topics are exempt, because their replication factor follows the number of brokers. */
function requireSameReplicationFactor(moves: readonly PlannedMove[], subject: string): void {
  const shrinkingMoves = moves.filter(({ replicas, target }) => target.length < replicas.length)
  const topics = [...new Set(shrinkingMoves.map(({ topic }) => topic))].filter(topic => !isInternalTopic(topic))
  if (topics.length === 0) return
  const problem = `too few brokers would remain for the replication factor of ${abbreviatedList(topics)}`
  const remedy = 'lower it first with `streambus cluster reassign TOPIC --replicas N`'
  throw new BrokerError(Errors.INVALID_REPLICATION_FACTOR, subject, `${problem}: ${remedy}`)
}

/**
 * Whether the broker is still registered or assigned replicas. The plan may have missed replicas, such as those of a
 * new topic, and a broker that was only restarting registers again.
 */
function isStillInUse({ brokers, partitions, moves }: ClusterState, id: number): boolean {
  if (brokers.some(broker => broker.id === id)) return true
  const removalPartitions = new Set(moves.filter(({ removing }) => removing.includes(id)).map(partitionName))
  return partitions.some(
    partition => partition.replicas.includes(id) && !removalPartitions.has(partitionName(partition))
  )
}

function otherDownBrokers({ brokers }: ClusterState, ...ids: readonly number[]): ClusterState['brokers'] {
  return brokers.filter(broker => !broker.isThere && !ids.includes(broker.id))
}

/** Throws BrokerError if another broker is down and the plan would leave a partition with fewer live replicas. */
function requireOthersLive(downBrokers: ClusterState['brokers'], moves: readonly PlannedMove[], id: number): void {
  const isNeeded = ({ id: otherId }: { readonly id: number }): boolean =>
    moves.some(({ replicas, target }) => target.includes(otherId) || target.length < replicas.length)
  const requiredBroker = downBrokers.find(isNeeded)
  if (requiredBroker === undefined) return
  const remedy = `start it first; if it will not return, run \`streambus cluster leave ${requiredBroker.id}\` first`
  const reason = `it is down, and partitions of broker ${id} would have fewer live replicas without it`
  throw new BrokerError(Errors.REPLICA_NOT_AVAILABLE, `broker ${requiredBroker.id}`, `${reason}: ${remedy}`)
}

/** Throws BrokerError if another down broker may have records that an unclean election would discard. */
function requireNoOtherReplicaDown(
  state: ClusterState,
  offlinePartitions: readonly PartitionState[],
  id: number
): void {
  for (const { id: otherId } of otherDownBrokers(state, id)) {
    const hostedPartitions = offlinePartitions.filter(({ replicas }) => replicas.includes(otherId))
    if (hostedPartitions.length === 0) continue
    const reason = `it is down, and may have the records of ${abbreviatedList(hostedPartitions.map(partitionName))}`
    const remedy = 'start it first; if it will not return, --unclean discards the records of all offline partitions'
    throw new BrokerError(Errors.REPLICA_NOT_AVAILABLE, `broker ${otherId}`, `${reason}: ${remedy} of broker ${id}`)
  }
}

/** Offline partitions with a replica on the broker. */
function offlinePartitionsOn({ partitions }: ClusterState, id: number): readonly PartitionState[] {
  return partitions.filter(({ leader, replicas }) => leader < 0 && replicas.includes(id))
}

async function reassignReplicas(
  options: Decommission,
  cluster: ClusterClient,
  state: ClusterState,
  { id, plan }: { readonly id: number; readonly plan: ReassignmentPlan }
): Promise<void> {
  // An earlier run may have started some of the reassignments.
  const ongoingRemovals = state.moves.filter(({ removing }) => removing.includes(id))
  if (plan.moves.length + ongoingRemovals.length === 0) return
  await options.leaving.requireNotCancelled(id)
  await submitReassignments(cluster, plan.moves, { isPlanned: true })
  const offlinePartitions = offlinePartitionsOn(state, id)
  // Unregister the dead broker before the election. While it is registered, the controller waits for it to return with
  // its records and does not elect an empty replica.
  if (offlinePartitions.length > 0 && !isLive(state, id))
    await unregister(options, cluster, state, { id, isLast: true })
  if (offlinePartitions.length > 0) await electLeaders(cluster, offlinePartitions, { isUnclean: true })
  const reassignments = [...plan.moves, ...ongoingRemovals]
  const blockedPartitions =
    isLive(state, id) || otherDownBrokers(state, id).length === 0 ? new Set() : await blockedByDownBrokers(cluster, id)
  const unblockedReassignments = reassignments.filter(each => !blockedPartitions.has(partitionName(each)))
  await awaitReassignments(cluster, unblockedReassignments, options.notify, () =>
    options.leaving.requireNotCancelled(id)
  )
  const count = (await readReassignments(cluster)).filter(each => blockedPartitions.has(partitionName(each))).length
  if (count === 0) return
  const problem = `${counted(count, 'reassignment')} may not complete until the other brokers that are down return or leave`
  options.notify(`${problem}; see \`streambus cluster status\``)
}

/**
 * Partitions whose target replicas include another broker that is down. They may stay below the minimum ISR until that
 * broker is decommissioned too, so waiting for them would make it impossible to remove two dead brokers.
 */
async function blockedByDownBrokers(cluster: ClusterClient, id: number): Promise<ReadonlySet<string>> {
  const state = await readClusterState(cluster)
  const downIds = otherDownBrokers(state, id).map(broker => broker.id)
  const blockedPartitions = finalAssignment(state).filter(({ replicas }) =>
    replicas.some(replica => downIds.includes(replica))
  )
  return new Set(blockedPartitions.map(partitionName))
}

/** Unregisters the broker. Returns false if it was assigned new partitions in the meantime. */
async function unregister(
  { leaving }: Decommission,
  cluster: ClusterClient,
  { brokers }: ClusterState,
  { id, isLast }: { readonly id: number; readonly isLast: boolean }
): Promise<boolean> {
  await leaving.requireNotCancelled(id)
  const { id: otherId } = brokers.find(broker => broker.isThere && broker.id !== id) as { id: number }
  // Send the request to another broker, because the decommissioned broker shuts down when it is unregistered.
  const response = await cluster.retry(async () =>
    (await cluster.node(otherId)).send(unregisterBrokerApi, { brokerId: id })
  )
  if (response.errorCode === Errors.INVALID_REQUEST.code && !isLast) return false
  if (response.errorCode !== Errors.BROKER_ID_NOT_REGISTERED.code) check(`broker ${id}`, response)
  leaving.onUnregistered(id)
  return true
}

/** Waits until the broker is no longer a voter. Stopping it earlier could cost the quorum its majority. */
async function awaitVoterRemoval(options: DecommissionOptions, cluster: ClusterClient, id: number): Promise<void> {
  const deadlineMs = cluster.clock.monotonicMs() + VOTER_REMOVAL_TIMEOUT_MS
  while ((await readQuorum(cluster))?.voters.some(voter => voter.id === id) === true) {
    if (cluster.clock.monotonicMs() > deadlineMs) {
      const remedy = 'do not stop it until `streambus quorum describe` no longer lists it as a voter'
      const problem = `is still a voter in the metadata quorum: ${remedy}`
      if (options.isStrict) throw new BrokerError(Errors.REQUEST_TIMED_OUT, `broker ${id}`, `it ${problem}`)
      return options.notify(`broker ${id} ${problem}`)
    }
    await sleep(cluster.clock, POLL_MS)
  }
}
