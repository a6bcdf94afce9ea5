// Decommissions a broker: reassigns its partitions, unregisters it, and waits until it has left the metadata quorum.
import { check } from '@streambus/client'
import { Errors, unregisterBrokerApi } from '@streambus/protocol'
import { BrokerError, type ClusterClient, sleep } from '@streambus/wire-client'
import { counted } from '../format.ts'
import {
  type ClusterState,
  type PartitionState,
  partitionName,
  readClusterState,
  readReassignments,
  readStateForChange
} from './cluster-state.ts'
import { abbreviatedList } from './diagnose-cluster.ts'
import { electLeaders } from './elections.ts'
import { readQuorum } from './quorum.ts'
import {
  awaitReassignments,
  candidatesOf,
  finalAssignment,
  type ReassignmentPlan,
  submitReassignments,
  withBytesToCopy
} from './reassignments.ts'
import { planReplicas } from './replica-plan.ts'

export interface DecommissionOptions {
  /** Accepts the loss of records that only this broker has. */
  readonly isUnclean: boolean
  /** Allows planning without a metadata quorum. `confirm` must then return false. */
  readonly isDryRun: boolean
  /** Asks for confirmation of the plan. Called once, before the first change. */
  readonly confirm: (plan: ReassignmentPlan) => Promise<boolean>
  /** Receives progress messages and warnings. */
  readonly notify: (message: string) => void
}

/** Limits the reassignment rounds, which repeat because new topics may be placed on the broker in the meantime. */
const ROUNDS_MAX = 5
const VOTER_REMOVAL_TIMEOUT_MS = 15_000
const POLL_MS = 100

/** Resolves with null if the plan is not confirmed. Running it again resumes an interrupted decommission. */
export async function decommissionBroker(cluster: ClusterClient, id: number, options: DecommissionOptions) {
  let moved = 0
  for (let round = 0; ; round++) {
    const state = await readStateForChange(cluster, options.isDryRun)
    const plan = await planDecommission(options, cluster, state, id)
    const isRegistered = state.brokers.some(broker => broker.id === id)
    const isDone =
      !isRegistered && plan.moves.length === 0 && (round > 0 || offlinePartitionsOn(state, id).length === 0)
    if (isDone) return { moved, wasMember: round > 0 || moved > 0 }
    if (round === 0 && !(await options.confirm(plan))) return null
    await reassignReplicas(options, cluster, state, { id, plan })
    moved += plan.moves.length
    if (!isRegistered || (await unregister(cluster, state, { id, isLast: round >= ROUNDS_MAX }))) {
      await awaitVoterRemoval(options, cluster, id)
      if (round < ROUNDS_MAX && isStillInUse(await readClusterState(cluster), id)) continue
      return { moved, wasMember: true }
    }
  }
}

/** Throws BrokerError if the broker holds the only replica of a partition. */
async function planDecommission(
  options: DecommissionOptions,
  cluster: ClusterClient,
  state: ClusterState,
  id: number
): Promise<ReassignmentPlan> {
  const targets = state.brokers.filter(broker => broker.isThere && broker.id !== id)
  if (targets.length === 0) {
    const remedy = 'add another broker first, or stop this one and delete its data'
    throw new BrokerError(Errors.INVALID_REQUEST, `broker ${id}`, `it is the only live broker: ${remedy}`)
  }
  const offlinePartitions = offlinePartitionsOn(state, id)
  if (offlinePartitions.length > 0 && !options.isUnclean) {
    requireNoOtherReplicaDown(state, offlinePartitions, id)
    const problem = `it is down, and no other broker has the records of ${abbreviatedList(offlinePartitions.map(partitionName))}`
    const remedy = 'restart it, or discard these records with --unclean'
    throw new BrokerError(Errors.INVALID_REQUEST, `broker ${id}`, `${problem}; ${remedy}`)
  }
  const isChosen = ({ replicas }: { readonly replicas: readonly number[] }): boolean => replicas.includes(id)
  const candidates = { brokers: candidatesOf(targets), down: candidatesOf(otherDownBrokers(state, id)) }
  const partitions = finalAssignment(state)
  const moves = planReplicas({ ...candidates, partitions, isChosen, replicationFactor: null, isSpread: false })
  const plan = await withBytesToCopy(cluster, state, moves)
  if (state.brokers.some(broker => broker.id === id && broker.isThere)) requireOthersLive(state, plan, id)
  return plan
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

function otherDownBrokers({ brokers }: ClusterState, id: number): ClusterState['brokers'] {
  return brokers.filter(broker => !broker.isThere && broker.id !== id)
}

/** Throws BrokerError if another broker is down and the plan would leave a partition with fewer live replicas. */
function requireOthersLive(state: ClusterState, { moves }: ReassignmentPlan, id: number): void {
  const isNeeded = ({ id: otherId }: { readonly id: number }): boolean =>
    moves.some(({ replicas, target }) => target.includes(otherId) || target.length < replicas.length)
  const requiredBroker = otherDownBrokers(state, id).find(isNeeded)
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
  options: DecommissionOptions,
  cluster: ClusterClient,
  state: ClusterState,
  { id, plan }: { readonly id: number; readonly plan: ReassignmentPlan }
): Promise<void> {
  // An earlier run may have started some of the reassignments.
  const ongoingRemovals = state.moves.filter(({ removing }) => removing.includes(id))
  if (plan.moves.length + ongoingRemovals.length === 0) return
  await submitReassignments(cluster, plan.moves)
  const offlinePartitions = offlinePartitionsOn(state, id)
  const isLive = state.brokers.some(broker => broker.id === id && broker.isThere)
  // Unregister the dead broker before the election. While it is registered, the controller waits for it to return with
  // its records and does not elect an empty replica.
  if (offlinePartitions.length > 0 && !isLive) await unregister(cluster, state, { id, isLast: true })
  if (offlinePartitions.length > 0) await electLeaders(cluster, offlinePartitions, { isUnclean: true })
  const reassignments = [...plan.moves, ...ongoingRemovals]
  const blockedPartitions =
    isLive || otherDownBrokers(state, id).length === 0 ? new Set() : await blockedByDownBrokers(cluster, id)
  const unblockedReassignments = reassignments.filter(each => !blockedPartitions.has(partitionName(each)))
  await awaitReassignments(cluster, unblockedReassignments, options.notify)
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
  cluster: ClusterClient,
  { brokers }: ClusterState,
  { id, isLast }: { readonly id: number; readonly isLast: boolean }
): Promise<boolean> {
  const { id: otherId } = brokers.find(broker => broker.isThere && broker.id !== id) as { id: number }
  // Send the request to another broker, because the decommissioned broker shuts down when it is unregistered.
  const response = await cluster.retry(async () =>
    (await cluster.node(otherId)).send(unregisterBrokerApi, { brokerId: id })
  )
  if (response.errorCode === Errors.BROKER_ID_NOT_REGISTERED.code) return true
  if (response.errorCode === Errors.INVALID_REQUEST.code && !isLast) return false
  check(`broker ${id}`, response)
  return true
}

/** Waits until the broker is no longer a voter. Stopping it earlier could cost the quorum its majority. */
async function awaitVoterRemoval(options: DecommissionOptions, cluster: ClusterClient, id: number): Promise<void> {
  const deadlineMs = cluster.clock.monotonicMs() + VOTER_REMOVAL_TIMEOUT_MS
  while ((await readQuorum(cluster))?.voters.some(voter => voter.id === id) === true) {
    if (cluster.clock.monotonicMs() > deadlineMs) {
      const remedy = 'do not stop it until `streambus quorum describe` no longer lists it as a voter'
      return options.notify(`broker ${id} is still a voter in the metadata quorum: ${remedy}`)
    }
    await sleep(cluster.clock, POLL_MS)
  }
}
