// Reads and commits the offsets of consumer groups and share groups for an offset reset.
import {
  alterShareOffsets,
  commitOffsets,
  describeGroups,
  describeShareGroups,
  fetchCommitted,
  fetchShareOffsets,
  isUnknownGroup,
  type PartitionOffset
} from '@streambus/client'
import { Errors } from '@streambus/protocol'
import { BrokerError, type ClusterClient } from '@streambus/wire-client'

interface Member {
  readonly clientId: string
  readonly host: string
}

/** Access to the offsets of one group type: consumer groups or share groups. */
export interface OffsetStore {
  /** Null: the group does not exist. */
  find(
    cluster: ClusterClient,
    groupId: string
  ): Promise<{ readonly state: string; readonly members: readonly Member[] } | null>
  /** A null offset: the group has the partition, but no offset in it yet. */
  fetch(
    cluster: ClusterClient,
    groupId: string
  ): Promise<readonly (TopicPartition & { readonly offset: number | null })[]>
  readonly commit: typeof commitOffsets
}

export type TopicPartition = Pick<PartitionOffset, 'topic' | 'partition'>
export function partitionsByTopic(partitions: readonly TopicPartition[]): Map<string, number[]> {
  const topics = Map.groupBy(partitions, ({ topic }) => topic)
  return new Map([...topics].map(([topic, all]) => [topic, all.map(({ partition }) => partition)]))
}

const NAMES_MAX = 3

export const CONSUMER_OFFSETS: OffsetStore = {
  async find(cluster, groupId) {
    const [described] = await describeGroups(cluster, [groupId])
    if (described?.error && !isUnknownGroup(described)) throw described.error
    if (!described?.group) await rejectShareGroup(cluster, groupId, 'reset-offsets')
    return described?.group ?? null
  },
  fetch: async (cluster, groupId) => (await fetchCommitted(cluster, [groupId])).flatMap(({ offsets }) => offsets),
  commit: commitOffsets
}

export const SHARE_OFFSETS: OffsetStore = {
  async find(cluster, groupId) {
    const [group] = await describeShareGroups(cluster, [groupId])
    if (group === undefined) return null
    const members = group.members.map(({ clientId, clientHost }) => ({ clientId, host: clientHost }))
    return { state: group.groupState, members }
  },
  async fetch(cluster, groupId) {
    const existing = (await describeShareGroups(cluster, [groupId])).map(group => group.groupId)
    const offsets = await fetchShareOffsets(cluster, existing)
    return offsets.map(({ topic, partition, startOffset }) => ({ topic, partition, offset: startOffset }))
  },
  commit: alterShareOffsets
}

/** Throws NON_EMPTY_GROUP if the group has members. Returns true if the group does not exist yet. */
export async function requireNoMembers(cluster: ClusterClient, store: OffsetStore, groupId: string): Promise<boolean> {
  const group = await store.find(cluster, groupId)
  if (group === null) return true
  const { state, members } = group
  if (members.length === 0 && (state === 'Empty' || state === 'Dead')) return false
  throw new BrokerError(
    Errors.NON_EMPTY_GROUP,
    `group ${groupId}`,
    `has ${members.length} member(s) and is ${state}; offsets can be reset only for an inactive group: stop ${namesOf(members)}, wait until they have left (for a crashed consumer, until its session times out), then retry`
  )
}

function namesOf(members: readonly Member[]): string {
  if (members.length === 0) return 'its consumers'
  const names = members.slice(0, NAMES_MAX).map(({ clientId, host }) => `${clientId} on ${host}`)
  return members.length > NAMES_MAX ? `${names.join(', ')} and ${members.length - NAMES_MAX} more` : names.join(', ')
}

/** For the `group` commands, to which a share group looks absent. Throws BrokerError if `groupId` is one. */
export async function rejectShareGroup(cluster: ClusterClient, groupId: string, command: string): Promise<void> {
  const found = await describeShareGroups(cluster, [groupId]).catch(() => [])
  if (found.length === 0) return
  const detail = `is a share group; use \`streambus queues ${command}\``
  throw new BrokerError(Errors.GROUP_ID_NOT_FOUND, `group ${groupId}`, detail)
}

export const SHARE_GROUPS_HINT = 'share groups have a backlog instead of lag: see `streambus queues`'
