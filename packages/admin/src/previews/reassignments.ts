// Plans reassignments, their cancellation, their throttle and the balancing switch, and reports their progress.

import { counted } from '@streambus/base/format'
import { CLUSTER_NAME } from '../acl/rule.ts'
import {
  type ChangeOf,
  ChangeRejected,
  type Plan,
  type Reassignment,
  type ReassignmentList
} from '../changes/changes.ts'
import { BALANCING_SWITCH, balancingUpdate } from '../cluster/balance.ts'
import {
  type Assignment,
  alterReassignments,
  planAssignment,
  REPLICATION_THROTTLE,
  type ReassignmentTarget,
  throttleUpdate,
  unchangedTargets
} from '../cluster/reassignments.ts'
import type { PlannedMove } from '../cluster/replica-plan.ts'
import { incrementalAlterConfigs } from '../requests/configs.ts'
import { TIMEOUT_MS } from '../requests/sender.ts'
import {
  authorizationError,
  errorText,
  type MetadataImage,
  type PartitionImage,
  requireConfigAccess,
  requirePermission,
  requireSuccess,
  requireTopic,
  type TaskContext,
  type TopicImage
} from './context.ts'
import { collectSizes, measure } from './replica-sizes.ts'
import { minIsrWarning } from './topic-warnings.ts'

const ERRORS_SHOWN = 10

type ReassignChange = ChangeOf<'reassign'>

export async function planReassignment(context: TaskContext, change: ReassignChange): Promise<Plan> {
  const assignment = assignmentOf(context, change)
  const moves = plannedMoves(assignment, change)
  const pins = (change.brokers === null ? [] : unchangedTargets(assignment, change.topics, moves)).filter(
    ({ topic, index }) => requireTopic(context, topic).partitions[index]?.isMovable === true
  )
  if (moves.length === 0) return planPins(context, change, pins)
  const partitionsToCopy = moves.map(({ topic, index, replicas, target }) => {
    const { id: topicId, partitions } = requireTopic(context, topic)
    const copies = target.filter(id => !replicas.includes(id)).length
    return { topicId, index, leader: partitions[index]?.leader ?? -1, copies }
  })
  return {
    change,
    differences: moves.map(({ topic, index, replicas, target }) => {
      return { name: `${topic}-${index}`, before: replicas.join(', '), after: target.join(', ') }
    }),
    warnings: reassignmentWarnings(context, moves),
    ...(context.isPreview && {
      volume: { action: 'copy', ...(await measure(context.replicaSizes, partitionsToCopy)) }
    }),
    basis: [...new Set(partitionsToCopy.map(({ topicId }) => topicId))],
    async apply() {
      await applyTargets(context, moves, change.brokers === null)
      await applyTargets(context, pins)
      return `Started the reassignment of ${counted(moves.length, 'partition')}.`
    }
  }
}

/** Plans a reassignment that moves no replica, and only pins partitions to their current brokers. */
function planPins(context: TaskContext, change: ReassignChange, pins: readonly ReassignmentTarget[]): Plan {
  if (pins.length === 0) throw new ChangeRejected('Nothing would change: the replicas are already placed this way.')
  return {
    change,
    differences: pins.map(({ topic, index, target }) => {
      return { name: `${topic}-${index}`, before: 'not pinned', after: `pinned to ${target?.join(', ')}` }
    }),
    warnings: ['No replica moves. Automatic balancing will no longer move these partitions.'],
    basis: [...new Set(pins.map(({ topic }) => requireTopic(context, topic).id))],
    async apply() {
      await applyTargets(context, pins)
      return `Pinned ${counted(pins.length, 'partition')}.`
    }
  }
}

export async function planCancellation(context: TaskContext, change: ChangeOf<'cancel-reassignment'>): Promise<Plan> {
  const movingPartitions = topicsOf(context, change.topics).chosen.flatMap(topic =>
    topic.partitions
      .filter(isReassigning)
      .map(partition => ({ topic, partition, name: `${topic.name}-${partition.index}` }))
  )
  if (movingPartitions.length === 0) throw new ChangeRejected('No reassignment is in progress.')
  const blockedPartitions = movingPartitions.filter(
    ({ topic, partition }) => !context.topicRules.canCancelReassignment(topic, partition)
  )
  return {
    change,
    differences: movingPartitions.map(({ name, partition }) => ({
      name,
      before: `moving to ${targetReplicas(partition).join(', ')}`,
      after: originalReplicas(partition).join(', ')
    })),
    warnings: [
      'Data copied so far is discarded. Partitions whose reassignment has completed stay on their new brokers.',
      ...blockedPartitions
        .slice(0, ERRORS_SHOWN)
        .map(({ name }) => `${name} cannot be cancelled: too few of its original replicas are in the ISR.`)
    ],
    async apply() {
      const targets = movingPartitions.map(({ topic, partition }) => ({
        topic: topic.name,
        index: partition.index,
        target: null
      }))
      await applyTargets(context, targets)
      return `Cancelled the reassignment of ${counted(movingPartitions.length, 'partition')}.`
    }
  }
}

export async function planThrottle(context: TaskContext, change: ChangeOf<'set-throttle'>): Promise<Plan> {
  requireConfigAccess(context)
  const before = throttleOf(context.image)?.toString() ?? null
  const after = change.bytesPerSecond?.toString() ?? null
  if (before === after) throw new ChangeRejected('Nothing would change: this throttle is already set.')
  const update = throttleUpdate(change.bytesPerSecond)
  if (context.isPreview) requireSuccess(await incrementalAlterConfigs(context.sender, [update], true))
  return {
    change,
    differences: [{ name: REPLICATION_THROTTLE, before, after }],
    warnings:
      after === null ? [] : ['A reassignment never completes if producers write faster than the throttle allows.'],
    async apply() {
      requireSuccess(await incrementalAlterConfigs(context.sender, [update], false))
      return after === null ? 'Removed the throttle.' : 'Set the throttle.'
    }
  }
}

export async function planBalancing(context: TaskContext, change: ChangeOf<'set-balancing'>): Promise<Plan> {
  requireConfigAccess(context)
  const { isEnabled } = change
  if ((context.balance?.()?.isEnabled ?? false) === isEnabled)
    throw new ChangeRejected(`Nothing would change: balancing is already ${isEnabled ? 'on' : 'paused'}.`)
  const update = balancingUpdate(isEnabled)
  if (context.isPreview) requireSuccess(await incrementalAlterConfigs(context.sender, [update], true))
  return {
    change,
    differences: [{ name: BALANCING_SWITCH, before: String(!isEnabled), after: String(isEnabled) }],
    warnings: isEnabled ? [] : ['Reassignments in progress complete, and leaving brokers are still drained.'],
    async apply() {
      requireSuccess(await incrementalAlterConfigs(context.sender, [update], false))
      return isEnabled ? 'Resumed balancing.' : 'Paused balancing.'
    }
  }
}

/** The cluster-wide throttle in bytes per second; null if there is none. */
function throttleOf(image: MetadataImage): number | null {
  const value = image.configsOf('broker', '').get(REPLICATION_THROTTLE)
  return value === undefined ? null : Number(value)
}

function isReassigning({ adding = [], removing = [] }: PartitionImage): boolean {
  return adding.length + removing.length > 0
}

/** The replicas that the partition had before its current reassignment began. */
export function originalReplicas({ replicas, adding = [] }: PartitionImage): readonly number[] {
  return replicas.filter(id => !adding.includes(id))
}

/** The replicas once a reassignment in progress has completed. */
function targetReplicas({ replicas, removing = [] }: PartitionImage): readonly number[] {
  return replicas.filter(id => !removing.includes(id))
}

/** The topics, sorted and filtered as in the CLI so that the plans match. Empty `names` selects all topics. */
function topicsOf(
  context: TaskContext,
  names: readonly string[]
): { readonly all: readonly TopicImage[]; readonly chosen: readonly TopicImage[] } {
  requirePermission(context, 'ALTER')
  for (const name of names) {
    requirePermission(context, 'DESCRIBE', 'TOPIC', name)
    requireTopic(context, name)
  }
  const { access } = context
  const all = [...context.image.topics()]
    .filter(({ name }) => access.wouldAllow('DESCRIBE', 'TOPIC', name))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
  return { all, chosen: all.filter(({ name }) => names.length === 0 || names.includes(name)) }
}

function assignmentOf(context: TaskContext, change: ReassignChange): Assignment {
  const partitions = topicsOf(context, change.topics).all.flatMap(({ name: topic, partitions: topicPartitions }) =>
    topicPartitions.map(({ index, replicas, adding = [], removing = [] }) => ({
      topic,
      index,
      replicas,
      adding,
      removing
    }))
  )
  const brokers = [...context.image.brokers.values()]
    .map(({ nodeId: id, rack, isFenced }) => ({ id, rack, isThere: !isFenced }))
    .sort((a, b) => a.id - b.id)
  const moves = partitions.filter(({ removing }) => removing.length > 0)
  return { brokers, partitions, moves, leavingIds: context.balance?.()?.leavingIds ?? [] }
}

function plannedMoves(assignment: Assignment, change: ReassignChange): readonly PlannedMove[] {
  const outcome = planAssignment(assignment, change)
  switch (outcome.kind) {
    case 'planned':
      return outcome.moves
    case 'target-not-live':
      throw new ChangeRejected(
        `Broker ${change.brokers?.[outcome.position]} is not live. Live brokers: ${outcome.liveIds.join(', ')}.`
      )
    case 'replica-down':
      throw new ChangeRejected(
        `Broker ${outcome.brokerId} is down and holds replicas. Start it, or list the target brokers.`
      )
    case 'too-few-brokers': {
      const replicationFactor = change.replicationFactor ?? 1
      throw new ChangeRejected(
        `Replication factor ${replicationFactor} exceeds the number of target brokers, ${outcome.brokerCount}.`
      )
    }
  }
}

function reassignmentWarnings(context: TaskContext, moves: readonly PlannedMove[]): string[] {
  const warnings = new Set<string>()
  const shrinkingMoves = moves.filter(({ replicas, target }) => target.length < replicas.length)
  if (shrinkingMoves.length > 0) {
    warnings.add(
      `Reduced durability: the replication factor of ${counted(shrinkingMoves.length, 'partition')} decreases.`
    )
  }
  for (const move of moves) {
    const topic = requireTopic(context, move.topic)
    const partition = topic.partitions[move.index] as PartitionImage
    const minIsr = context.topicRules.minInSyncOf(topic) ?? 0
    const count = move.target.length
    if (count !== move.replicas.length && count > 1 && minIsr >= count) warnings.add(minIsrWarning(minIsr, count))
    if (partition.leader === -1) warnings.add('Offline partitions cannot be copied until they have a leader again.')
    if (isReassigning(partition)) warnings.add('This replaces the target of a reassignment that is in progress.')
    const fullBrokerId = move.target.find(
      id => !move.replicas.includes(id) && context.image.brokers.get(id)?.isFull === true
    )
    if (fullBrokerId !== undefined)
      warnings.add(`The disk of broker ${fullBrokerId} is full, so its new replicas cannot catch up.`)
  }
  return [...warnings]
}

/**
 * Submits the reassignments; a null target cancels one. An error reports how many partitions failed and how many
 * succeeded.
 */
async function applyTargets(
  { sender }: TaskContext,
  targets: readonly ReassignmentTarget[],
  isPlanned = false
): Promise<void> {
  if (targets.length === 0) return
  const { response, failures } = await alterReassignments(sender, targets, { timeoutMs: TIMEOUT_MS, isPlanned })
  requireSuccess([response])
  const errors = failures.map(failure => `${failure.name}: ${errorText(failure)}`)
  if (errors.length === 0) return
  const outcome = `${errors.length} of ${counted(targets.length, 'partition')} failed; ${targets.length - errors.length} succeeded`
  const omittedText = errors.length > ERRORS_SHOWN ? `; and ${errors.length - ERRORS_SHOWN} more` : ''
  throw new ChangeRejected(`${outcome}. ${errors.slice(0, ERRORS_SHOWN).join('; ')}${omittedText}`)
}

const ROWS_MAX = 200

/** Lists the reassignments in progress of one topic, or of all topics if `topicName` is null. */
export async function listReassignments(context: TaskContext, topicName: string | null): Promise<ReassignmentList> {
  const { image, principal, isAllowedOverHttp } = context
  const [type, name] = topicName === null ? (['CLUSTER', CLUSTER_NAME] as const) : (['TOPIC', topicName] as const)
  if (!isAllowedOverHttp('DESCRIBE', type, name)) throw authorizationError(principal, 'DESCRIBE', type, name)
  const topics = topicName === null ? [...image.topics()] : [image.topicByName(topicName) ?? []].flat()
  const movingPartitions = topics.flatMap(({ id: topicId, name: topic, partitions }) =>
    partitions.filter(isReassigning).map(partition => {
      const from = originalReplicas(partition)
      const to = targetReplicas(partition)
      const { index, leader } = partition
      return { topicId, topic, index, leader, from, to, adding: to.filter(id => !from.includes(id)) }
    })
  )
  const rows = movingPartitions.slice(0, ROWS_MAX)
  const sizes = await collectSizes(
    context.replicaSizes,
    rows.map(each => ({ ...each, brokers: [...new Set([each.leader, ...each.adding])] }))
  )
  const reassignments = rows.map((each): Reassignment => {
    const { topic, index: partition, from, to } = each
    const size = sizes.get(each, each.leader)
    const newReplicaSizes = each.adding.map(id => sizes.get(each, id))
    if (size === null || newReplicaSizes.includes(null)) return { topic, partition, from, to, progress: null }
    const copied = newReplicaSizes.reduce<number>((sum, bytes) => sum + Math.min(size, bytes ?? 0), 0)
    return { topic, partition, from, to, progress: { copied, total: size * newReplicaSizes.length } }
  })
  const balance = topicName === null ? context.balance?.() : undefined
  return {
    ...(balance && { balance }),
    reassignments,
    total: movingPartitions.length,
    throttle: throttleOf(image),
    missingBrokers: sizes.missingBrokers
  }
}
