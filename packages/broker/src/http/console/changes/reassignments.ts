// Plans partition reassignments as `streambus cluster reassign` does, their cancellation and their throttle.
import { type ChangeOf, ChangeRejected, type Plan } from '@streambus/console'
import { alterPartitionReassignmentsApi } from '@streambus/protocol'
import { isAvailable } from '../../../controller/cluster-commands.ts'
import { cancelReassignment, isMoving, originalReplicas } from '../../../controller/reassignment.ts'
import { type PlannedMove, planReplicas } from '../../../controller/replica-plan.ts'
import type { MetadataImage, PartitionImage, RegisteredBroker, TopicImage } from '../../../metadata/image.ts'
import {
  counted,
  errorText,
  requireConfigAccess,
  requirePermission,
  requireSuccess,
  requireTopic,
  type TaskContext,
  TIMEOUT_MS
} from './context.ts'
import { measure } from './replica-sizes.ts'
import { minIsrWarning } from './topic-warnings.ts'
import { alterConfigs, CONFIG_RESOURCES } from './topics.ts'

const THROTTLE = 'follower.replication.throttled.rate'
const ERRORS_SHOWN = 10

type Reassign = ChangeOf<'reassign'>

export async function planReassignment(context: TaskContext, change: Reassign): Promise<Plan> {
  const { all, chosen } = topicsOf(context, change.topics)
  const brokers = targetBrokers(context.image, change, chosen)
  const names = new Set(chosen.map(({ name }) => name))
  const moves = planReplicas({
    partitions: all.flatMap(({ name: topic, partitions }) =>
      partitions.map(partition => ({ topic, index: partition.index, replicas: targetReplicas(partition) }))
    ),
    isChosen: ({ topic }) => names.has(topic),
    brokers,
    replicationFactor: change.replicationFactor,
    isSpread: change.replicationFactor === null && change.brokers === null
  })
  if (moves.length === 0) throw new ChangeRejected('Nothing would change: the replicas are already placed this way.')
  const measured = moves.map(({ topic, index, replicas, target }) => {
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
    ...(context.isPreview && { volume: { action: 'copy', ...(await measure(context.replicaSizes, measured)) } }),
    basis: [...new Set(measured.map(({ topicId }) => topicId))],
    async apply() {
      await alterReassignments(context, moves)
      return `Started the reassignment of ${counted(moves.length, 'partition')}.`
    }
  }
}

export async function planCancellation(context: TaskContext, change: ChangeOf<'cancel-reassignment'>): Promise<Plan> {
  const moving = topicsOf(context, change.topics).chosen.flatMap(topic =>
    topic.partitions.filter(isMoving).map(partition => ({ topic, partition, name: `${topic.name}-${partition.index}` }))
  )
  if (moving.length === 0) throw new ChangeRejected('No reassignment is in progress.')
  const blocked = moving.filter(({ topic, partition }) => {
    const electorate = {
      isAvailable: (id: number) => isAvailable(context.image, id),
      minInSync: context.minInSyncOf(topic)
    }
    return typeof cancelReassignment(partition, electorate) === 'string'
  })
  return {
    change,
    differences: moving.map(({ name, partition }) => ({
      name,
      before: `moving to ${targetReplicas(partition).join(', ')}`,
      after: originalReplicas(partition).join(', ')
    })),
    warnings: [
      'Data copied so far is discarded. Partitions whose reassignment has completed stay on their new brokers.',
      ...blocked
        .slice(0, ERRORS_SHOWN)
        .map(({ name }) => `${name} cannot be cancelled: too few of its original replicas are in the ISR.`)
    ],
    async apply() {
      const targets = moving.map(({ topic, partition }) => ({
        topic: topic.name,
        index: partition.index,
        target: null
      }))
      await alterReassignments(context, targets)
      return `Cancelled the reassignment of ${counted(moving.length, 'partition')}.`
    }
  }
}

export async function planThrottle(context: TaskContext, change: ChangeOf<'set-throttle'>): Promise<Plan> {
  requireConfigAccess(context)
  const before = throttleOf(context.image)?.toString() ?? null
  const after = change.bytesPerSecond?.toString() ?? null
  if (before === after) throw new ChangeRejected('Nothing would change: this throttle is already set.')
  const resource = { resourceType: CONFIG_RESOURCES.broker, resourceName: '' }
  if (context.isPreview) await alterConfigs(context, resource, [[THROTTLE, after]], true)
  return {
    change,
    differences: [{ name: THROTTLE, before, after }],
    warnings:
      after === null ? [] : ['A reassignment never completes if producers write faster than the throttle allows.'],
    async apply() {
      await alterConfigs(context, resource, [[THROTTLE, after]], false)
      return after === null ? 'Removed the throttle.' : 'Set the throttle.'
    }
  }
}

/** The cluster-wide throttle in bytes per second. Null: none. */
export function throttleOf(image: MetadataImage): number | null {
  const value = image.configsOf('broker', '').get(THROTTLE)
  return value === undefined ? null : Number(value)
}

/** The replicas once a reassignment in progress has completed. */
export function targetReplicas({ replicas, removing = [] }: PartitionImage): readonly number[] {
  return replicas.filter(id => !removing.includes(id))
}

/** Sorted and filtered as the CLI sees them, so that both plan the same. No names: all topics are chosen. */
function topicsOf(
  context: TaskContext,
  names: readonly string[]
): { readonly all: readonly TopicImage[]; readonly chosen: readonly TopicImage[] } {
  requirePermission(context, 'ALTER')
  for (const name of names) {
    requirePermission(context, 'DESCRIBE', 'TOPIC', name)
    requireTopic(context, name)
  }
  const { access } = context.connection
  const all = [...context.image.topics()]
    .filter(({ name }) => access.wouldAllow('DESCRIBE', 'TOPIC', name))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
  return { all, chosen: all.filter(({ name }) => names.length === 0 || names.includes(name)) }
}

function targetBrokers(image: MetadataImage, change: Reassign, chosen: readonly TopicImage[]): RegisteredBroker[] {
  const registered = [...image.brokers.values()].sort((a, b) => a.nodeId - b.nodeId)
  const live = registered.filter(({ isFenced }) => !isFenced)
  const ids = live.map(({ nodeId }) => nodeId)
  const unknown = change.brokers?.find(id => !ids.includes(id))
  if (unknown !== undefined) throw new ChangeRejected(`Broker ${unknown} is not live. Live brokers: ${ids.join(', ')}.`)
  // Otherwise the replicas of a broker that is only restarting would be moved.
  const holds = (id: number): boolean => chosen.some(topic => topic.partitions.some(each => each.replicas.includes(id)))
  const down = change.brokers === null ? registered.find(each => each.isFenced && holds(each.nodeId)) : undefined
  if (down !== undefined) {
    throw new ChangeRejected(`Broker ${down.nodeId} is down and holds replicas. Start it, or list the target brokers.`)
  }
  const brokers = live.filter(({ nodeId }) => change.brokers?.includes(nodeId) ?? true)
  const needed = change.replicationFactor ?? 1
  if (needed > brokers.length) {
    throw new ChangeRejected(`Replication factor ${needed} exceeds the number of target brokers, ${brokers.length}.`)
  }
  return brokers
}

function reassignmentWarnings(context: TaskContext, moves: readonly PlannedMove[]): string[] {
  const warnings = new Set<string>()
  const reduced = moves.filter(({ replicas, target }) => target.length < replicas.length)
  if (reduced.length > 0) {
    warnings.add(`Reduced durability: the replication factor of ${counted(reduced.length, 'partition')} decreases.`)
  }
  for (const move of moves) {
    const topic = requireTopic(context, move.topic)
    const partition = topic.partitions[move.index] as PartitionImage
    const [minIsr, count] = [context.minInSyncOf(topic) ?? 0, move.target.length]
    if (count !== move.replicas.length && count > 1 && minIsr >= count) warnings.add(minIsrWarning(minIsr, count))
    if (partition.leader === -1) warnings.add('Offline partitions cannot be copied until they have a leader again.')
    if (isMoving(partition)) warnings.add('This replaces the target of a reassignment that is in progress.')
    const full = move.target.find(id => !move.replicas.includes(id) && context.image.brokers.get(id)?.isFull === true)
    if (full !== undefined) warnings.add(`The disk of broker ${full} is full, so its new replicas cannot catch up.`)
  }
  return [...warnings]
}

/** A null target cancels. Partitions succeed or fail individually, so an error reports both. */
async function alterReassignments(
  { connection }: TaskContext,
  targets: readonly { readonly topic: string; readonly index: number; readonly target: readonly number[] | null }[]
): Promise<void> {
  const topics = Array.from(
    Map.groupBy(targets, ({ topic }) => topic),
    ([name, own]) => ({
      name,
      partitions: own.map(({ index, target }) => ({ partitionIndex: index, replicas: target }))
    })
  )
  const response = await connection.send(alterPartitionReassignmentsApi, { topics, timeoutMs: TIMEOUT_MS })
  requireSuccess([response])
  const errors = response.responses.flatMap(({ name, partitions }) =>
    partitions
      .filter(({ errorCode }) => errorCode !== 0)
      .map(each => `${name}-${each.partitionIndex}: ${errorText(each)}`)
  )
  if (errors.length === 0) return
  const outcome = `${errors.length} of ${counted(targets.length, 'partition')} failed; ${targets.length - errors.length} succeeded`
  const more = errors.length > ERRORS_SHOWN ? `; and ${errors.length - ERRORS_SHOWN} more` : ''
  throw new ChangeRejected(`${outcome}. ${errors.slice(0, ERRORS_SHOWN).join('; ')}${more}`)
}
