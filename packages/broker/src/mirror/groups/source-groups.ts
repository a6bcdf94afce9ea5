// Reads the groups of a mirror's source: their offsets, and whether they are still running there.
import {
  check,
  describeGroups,
  fetchCommitted,
  fromCoordinators,
  listGroups,
  MissingBrokers,
  type PartitionOffset
} from '@streambus/client'
import { Errors, offsetFetchApi } from '@streambus/protocol'
import type { ClusterClient } from '@streambus/wire-client'
import type { MetadataImage, TopicImage } from '../../metadata/image.ts'
import { startOffsets } from './share-offsets.ts'

/** The first version of OffsetFetch with `requireStable`, and the last one for a single group. */
const STABLE_VERSION = 7

export interface GroupName {
  readonly groupId: string
  readonly isShareGroup: boolean
}

export interface SourceGroup extends GroupName {
  /** `committing`: the group has no members, but an open transaction has offsets for it. */
  readonly state: 'absent' | 'empty' | 'committing' | 'active'
  readonly offsets: readonly PartitionOffset[]
}

export interface SourceQuery {
  readonly includes: (groupId: string) => boolean
  /** Groups to read even if no broker lists them, which happens while their coordinator fails over. */
  readonly known: readonly GroupName[]
  /** Reject if a partition of the source's `__consumer_offsets` is offline. */
  readonly requiresAll?: boolean
  /** Where to look for the offsets of open transactions: in these topics, or wherever the group has an offset. */
  readonly pendingIn?: readonly TopicImage[] | 'committed'
}

/** Reads the members, then the open transactions, then the offsets, so that the offsets of an empty group are final. */
export async function readGroups(source: ClusterClient, query: SourceQuery): Promise<SourceGroup[]> {
  const groups = new Map<string, Omit<SourceGroup, 'offsets'>>()
  for (const { groupId, isShareGroup } of query.known) groups.set(groupId, { groupId, isShareGroup, state: 'absent' })
  for (const group of await listStates(source, query)) groups.set(group.groupId, group)
  const { share = [], consumer = [] } = Object.groupBy(groups.values(), each =>
    each.isShareGroup ? 'share' : 'consumer'
  )
  const idleIds = idsOf(consumer.filter(({ state }) => state !== 'active'))
  const committingIds = new Set(query.pendingIn && (await withPendingOffsets(source, idleIds, query.pendingIn)))
  const results = await Promise.all([fetchCommitted(source, idsOf(consumer)), startOffsets(source, idsOf(share))])
  const offsetsOf = new Map(results.flat().map(({ groupId, offsets }) => [groupId, offsets]))
  return Array.from(groups.values(), (group): SourceGroup => {
    const offsets = offsetsOf.get(group.groupId)
    if (offsets === undefined || (group.state === 'absent' && offsets.length > 0))
      throw new Error(`the coordinator of group ${group.groupId} is changing`)
    return { ...group, offsets, state: committingIds.has(group.groupId) ? 'committing' : group.state }
  })
}

/** Counts only mirrored topics, so the sum also rises if the mirror gains a topic in which the group has offsets. */
export function offsetSum(image: MetadataImage, link: string, { offsets }: SourceGroup): number {
  const mirrored = offsets.filter(({ topic }) => image.topicByName(topic)?.mirror?.link === link)
  return mirrored.reduce((sum, { offset }) => sum + offset, 0)
}

function idsOf(groups: readonly { readonly groupId: string }[]): string[] {
  return groups.map(({ groupId }) => groupId)
}

/** Uses ListGroups, because it covers every type of group, including streams groups (KIP-1071). */
async function listStates(source: ClusterClient, query: SourceQuery): Promise<Omit<SourceGroup, 'offsets'>[]> {
  const missing = query.requiresAll === true ? new MissingBrokers() : undefined
  const listed = (await listGroups(source, missing)).filter(({ groupId }) => query.includes(groupId))
  if (missing !== undefined && missing.ids.length > 0) throw new Error(`broker ${missing.ids[0]} is unavailable`)
  // Before Kafka 2.6, ListGroups has no state.
  const described = await describeGroups(source, idsOf(listed.filter(({ state }) => state === '')))
  const states = new Map(described.map(({ groupId, group }) => [groupId, group?.state]))
  return listed.map(({ groupId, type, state }) => ({
    groupId,
    isShareGroup: type === 'share',
    state: (states.get(groupId) ?? state) === 'Empty' ? 'empty' : 'active'
  }))
}

/** OffsetFetch reports the first pending offset of a partition only if the request names that partition. */
function withPendingOffsets(
  source: ClusterClient,
  groupIds: readonly string[],
  scope: NonNullable<SourceQuery['pendingIn']>
): Promise<string[]> {
  const topics =
    scope === 'committed'
      ? null
      : scope.map(({ name, partitions }) => ({ name, partitionIndexes: [...partitions.keys()] }))
  return fromCoordinators(source, groupIds, async (connection, { keys }) => {
    if (connection.requireVersion(offsetFetchApi) < STABLE_VERSION) return []
    const results = keys.map(async groupId => {
      const request = { groupId, topics, groups: [], requireStable: true }
      const response = await connection.send(offsetFetchApi, request, { version: STABLE_VERSION })
      check(`offsets of group ${groupId}`, response)
      const partitions = response.topics.flatMap(topic => topic.partitions)
      return partitions.some(({ errorCode }) => errorCode === Errors.UNSTABLE_OFFSET_COMMIT.code) ? [groupId] : []
    })
    return (await Promise.all(results)).flat()
  })
}
