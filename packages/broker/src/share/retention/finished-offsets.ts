// Finds the offset below which every share group has finished the records of a partition.
import { OFFSETS_TOPIC } from '@streambus/protocol'
import type { MetadataImage } from '../../metadata/image.ts'
import { epochEnd } from '../../replica/across-tiers.ts'
import { tryRead } from '../../replica/log-dirs/disk-failure.ts'
import type { Replica } from '../../replica/replica.ts'
import type { ShareStart, ShareStartQuery, ShareStarts } from '../../rpc/share-state.ts'

/** Keeps a response small, because it shares the inter-broker connection with Raft. */
const PARTITIONS_PER_REQUEST_MAX = 1_000

export interface FinishedOffset {
  /** Every group has finished the records below this offset. 0 if that is unknown, or there is no group. */
  readonly offset: number
  /** The group with the lowest start offset, or the reason why there is none. */
  readonly holder: { readonly groupId: string } | 'no-group' | 'unknown'
}

export interface FinishedOffsetsOptions {
  readonly image: Pick<MetadataImage, 'topicByName'>
  /** Resolves with null if the broker does not respond. */
  readonly shareStarts: (brokerId: number, queries: readonly ShareStartQuery[]) => Promise<ShareStarts | null>
}

const UNKNOWN: FinishedOffset = { offset: 0, holder: 'unknown' }

/** One result for each replica. */
export async function finishedOffsets(
  options: FinishedOffsetsOptions,
  replicas: readonly Replica[]
): Promise<FinishedOffset[]> {
  const results: FinishedOffset[] = []
  while (results.length < replicas.length) {
    const page = replicas.slice(results.length, results.length + PARTITIONS_PER_REQUEST_MAX)
    const starts = await allStarts(options, page)
    if (starts === null) return replicas.map((_, index) => results[index] ?? UNKNOWN)
    const byPartition = Map.groupBy(starts, ({ topicId, partition }) => `${topicId} ${partition}`)
    for (const each of page) results.push(lowestStart(each, byPartition.get(`${each.topicId} ${each.index}`) ?? []))
  }
  return results
}

/** Null unless every partition of `__consumer_offsets` has responded, because any of them may have a group. */
async function allStarts(
  { image, shareStarts }: FinishedOffsetsOptions,
  replicas: readonly Replica[]
): Promise<ShareStart[] | null> {
  const shards = image.topicByName(OFFSETS_TOPIC)?.partitions ?? []
  const coordinatorIds = new Set(shards.map(({ leader }) => leader))
  if (coordinatorIds.has(-1)) return null
  const queries = replicas.map(({ topicId, index }) => ({ topicId, partition: index }))
  const responses = await Promise.all(Array.from(coordinatorIds, id => shareStarts(id, queries)))
  const coveredShards = new Set(responses.flatMap(response => response?.shards ?? []))
  return coveredShards.size < shards.length ? null : responses.flatMap(response => response?.starts ?? [])
}

function lowestStart(replica: Replica, starts: readonly ShareStart[]): FinishedOffset {
  if (replica.isClosed) return UNKNOWN
  if (starts.length === 0) return { offset: 0, holder: 'no-group' }
  return starts
    .map(start => ({ offset: validStart(replica, start), holder: { groupId: start.groupId } }))
    .reduce((lowest, each) => (each.offset < lowest.offset ? each : lowest))
}

/** After an unclean leader election, new records can reuse offsets that the group has finished. */
function validStart(replica: Replica, { startOffset, leaderEpoch }: ShareStart): number {
  const endOffset = leaderEpoch < 0 ? -1 : (tryRead(() => epochEnd(replica, leaderEpoch).endOffset) ?? 0)
  return Math.max(0, endOffset < 0 ? startOffset : Math.min(startOffset, endOffset))
}
