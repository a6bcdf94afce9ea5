// The cut protocol of network and continuous backups. A cut is an end offset for each partition, with the metadata,
// such that no transaction is partly committed and nothing refers to a record or a schema beyond the cut.
// The broker loads this module, so it imports nothing.

export const OFFSETS_TOPIC = '__consumer_offsets'
export const TRANSACTIONS_TOPIC = '__transaction_state'
export const SCHEMAS_TOPIC = '_schemas'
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

/** The requests of one attempt at a cut. During a hold, a transaction coordinator delays the markers of new commits. */
export interface CutRequests<Partition, End, Metadata> {
  /** What error messages call the attempt. */
  readonly label: string
  /** Starts a hold on each broker, and checks the responses with `requireLoaded`. */
  hold(coordinatorsByBroker: ReadonlyMap<number, readonly Partition[]>): Promise<void>
  /** Ends the holds. Rejects if one of them has already expired. */
  release(brokerIds: readonly number[]): Promise<void>
  /** Ends the holds after a failure. Never rejects, because a hold that is not released expires. */
  abandon(brokerIds: readonly number[]): Promise<unknown> | void
  /** Limits the duration of the requests that are sent during the hold. Default: no limit. */
  withDeadline?<T>(requests: Promise<T>): Promise<T>
  readEnds(partitions: readonly Partition[], step: 'offsets' | 'data' | 'schemas'): Promise<readonly End[]>
  readMetadata(): Promise<{ readonly metadata: Metadata; readonly partitions: readonly Partition[] }>
  /** The result includes every metadata change that was committed before the call. */
  currentTopics(): Promise<readonly TopicEpochs[]>
}

/** This attempt at a cut has failed, and another may succeed. Records that were already copied stay valid. */
export class RetriableCutError extends Error {
  override readonly name = 'TryAgain'
}

export function nameOf({ topic, index }: Pick<PartitionLeader, 'topic' | 'index'>): string {
  return `${topic.name}-${index}`
}

/**
 * Makes one attempt at a cut; `before` lists all partitions at its start. The cut leaves out `__transaction_state`,
 * because no transaction is open after a restore. Rejects if the end offsets may be inconsistent.
 */
export async function takeCut<Partition extends PartitionLeader, End, Metadata>(
  requests: CutRequests<Partition, End, Metadata>,
  before: readonly Partition[]
): Promise<{ readonly metadata: Metadata; readonly ends: readonly End[] }> {
  const coordinators = before.filter(({ topic }) => topic.name === TRANSACTIONS_TOPIC)
  const byBroker = groupByLeader(coordinators)
  const brokerIds = [...byBroker.keys()]
  const reading = requests.hold(byBroker).then(() => readInOrder(requests, before))
  const { partitions, ...cut } = await (requests.withDeadline?.(reading) ?? reading).catch(async (error: unknown) => {
    await requests.abandon(brokerIds)
    throw error
  })
  await requests.release(brokerIds)
  const change = findChange(before, await requests.currentTopics(), [...coordinators, ...partitions])
  if (change !== null) throw new RetriableCutError(`${change} during the ${requests.label}`)
  return cut
}

/** Throws RetriableCutError if a partition has no leader. */
export function groupByLeader<T extends PartitionLeader>(partitions: readonly T[]): ReadonlyMap<number, readonly T[]> {
  const offline = partitions.find(({ leaderId }) => leaderId < 0)
  if (offline !== undefined) throw new RetriableCutError(`${nameOf(offline)} has no leader`)
  return Map.groupBy(partitions, ({ leaderId }) => leaderId)
}

/** Throws RetriableCutError unless a broker has loaded each expected coordinator, in the expected leader epoch. */
export function requireLoaded(expected: readonly PartitionLeader[], loaded: readonly CoordinatorShard[]): void {
  const epochs = new Map(loaded.map(({ partitionIndex, leaderEpoch }) => [partitionIndex, leaderEpoch]))
  const missing = expected.find(({ index, leaderEpoch }) => epochs.get(index) !== leaderEpoch)
  if (missing !== undefined) throw new RetriableCutError(`the coordinator of ${nameOf(missing)} is not loaded`)
}

/** Group offsets refer to records and records to schemas, so each is read before what it refers to. */
async function readInOrder<Partition extends PartitionLeader, End, Metadata>(
  requests: CutRequests<Partition, End, Metadata>,
  before: readonly Partition[]
) {
  const offsets = before.filter(({ topic }) => topic.name === OFFSETS_TOPIC)
  const offsetEnds = await requests.readEnds(offsets, 'offsets')
  const { metadata, partitions } = await requests.readMetadata()
  const data = partitions.filter(({ topic }) => !INTERNAL_TOPICS.includes(topic.name))
  const dataEnds = await requests.readEnds(data, 'data')
  const schemas = partitions.filter(({ topic }) => topic.name === SCHEMAS_TOPIC)
  const schemaEnds = await requests.readEnds(schemas, 'schemas')
  return { metadata, ends: [...offsetEnds, ...dataEnds, ...schemaEnds], partitions: [...offsets, ...data, ...schemas] }
}

/**
 * Describes a metadata change that invalidates the cut, or returns null. A deposed leader may have reported a stale end
 * offset, and a new coordinator did not hold its commits.
 */
function findChange(
  before: readonly PartitionLeader[],
  after: readonly TopicEpochs[],
  used: readonly PartitionLeader[]
): string | null {
  const lastPartitions = new Map(before.map(partition => [partition.topic.name, partition]))
  for (const { name, topicId, partitions } of after) {
    const last = lastPartitions.get(name)
    // The group offsets that were read may be those of a deleted topic with this name.
    const isReplaced = last !== undefined && last.topicId !== topicId
    const hasGrown = INTERNAL_TOPICS.includes(name) && last?.index !== partitions.length - 1
    if (isReplaced || hasGrown) return `topic ${name} was created`
  }
  const byId = new Map(after.map(({ topicId, partitions }) => [topicId, partitions]))
  const changed = used.find(
    ({ topicId, index, leaderEpoch }) => byId.get(topicId)?.[index]?.leaderEpoch !== leaderEpoch
  )
  return changed === undefined ? null : `${nameOf(changed)} changed its leader, or was deleted,`
}
