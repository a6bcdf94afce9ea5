// Reads the groups of a mirror's source: their offsets, and whether they are still running there.
import {
  check,
  fetchCommitted,
  findCoordinator,
  fromCoordinators,
  listGroups,
  MissingBrokers,
  type PartitionOffset
} from '@streambus/client'
import { Errors, findCoordinatorApi, offsetFetchApi } from '@streambus/protocol'
import type { ClusterClient } from '@streambus/wire-client'
import type { TopicImage } from '../../metadata/image.ts'
import { isDenied } from '../link/copy-result.ts'
import { startOffsets } from './share-offsets.ts'

/** The first version of OffsetFetch with `requireStable`, and the last one for a single group. */
const STABLE_VERSION = 7
/** The first version of FindCoordinator that takes several groups. */
const BATCHED_VERSION = 4

export interface GroupName {
  readonly groupId: string
  readonly isShareGroup: boolean
}

export interface SourceGroup extends GroupName {
  /**
   * `committing`: the group has no members, but an open transaction has offsets for it.
   * `denied`: the mirror's user lacks the Describe ACL, so the offsets are unknown.
   */
  readonly state: 'absent' | 'empty' | 'committing' | 'active' | 'denied'
  readonly offsets: readonly PartitionOffset[]
}

type ListedGroup = Omit<SourceGroup, 'offsets'>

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
  const groups = await listStates(source, query)
  try {
    return await withOffsets(source, groups, query)
  } catch (error) {
    if (!isDenied(error)) throw error
    const deniedIds = await deniedGroups(source, idsOf(groups))
    const { denied = [], allowed = [] } = Object.groupBy(groups, ({ groupId }) =>
      deniedIds.has(groupId) ? 'denied' : 'allowed'
    )
    const unknown = denied.map((group): SourceGroup => ({ ...group, state: 'denied', offsets: [] }))
    return [...(await withOffsets(source, allowed, query)), ...unknown]
  }
}

/** The groups that the mirror's user may not describe. With Describe on the cluster, ListGroups returns them too. */
export async function deniedGroups(source: ClusterClient, groupIds: readonly string[]): Promise<Set<string>> {
  const connection = await source.any()
  if (connection.requireVersion(findCoordinatorApi) < BATCHED_VERSION) {
    const denials = await Promise.all(groupIds.map(id => findCoordinator(source, id).then(() => false, isDenied)))
    return new Set(groupIds.filter((_, index) => denials[index]))
  }
  const { coordinators } = await connection.send(findCoordinatorApi, { keyType: 0, coordinatorKeys: groupIds })
  const denials = coordinators.filter(({ errorCode }) => errorCode === Errors.GROUP_AUTHORIZATION_FAILED.code)
  return new Set(denials.map(({ key }) => key))
}

async function withOffsets(
  source: ClusterClient,
  groups: readonly ListedGroup[],
  query: SourceQuery
): Promise<SourceGroup[]> {
  const { share = [], consumer = [] } = Object.groupBy(groups, each => (each.isShareGroup ? 'share' : 'consumer'))
  const idleIds = idsOf(consumer.filter(({ state }) => state !== 'active'))
  const committingIds = new Set(query.pendingIn && (await withPendingOffsets(source, idleIds, query.pendingIn)))
  const results = await Promise.all([fetchCommitted(source, idsOf(consumer)), startOffsets(source, idsOf(share))])
  const offsetsOf = new Map(results.flat().map(({ groupId, offsets }) => [groupId, offsets]))
  return groups.map((group): SourceGroup => {
    const offsets = offsetsOf.get(group.groupId)
    if (offsets === undefined || (group.state === 'absent' && offsets.length > 0))
      throw new Error(`the coordinator of group ${group.groupId} is changing`)
    return { ...group, offsets, state: committingIds.has(group.groupId) ? 'committing' : group.state }
  })
}

function idsOf(groups: readonly { readonly groupId: string }[]): string[] {
  return groups.map(({ groupId }) => groupId)
}

/** Uses ListGroups, because it covers every type of group, including streams groups (KIP-1071). */
async function listStates(source: ClusterClient, query: SourceQuery): Promise<ListedGroup[]> {
  const missing = query.requiresAll === true ? new MissingBrokers() : undefined
  const listed = (await listGroups(source, missing)).filter(({ groupId }) => query.includes(groupId))
  if (missing !== undefined && missing.ids.length > 0) throw new Error(`broker ${missing.ids[0]} is unavailable`)
  const groups = new Map<string, ListedGroup>()
  for (const { groupId, isShareGroup } of query.known) groups.set(groupId, { groupId, isShareGroup, state: 'absent' })
  for (const { groupId, type, state } of listed)
    groups.set(groupId, { groupId, isShareGroup: type === 'share', state: state === 'Empty' ? 'empty' : 'active' })
  return [...groups.values()]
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
