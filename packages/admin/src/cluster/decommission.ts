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
  /** Called once, before the first change. */
  readonly confirm: (plan: ReassignmentPlan) => Promise<boolean>
  /** Receives progress messages and warnings. */
  readonly notify: (message: string) => void
}

/** New topics may be placed on the broker while its partitions are reassigned. */
const ROUNDS_MAX = 5
const VOTER_REMOVAL_TIMEOUT_MS = 15_000
const POLL_MS = 100

/** Resolves with null if the plan is not confirmed. Running it again resumes an interrupted decommission. */
export async function decommissionBroker(cluster: ClusterClient, id: number, options: DecommissionOptions) {
  let moved = 0
  for (let round = 0; ; round++) {
    const state = await readStateForChange(cluster, options.isDryRun)
    const plan = await planDecommission(options, cluster, state, id)
    const isKnown = state.brokers.some(broker => broker.id === id)
    const isDone = !isKnown && plan.moves.length === 0 && (round > 0 || offlinePartitionsOn(state, id).length === 0)
    if (isDone) return { moved, wasMember: round > 0 || moved > 0 }
    if (round === 0 && !(await options.confirm(plan))) return null
    await reassignReplicas(options, cluster, state, { id, plan })
    moved += plan.moves.length
    if (!isKnown || (await unregister(cluster, state, { id, isLast: round >= ROUNDS_MAX }))) {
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
  const lost = offlinePartitionsOn(state, id)
  if (lost.length > 0 && !options.isUnclean) {
    requireNoOtherHolder(state, lost, id)
    const what = `it is down, and no other broker has the records of ${abbreviatedList(lost.map(partitionName))}`
    const remedy = 'restart it, or discard these records with --unclean'
    throw new BrokerError(Errors.INVALID_REQUEST, `broker ${id}`, `${what}; ${remedy}`)
  }
  const isChosen = ({ replicas }: { readonly replicas: readonly number[] }): boolean => replicas.includes(id)
  const candidates = { brokers: candidatesOf(targets), down: candidatesOf(othersDown(state, id)) }
  const partitions = finalAssignment(state)
  const moves = planReplicas({ ...candidates, partitions, isChosen, replicationFactor: null, isSpread: false })
  const plan = await withBytesToCopy(cluster, state, moves)
  if (state.brokers.some(broker => broker.id === id && broker.isThere)) requireOthersLive(state, plan, id)
  return plan
}

/**
 * A broker that is down can be unregistered with replicas that the plan has missed, such as those of a new topic. If it
 * was restarting, it registers again.
 */
function isStillInUse({ brokers, partitions, moves }: ClusterState, id: number): boolean {
  if (brokers.some(broker => broker.id === id)) return true
  const leaving = new Set(moves.filter(({ removing }) => removing.includes(id)).map(partitionName))
  return partitions.some(partition => partition.replicas.includes(id) && !leaving.has(partitionName(partition)))
}

function othersDown({ brokers }: ClusterState, id: number): ClusterState['brokers'] {
  return brokers.filter(broker => !broker.isThere && broker.id !== id)
}

/** A live broker keeps its replicas while another broker that the partition needs is down. Throws BrokerError. */
function requireOthersLive(state: ClusterState, { moves }: ReassignmentPlan, id: number): void {
  const isNeeded = ({ id: other }: { readonly id: number }): boolean =>
    moves.some(({ replicas, target }) => target.includes(other) || target.length < replicas.length)
  const needed = othersDown(state, id).find(isNeeded)
  if (needed === undefined) return
  const remedy = `start it first; if it will not return, run \`streambus cluster leave ${needed.id}\` first`
  const reason = `it is down, and partitions of broker ${id} would have fewer live replicas without it`
  throw new BrokerError(Errors.REPLICA_NOT_AVAILABLE, `broker ${needed.id}`, `${reason}: ${remedy}`)
}

/** An unclean election would discard records that another broker brings back when it restarts. Throws BrokerError. */
function requireNoOtherHolder(state: ClusterState, offline: readonly PartitionState[], id: number): void {
  for (const { id: other } of othersDown(state, id)) {
    const held = offline.filter(({ replicas }) => replicas.includes(other))
    if (held.length === 0) continue
    const reason = `it is down, and may have the records of ${abbreviatedList(held.map(partitionName))}`
    const remedy = 'start it first; if it will not return, --unclean discards the records of all offline partitions'
    throw new BrokerError(Errors.REPLICA_NOT_AVAILABLE, `broker ${other}`, `${reason}: ${remedy} of broker ${id}`)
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
  const leaving = state.moves.filter(({ removing }) => removing.includes(id))
  if (plan.moves.length + leaving.length === 0) return
  await submitReassignments(cluster, plan.moves)
  const lost = offlinePartitionsOn(state, id)
  const isLive = state.brokers.some(broker => broker.id === id && broker.isThere)
  // The controller elects no empty replica while a registered broker may return with the records.
  if (lost.length > 0 && !isLive) await unregister(cluster, state, { id, isLast: true })
  if (lost.length > 0) await electLeaders(cluster, lost, { isUnclean: true })
  const started = [...plan.moves, ...leaving]
  const pending = isLive || othersDown(state, id).length === 0 ? new Set() : await blockedByDownBrokers(cluster, id)
  const awaited = started.filter(each => !pending.has(partitionName(each)))
  await awaitReassignments(cluster, awaited, options.notify)
  const count = (await readReassignments(cluster)).filter(each => pending.has(partitionName(each))).length
  if (count === 0) return
  const what = `${counted(count, 'reassignment')} may not complete until the other brokers that are down return or leave`
  options.notify(`${what}; see \`streambus cluster status\``)
}

/**
 * Partitions whose target includes another broker that is down. They may stay below the minimum ISR until that broker
 * leaves too, so waiting for them would make it impossible to remove two dead brokers.
 */
async function blockedByDownBrokers(cluster: ClusterClient, id: number): Promise<ReadonlySet<string>> {
  const state = await readClusterState(cluster)
  const down = othersDown(state, id).map(broker => broker.id)
  const pending = finalAssignment(state).filter(({ replicas }) => replicas.some(replica => down.includes(replica)))
  return new Set(pending.map(partitionName))
}

/** False if the broker received new partitions in the meantime. */
async function unregister(
  cluster: ClusterClient,
  { brokers }: ClusterState,
  { id, isLast }: { readonly id: number; readonly isLast: boolean }
): Promise<boolean> {
  const { id: other } = brokers.find(broker => broker.isThere && broker.id !== id) as { id: number }
  // Use another broker: this one shuts down when it is unregistered.
  const response = await cluster.retry(async () =>
    (await cluster.node(other)).send(unregisterBrokerApi, { brokerId: id })
  )
  if (response.errorCode === Errors.BROKER_ID_NOT_REGISTERED.code) return true
  if (response.errorCode === Errors.INVALID_REQUEST.code && !isLast) return false
  check(`broker ${id}`, response)
  return true
}

/** Stopping the broker while it is still a voter could cost the quorum its majority. */
async function awaitVoterRemoval(options: DecommissionOptions, cluster: ClusterClient, id: number): Promise<void> {
  const untilMs = cluster.clock.monotonicMs() + VOTER_REMOVAL_TIMEOUT_MS
  while ((await readQuorum(cluster))?.voters.some(voter => voter.id === id) === true) {
    if (cluster.clock.monotonicMs() > untilMs) {
      const remedy = 'do not stop it until `streambus quorum describe` no longer lists it as a voter'
      return options.notify(`broker ${id} is still a voter in the metadata quorum: ${remedy}`)
    }
    await sleep(cluster.clock, POLL_MS)
  }
}
