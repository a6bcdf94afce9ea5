// Reads the groups of a mirror's source: their offsets, and whether they are still running there.
import {
  fetchCommitted,
  fetchStable,
  findCoordinator,
  type LocatedGroup,
  locateGroups,
  MissingBrokers,
  type PartitionOffset,
  pipelined
} from '@streambus/client'
import { Errors, findCoordinatorApi } from '@streambus/protocol'
import type { ClusterClient } from '@streambus/wire-client'
import type { TopicImage } from '../../metadata/image.ts'
import { isDenied } from '../link/copy-result.ts'
import { startOffsets } from './share-offsets.ts'
import { type GroupName, readMembers } from './source-members.ts'

/** The first version of FindCoordinator that takes several groups. */
const BATCHED_VERSION = 4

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
  /** Selects among the listed groups. Default: only `known`. */
  readonly includes?: (groupId: string) => boolean
  /** Groups to read even if no broker lists them, which happens while their coordinator fails over. */
  readonly known: readonly GroupName[]
  /** Reject if a partition of the source's `__consumer_offsets` is offline. */
  readonly requiresAll?: boolean
  /** Where to look for the offsets of open transactions: in these topics, or wherever the group has an offset. */
  readonly pendingIn?: readonly TopicImage[] | 'committed'
}

/** Reads the members, then the open transactions, then the offsets, so that the offsets of an empty group are final. */
export async function readGroups(source: ClusterClient, query: SourceQuery): Promise<SourceGroup[]> {
  const groups = (await describeKnown(source, query)) ?? (await listStates(source, query))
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
    const denials = await pipelined(groupIds, id => findCoordinator(source, id).then(() => false, isDenied))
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
  const { pendingIn } = query
  const idle = pendingIn === undefined ? [] : consumer.filter(({ state }) => state !== 'active')
  const topics =
    typeof pendingIn === 'object'
      ? pendingIn.map(({ name, partitions }) => ({ name, partitionIndexes: [...partitions.keys()] }))
      : null
  const stable = await fetchStable(source, idle, topics)
  const stableIds = new Set(idsOf(stable))
  const committingIds = new Set(idsOf(idle).filter(groupId => !stableIds.has(groupId)))
  // A response for named topics lacks the offsets in other topics.
  const unread = consumer.filter(({ groupId }) => topics !== null || !stableIds.has(groupId))
  const results = await Promise.all([fetchCommitted(source, unread), startOffsets(source, idsOf(share))])
  const offsetsOf = new Map([...stable, ...results.flat()].map(({ groupId, offsets }) => [groupId, offsets]))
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

/** Rejects if a partition of the source's `__consumer_offsets` is offline. */
export async function listAllGroups(source: ClusterClient): Promise<LocatedGroup[]> {
  const missing = new MissingBrokers()
  const groups = await locateGroups(source, missing)
  if (missing.ids.length > 0) throw new Error(`broker ${missing.ids[0]} of the source is unavailable`)
  return groups
}

/** Describes only the `known` groups, so that a move need not list all groups. Null if the query needs that list. */
async function describeKnown(source: ClusterClient, { includes, known }: SourceQuery): Promise<ListedGroup[] | null> {
  if (includes !== undefined) return null
  const described = await readMembers(source, known).catch((error: unknown) => {
    if (!isDenied(error)) throw error
    return []
  })
  const groups = described.flatMap(({ groupId, isShareGroup, coordinator, state }) =>
    state === 'empty' || state === 'active' ? [{ groupId, isShareGroup, coordinator, state }] : []
  )
  return groups.length === known.length ? groups : null
}

/** Uses ListGroups, because it covers every type of group, including streams groups (KIP-1071). */
async function listStates(source: ClusterClient, query: SourceQuery): Promise<ListedGroup[]> {
  const { known, requiresAll, includes = groupId => idsOf(known).includes(groupId) } = query
  const all = await (requiresAll === true ? listAllGroups(source) : locateGroups(source))
  const listed = all.filter(({ groupId, state }) => includes(groupId) && state !== 'Dead')
  const nameOf = ({ groupId, type, coordinator }: LocatedGroup): GroupName => ({
    groupId,
    isShareGroup: type === 'share',
    coordinator
  })
  // Before version 4, as in some releases of Redpanda, ListGroups has no states.
  const described = await readMembers(source, listed.filter(({ state }) => state === '').map(nameOf))
  const emptyIds = new Set(idsOf(described.filter(({ state }) => state === 'empty')))
  const groups = new Map<string, ListedGroup>()
  for (const { groupId, isShareGroup } of known) groups.set(groupId, { groupId, isShareGroup, state: 'absent' })
  for (const [groupId, entries] of Map.groupBy(listed, each => each.groupId)) {
    const name = nameOf(entries[0] as LocatedGroup)
    const isEmpty = emptyIds.has(groupId) || entries.every(({ state }) => state === 'Empty')
    // If two brokers list the group, one is its former coordinator, so the current one must be looked up.
    const coordinator = entries.length === 1 ? name.coordinator : undefined
    groups.set(groupId, { ...name, coordinator, state: isEmpty ? 'empty' : 'active' })
  }
  return [...groups.values()]
}
