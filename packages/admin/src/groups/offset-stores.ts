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
  /** Returns the group's state and members, or null if the group does not exist. */
  find(
    cluster: ClusterClient,
    groupId: string
  ): Promise<{ readonly state: string; readonly members: readonly Member[] } | null>
  /** An offset is null if the group consumes the partition but has no offset for it yet. */
  fetch(
    cluster: ClusterClient,
    groupId: string
  ): Promise<readonly (TopicPartition & { readonly offset: number | null })[]>
  readonly commit: typeof commitOffsets
}

export type TopicPartition = Pick<PartitionOffset, 'topic' | 'partition'>
export function partitionsByTopic(partitions: readonly TopicPartition[]): Map<string, number[]> {
  const topics = Map.groupBy(partitions, ({ topic }) => topic)
  return new Map([...topics].map(([topic, entries]) => [topic, entries.map(({ partition }) => partition)]))
}

const NAMES_MAX = 3

export const CONSUMER_OFFSETS: OffsetStore = {
  async find(cluster, groupId) {
    const [result] = await describeGroups(cluster, [groupId])
    if (result?.error && !isUnknownGroup(result)) throw result.error
    if (!result?.group) await rejectShareGroup(cluster, groupId, 'reset-offsets')
    return result?.group ?? null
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
    const existingIds = (await describeShareGroups(cluster, [groupId])).map(group => group.groupId)
    const offsets = await fetchShareOffsets(cluster, existingIds)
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

/** Throws BrokerError if `groupId` is a share group, which the `group` commands would report as nonexistent. */
export async function rejectShareGroup(cluster: ClusterClient, groupId: string, command: string): Promise<void> {
  const shareGroups = await describeShareGroups(cluster, [groupId]).catch(() => [])
  if (shareGroups.length === 0) return
  const detail = `is a share group; use \`streambus queues ${command}\``
  throw new BrokerError(Errors.GROUP_ID_NOT_FOUND, `group ${groupId}`, detail)
}

export const SHARE_GROUPS_HINT = 'share groups have a backlog instead of lag: see `streambus queues`'
