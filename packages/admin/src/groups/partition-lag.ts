// Computes the lag of groups through the Kafka protocol: in offsets, and in seconds from record timestamps.

import { UNKNOWN } from '@streambus/base/format'
import {
  EARLIEST,
  fetchCommitted,
  fetchPartition,
  type GroupDescription,
  LATEST,
  type LogOffsets,
  logOffsets,
  type MemberDescription,
  type MissingBrokers,
  type PartitionOffset,
  walkRecords
} from '@streambus/client'
import type { ClusterClient } from '@streambus/wire-client'
import type { TopicPartition } from './offset-stores.ts'

/** One partition of one group. */
export interface PartitionLag extends TopicPartition {
  /** The committed offset; null if the group has none. */
  readonly committed: number | null
  /** The log end offset; null if the partition is deleted or unavailable. */
  readonly end: number | null
  /** `end` − `committed`, as in Kafka's tools; null if either is missing. */
  readonly lag: number | null
  /** Explains unusual or missing values; otherwise empty. */
  readonly note: string
  readonly owner: MemberDescription | null
}

export interface GroupLag {
  readonly group: GroupDescription
  /** Sorted by topic and partition. */
  readonly partitions: readonly PartitionLag[]
  /** Null if a partition with a committed offset is unavailable, or none of the assigned partitions has a commit. */
  readonly totalLag: number | null
  /** The lag of the available partitions: a lower bound. */
  readonly knownLag: number
  /** The part of `knownLag` that is below the log start, so that it can no longer be consumed. */
  readonly deletedLag: number
}

/**
 * Lag of all partitions that the groups have committed or are assigned, in the order of `groups`. The totals omit the
 * topics that `unsubscribedOf` returns.
 */
export async function lagOfGroups(
  cluster: ClusterClient,
  groups: readonly GroupDescription[],
  missingBrokers: MissingBrokers,
  unsubscribedOf: (groupId: string) => readonly string[] = () => []
): Promise<GroupLag[]> {
  const ids = groups.map(({ groupId }) => groupId)
  // Read committed offsets before log end offsets, or a concurrent commit could appear to be past the log end.
  const offsetsByGroup = new Map((await fetchCommitted(cluster, ids)).map(({ groupId, offsets }) => [groupId, offsets]))
  const groupPartitions = groups.map(group => groupPartitionsOf(group, offsetsByGroup.get(group.groupId) ?? []))
  const partitions = mergePartitions(groupPartitions)
  const starts = await logOffsets(cluster, partitions, EARLIEST, missingBrokers)
  const ends = await logOffsets(cluster, partitions, LATEST, missingBrokers)
  return groups.map((group, index) =>
    groupLag(group, groupPartitions[index] ?? [], { starts, ends }, unsubscribedOf(group.groupId))
  )
}

interface GroupPartition extends TopicPartition {
  committed: number | null
  owner: MemberDescription | null
}

function groupPartitionsOf({ members }: GroupDescription, committed: readonly PartitionOffset[]): GroupPartition[] {
  const partitionsByName = new Map<string, GroupPartition>()
  for (const { topic, partition, offset } of committed) {
    partitionsByName.set(`${topic}-${partition}`, { topic, partition, committed: offset, owner: null })
  }
  for (const member of members) {
    for (const { topic, partitions } of member.assignment ?? []) {
      for (const partition of partitions) {
        const entry = partitionsByName.get(`${topic}-${partition}`)
        if (entry === undefined)
          partitionsByName.set(`${topic}-${partition}`, { topic, partition, committed: null, owner: member })
        else entry.owner = member
      }
    }
  }
  return [...partitionsByName.values()].sort(byTopicAndPartition)
}

export function byTopicAndPartition(a: TopicPartition, b: TopicPartition): number {
  return a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1
}

function mergePartitions(groupPartitions: readonly (readonly GroupPartition[])[]): Map<string, number[]> {
  const topics = new Map<string, Set<number>>()
  for (const { topic, partition } of groupPartitions.flat()) {
    const partitions = topics.get(topic)
    if (partitions === undefined) topics.set(topic, new Set([partition]))
    else partitions.add(partition)
  }
  return new Map([...topics].map(([topic, partitions]) => [topic, [...partitions]]))
}

function groupLag(
  group: GroupDescription,
  groupPartitions: readonly GroupPartition[],
  { starts, ends }: { readonly starts: LogOffsets; readonly ends: LogOffsets },
  unsubscribed: readonly string[]
): GroupLag {
  let knownLag = 0
  let deletedLag = 0
  let isComplete = true
  const partitions = groupPartitions.map(({ topic, partition, committed, owner }): PartitionLag => {
    const isLeft = unsubscribed.includes(topic)
    if (ends.isUnavailable(topic, partition)) {
      isComplete &&= committed === null || isLeft
      return { topic, partition, committed, end: null, lag: null, note: 'offline, or its leader is unreachable', owner }
    }
    const log = { start: starts.get(topic, partition), end: ends.get(topic, partition) }
    const { lag, note } = lagOf(committed, log)
    if (isLeft) return { topic, partition, committed, end: log.end, lag, note: 'unsubscribed', owner }
    knownLag += lag ?? 0
    if (lag !== null && committed !== null) deletedLag += Math.max(0, (log.start ?? 0) - committed)
    return { topic, partition, committed, end: log.end, lag, note, owner }
  })
  const consumed = partitions.filter(({ topic }) => !unsubscribed.includes(topic))
  isComplete &&= consumed.some(({ committed }) => committed !== null) || consumed.every(({ end }) => end === 0)
  return { group, partitions, totalLag: isComplete ? knownLag : null, knownLag, deletedLag }
}

/** One partition's lag, which is never negative. */
export function lagOf(
  committed: number | null,
  { start, end }: { readonly start: number | null; readonly end: number | null }
): { readonly lag: number | null; readonly note: string } {
  if (end === null) return { lag: null, note: 'the partition does not exist' }
  if (committed === null) return { lag: null, note: '' }
  if (committed > end) return { lag: 0, note: 'committed above the end' }
  const deletedCount = Math.max(0, (start ?? 0) - committed)
  return { lag: end - committed, note: deletedCount > 0 ? `${deletedCount} below the log start` : '' }
}

/** A partition's lag for tables: '-' without a committed offset, '?' if it is unknown. */
export function lagText({ committed, lag }: PartitionLag): string | number {
  return lag ?? (committed === null ? '-' : UNKNOWN)
}

/** `unreadSeconds` reads one batch from at most this many partitions, those with the largest lag. */
const PARTITIONS_MAX = 50

/** Seconds since the oldest unread record of a group was written; null if unknown. */
export async function unreadSeconds(
  cluster: ClusterClient,
  { partitions }: GroupLag,
  nowMs: number
): Promise<number | null> {
  const laggingPartitions = partitions
    .filter(({ lag, note }) => (lag ?? 0) > 0 && note !== 'unsubscribed')
    .sort((a, b) => (b.lag ?? 0) - (a.lag ?? 0))
  const times = await Promise.all(
    laggingPartitions
      .slice(0, PARTITIONS_MAX)
      .map(partition => firstUnreadTimestamp(cluster, partition).catch(() => null))
  )
  const timestamps = times.filter(time => time !== null && time >= 0) as number[]
  return timestamps.length === 0 ? null : Math.max(0, nowMs - Math.min(...timestamps)) / 1000
}

/** When the first unread record was written. Throws BrokerError and WireError. */
async function firstUnreadTimestamp(
  cluster: ClusterClient,
  { topic, partition, committed }: PartitionLag
): Promise<number | null> {
  if (committed === null) return null
  const { records } = await fetchPartition(cluster, { topic, partition, offset: committed, bytesMax: 1 })
  let timestampMs: number | null = null
  walkRecords(records ?? Buffer.alloc(0), ({ offset, timestamp }) => {
    if (offset < committed) return true
    timestampMs = timestamp
    return false
  })
  return timestampMs
}
