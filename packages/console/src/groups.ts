// The list of consumer groups, and one of them with its members, partitions and timeline.
import type { GroupDetails, GroupEvent, GroupFacts } from '@streambus/admin/lag'
import { type ClusterSource, type Completeness, valueOrThrow } from './cluster-source.ts'
import type { History } from './history.ts'
import { explainGroup, type GroupRow, groupRowOf, mostLagging } from './home.ts'

/** The maximum number of rows in a list. A search finds the others. */
export const ROWS_MAX = 200
/** The maximum number of groups whose lag is diagnosed. Each costs an RPC to its coordinator. */
const EXPLAINED_MAX = 50

export interface GroupSources {
  readonly cluster: ClusterSource
  readonly history: History
  readonly wallMs: () => number
}

export interface GroupList extends Completeness {
  readonly groups: readonly GroupRow[]
  /** `found` counts the rows that match the search, and `total` counts all rows. */
  readonly found: number
  readonly total: number
}

export interface GroupPage extends GroupRow, Completeness {
  readonly type: string
  readonly protocol: string
  readonly trend: GroupFacts['trend']
  readonly consumers: readonly {
    readonly id: string
    readonly client: string
    readonly host: string
    readonly partitions: readonly { readonly topic: string; readonly partitions: readonly number[] }[]
  }[]
  readonly offsets: readonly {
    readonly topic: string
    readonly partition: number
    readonly committed: number
    readonly committedMs: number
    readonly end: number | null
    /** The lag in records. Null if the partition's leader did not respond. */
    readonly lag: number | null
    readonly lagSeconds: number | null
    /** Seconds until retention may delete an unread record; null if unknown, or if it currently never will. */
    readonly headroomSeconds: number | null
    readonly lost: number | null
    readonly status: string | null
    /** The client id of the assigned consumer; null if the partition is unassigned. */
    readonly consumer: string | null
  }[]
  /** Assigned partitions without a commit, whose lag is therefore unknown. */
  readonly uncommitted: readonly { readonly topic: string; readonly partitions: readonly number[] }[]
  /** Newest first. */
  readonly events: readonly GroupEvent[]
}

/** The groups whose id contains `find`, by descending lag. */
export async function groupList({ cluster, history, wallMs }: GroupSources, find: string): Promise<GroupList> {
  const nowMs = wallMs()
  const { value: allGroups, missingBrokers } = await cluster.groups()
  const searchText = find.toLowerCase()
  const matches = allGroups.filter(({ group }) => group.groupId.toLowerCase().includes(searchText))
  const listedGroups = mostLagging(matches, ROWS_MAX)
  const explanations = await Promise.all(
    listedGroups.slice(0, EXPLAINED_MAX).map(group => explainGroup(cluster, group, nowMs))
  )
  const groups = listedGroups.map((group, index) =>
    groupRowOf(group, explanations[index]?.reason ?? null, history, nowMs)
  )
  return { groups, found: matches.length, total: allGroups.length, missingBrokers }
}

export async function groupPage({ cluster, history, wallMs }: GroupSources, id: string): Promise<GroupPage | null> {
  const result = await cluster.group(id)
  const details = valueOrThrow(result)
  if (details === null) return null
  const nowMs = wallMs()
  const { lag, description, events } = details
  const { reason } = await explainGroup(cluster, lag, nowMs)
  return {
    ...groupRowOf(lag, reason, history, nowMs),
    missingBrokers: result.missingBrokers,
    type: description.type,
    protocol: description.protocol,
    trend: lag.trend,
    consumers: description.members.map(({ memberId, clientId, clientHost, owned }) => ({
      id: memberId,
      client: clientId,
      host: clientHost.replace(/^\//, ''),
      partitions: [...(owned ?? [])].map(([topic, partitions]) => ({ topic, partitions }))
    })),
    offsets: offsetsOf(details),
    uncommitted: uncommittedOf(details),
    events: events.toReversed()
  }
}

function offsetsOf({ lag, description: { members } }: GroupDetails): GroupPage['offsets'] {
  return lag.partitions
    .toSorted((a, b) => (b.lag ?? Number.MAX_VALUE) - (a.lag ?? Number.MAX_VALUE))
    .map(each => {
      const owner = members.find(({ owned }) => owned?.get(each.topic)?.includes(each.partition) === true)
      return {
        topic: each.topic,
        partition: each.partition,
        committed: each.committedOffset,
        committedMs: each.commitMs,
        end: each.endOffset,
        lag: each.lag,
        lagSeconds: each.lagSeconds,
        headroomSeconds: each.headroomSeconds === Number.POSITIVE_INFINITY ? null : each.headroomSeconds,
        lost: each.lostRecords,
        status: each.status,
        consumer: owner?.clientId ?? null
      }
    })
}

function uncommittedOf({ lag, description: { members } }: GroupDetails): GroupPage['uncommitted'] {
  const committedKeys = new Set(lag.partitions.map(({ topic, partition }) => `${topic} ${partition}`))
  const allAssignments = members.flatMap(member => [...(member.owned ?? [])])
  return [...Map.groupBy(allAssignments, ([topic]) => topic)].flatMap(([topic, assignments]) => {
    const partitions = assignments
      .flatMap(([, indexes]) => indexes)
      .filter(index => !committedKeys.has(`${topic} ${index}`))
    return partitions.length === 0 ? [] : [{ topic, partitions: partitions.toSorted((a, b) => a - b) }]
  })
}
