// The cut protocol of network and continuous backups. A cut is an end offset for each partition, with the metadata,
// such that no transaction is partly committed and nothing refers to a record or a schema beyond the cut.
// The broker loads this module, so it imports only modules that the broker has already loaded.

import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '@streambus/protocol'
import { SCHEMAS_TOPIC } from '@streambus/schema-registry/log'

const INTERNAL_TOPICS: readonly string[] = [OFFSETS_TOPIC, TRANSACTIONS_TOPIC, SCHEMAS_TOPIC]

/** A partition and its leader, as the metadata listed them at one moment. */
export interface PartitionLeader<Topic = { readonly name: string }> {
  readonly topic: Topic
  readonly topicId: string
  readonly index: number
  readonly leaderId: number
  readonly leaderEpoch: number
}

/** A partition of `__transaction_state` whose coordinator is loaded. */
export interface CoordinatorShard {
  readonly partitionIndex: number
  readonly leaderEpoch: number
}

interface TopicEpochs {
  readonly name: string
  readonly topicId: string
  readonly partitions: readonly { readonly leaderEpoch: number }[]
}

/**
 * The requests of one attempt to get consistent end offsets. During the attempt, each broker's transaction coordinators
 * delay new commit markers. This delay is called a hold, and it expires after a timeout.
 */
export interface CutRequests<Partition, End, Metadata> {
  /** The name of the operation in error messages. */
  readonly label: string
  /** More brokers to hold. On a standby, a hold also delays the storing of the standby's next cut. */
  readonly standbyBrokerIds?: readonly number[]
  /** Makes each broker delay new transaction commits, and checks the responses with `requireLoaded`. */
  hold(coordinatorsByBroker: ReadonlyMap<number, readonly Partition[]>): Promise<void>
  /** Lets the brokers commit transactions again. Rejects if a broker's hold has already expired. */
  release(brokerIds: readonly number[]): Promise<void>
  /** Lets the brokers commit transactions again after a failure. Never rejects, because the delay expires anyway. */
  abandon(brokerIds: readonly number[]): Promise<unknown> | void
  /** Sets a timeout on the requests that are sent while transaction commits are delayed. Default: no timeout. */
  withDeadline?<T>(requests: Promise<T>): Promise<T>
  readEnds(partitions: readonly Partition[], step: 'offsets' | 'data' | 'schemas'): Promise<readonly End[]>
  readMetadata(): Promise<{ readonly metadata: Metadata; readonly partitions: readonly Partition[] }>
  /** The result includes every metadata change that was committed before the call. */
  currentTopics(): Promise<readonly TopicEpochs[]>
}

/** An attempt to get consistent end offsets failed, and a retry may succeed. Records already backed up stay valid. */
export class RetriableCutError extends Error {
  override readonly name = 'TryAgain'
}

export function nameOf({ topic, index }: Pick<PartitionLeader, 'topic' | 'index'>): string {
  return `${topic.name}-${index}`
}

/**
 * Makes one attempt to read consistent end offsets of all partitions. Omits `__transaction_state`, because no
 * transaction is open after a restore. Rejects if the end offsets may be inconsistent.
 */
export async function takeCut<Partition extends PartitionLeader, End, Metadata>(
  requests: CutRequests<Partition, End, Metadata>,
  initialPartitions: readonly Partition[]
): Promise<{ readonly metadata: Metadata; readonly ends: readonly End[] }> {
  const coordinators = initialPartitions.filter(({ topic }) => topic.name === TRANSACTIONS_TOPIC)
  const byBroker = new Map(groupByLeader(coordinators))
  for (const id of requests.standbyBrokerIds ?? []) if (!byBroker.has(id)) byBroker.set(id, [])
  const brokerIds = [...byBroker.keys()]
  const readPromise = requests.hold(byBroker).then(() => readInOrder(requests, initialPartitions))
  const { partitions, ...cut } = await (requests.withDeadline?.(readPromise) ?? readPromise).catch(
    async (error: unknown) => {
      await requests.abandon(brokerIds)
      throw error
    }
  )
  await requests.release(brokerIds)
  const change = findChange(initialPartitions, await requests.currentTopics(), [...coordinators, ...partitions])
  if (change !== null) throw new RetriableCutError(`${change} during the ${requests.label}`)
  return cut
}

/** Throws RetriableCutError if a partition has no leader. */
export function groupByLeader<T extends PartitionLeader>(partitions: readonly T[]): ReadonlyMap<number, readonly T[]> {
  const offlinePartition = partitions.find(({ leaderId }) => leaderId < 0)
  if (offlinePartition !== undefined) throw new RetriableCutError(`${nameOf(offlinePartition)} has no leader`)
  return Map.groupBy(partitions, ({ leaderId }) => leaderId)
}

/** Throws RetriableCutError unless a broker has loaded each expected coordinator, in the expected leader epoch. */
export function requireLoaded(
  expectedCoordinators: readonly PartitionLeader[],
  loadedShards: readonly CoordinatorShard[]
): void {
  const epochs = new Map(loadedShards.map(({ partitionIndex, leaderEpoch }) => [partitionIndex, leaderEpoch]))
  const unloadedCoordinator = expectedCoordinators.find(({ index, leaderEpoch }) => epochs.get(index) !== leaderEpoch)
  if (unloadedCoordinator !== undefined)
    throw new RetriableCutError(`the coordinator of ${nameOf(unloadedCoordinator)} is not loaded`)
}

/**
 * Reads the end offsets of `__consumer_offsets`, then of data topics, then of `_schemas`. In this order, the backup
 * includes every record that a group offset refers to, and every schema that a record refers to.
 */
async function readInOrder<Partition extends PartitionLeader, End, Metadata>(
  requests: CutRequests<Partition, End, Metadata>,
  initialPartitions: readonly Partition[]
) {
  const offsets = initialPartitions.filter(({ topic }) => topic.name === OFFSETS_TOPIC)
  const offsetEnds = await requests.readEnds(offsets, 'offsets')
  const { metadata, partitions } = await requests.readMetadata()
  const dataPartitions = partitions.filter(({ topic }) => !INTERNAL_TOPICS.includes(topic.name))
  const dataEnds = await requests.readEnds(dataPartitions, 'data')
  const schemas = partitions.filter(({ topic }) => topic.name === SCHEMAS_TOPIC)
  const schemaEnds = await requests.readEnds(schemas, 'schemas')
  return {
    metadata,
    ends: [...offsetEnds, ...dataEnds, ...schemaEnds],
    partitions: [...offsets, ...dataPartitions, ...schemas]
  }
}

/**
 * Describes a metadata change that invalidates the end offsets, or returns null. A former leader may have reported a
 * stale end offset, and a new coordinator was not asked to delay its commits.
 */
function findChange(
  initialPartitions: readonly PartitionLeader[],
  currentTopics: readonly TopicEpochs[],
  backedUpPartitions: readonly PartitionLeader[]
): string | null {
  const lastPartitions = new Map(initialPartitions.map(partition => [partition.topic.name, partition]))
  for (const { name, topicId, partitions } of currentTopics) {
    const lastPartition = lastPartitions.get(name)
    // The group offsets that were read may be those of a deleted topic with this name.
    const isReplaced = lastPartition !== undefined && lastPartition.topicId !== topicId
    const hasGrown = INTERNAL_TOPICS.includes(name) && lastPartition?.index !== partitions.length - 1
    if (isReplaced || hasGrown) return `topic ${name} was created`
  }
  const byId = new Map(currentTopics.map(({ topicId, partitions }) => [topicId, partitions]))
  const changedPartition = backedUpPartitions.find(
    ({ topicId, index, leaderEpoch }) => byId.get(topicId)?.[index]?.leaderEpoch !== leaderEpoch
  )
  return changedPartition === undefined ? null : `${nameOf(changedPartition)} changed its leader, or was deleted,`
}
