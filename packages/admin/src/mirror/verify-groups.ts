// Compares the committed offsets of groups on two clusters, and commits translated offsets on the target.
import { commitOffsets, fetchCommitted, hasCommittedOffsets, listGroups, type PartitionOffset } from '@streambus/client'
import type { ClusterClient } from '@streambus/wire-client'
import type { Mirror, PartitionResult } from './verify-topics.ts'

export interface GroupOffset extends PartitionOffset {
  readonly group: string
}

export interface GroupResult {
  readonly group: string
  readonly topic: string
  readonly partition: number
  /** The committed offset on the source. */
  readonly source: number
  /** The same position on the target; null if the partition failed the comparison. */
  readonly translated: number | null
  /** The committed offset on the target. */
  readonly target: number | null
  readonly status: 'exact' | 'rereads' | 'skips' | 'unset' | 'unknown'
}

export interface SourceGroups {
  readonly offsets: readonly GroupOffset[]
  /** Groups that have members and an offset in one of the topics. */
  readonly active: readonly string[]
  /** Share groups, whose progress cannot be copied. */
  readonly unsupported: readonly string[]
}

const INACTIVE_STATES: ReadonlySet<string> = new Set(['', 'Empty', 'Dead'])

/** The committed offsets of all groups in `topics`. Throws BrokerError. */
export async function groupsOf(cluster: ClusterClient, topics: ReadonlyMap<string, unknown>): Promise<SourceGroups> {
  const groups = await listGroups(cluster)
  const ids = groups.filter(hasCommittedOffsets).map(({ groupId }) => groupId)
  const offsets = (await offsetsOf(cluster, ids)).filter(({ topic }) => topics.has(topic))
  const consumingGroups = new Set(offsets.map(({ group }) => group))
  return {
    offsets,
    active: groups
      .filter(each => consumingGroups.has(each.groupId) && !INACTIVE_STATES.has(each.state))
      .map(group => group.groupId),
    unsupported: groups.filter(each => !hasCommittedOffsets(each)).map(({ groupId }) => groupId)
  }
}

/**
 * Checks that no group would skip a record on the target cluster. With `isFinal`, if no check failed, commits the
 * offsets that the target lacks. It never overwrites an offset, because the group may already consume there.
 */
export async function verifyGroups(
  mirror: Mirror,
  offsets: readonly GroupOffset[],
  partitions: readonly PartitionResult[]
): Promise<GroupResult[]> {
  const { target, problems } = mirror
  const translations = new Map(partitions.map(each => [`${each.topic}-${each.partition}`, each.translated]))
  const translate = ({ topic, partition, offset }: PartitionOffset): number | null =>
    translations.get(`${topic}-${partition}`)?.get(offset) ?? null
  const compareOffsets = async (): Promise<GroupResult[]> => {
    const targetOffsets = await offsetsOf(target, [...new Set(offsets.map(({ group }) => group))])
    const byKey = new Map(targetOffsets.map(each => [keyOf(each), each.offset]))
    return offsets.map(each => resultOf(each, translate(each), byKey.get(keyOf(each)) ?? null))
  }
  const results = await compareOffsets()
  for (const group of new Set(results.filter(({ status }) => status === 'skips').map(each => each.group))) {
    problems.push(`group ${group} has offsets on the target that skip records; delete the group there`)
  }
  if (!mirror.isFinal || problems.length > 0) return results
  const missingOffsets = offsets.filter((_, index) => results[index]?.status === 'unset')
  for (const [group, groupOffsets] of Map.groupBy(missingOffsets, each => each.group)) {
    const commits = groupOffsets.map(each => ({ ...each, offset: translate(each) as number }))
    for (const { error } of await commitOffsets(target, group, commits)) problems.push(error.message)
  }
  return compareOffsets()
}

function resultOf(sourceOffset: GroupOffset, translated: number | null, target: number | null): GroupResult {
  const { group, topic, partition, offset: source } = sourceOffset
  return { group, topic, partition, source, translated, target, status: statusOf(translated, target) }
}

function statusOf(translated: number | null, target: number | null): GroupResult['status'] {
  if (translated === null) return 'unknown'
  if (target === null) return 'unset'
  if (target === translated) return 'exact'
  return target < translated ? 'rereads' : 'skips'
}

async function offsetsOf(cluster: ClusterClient, groupIds: readonly string[]): Promise<GroupOffset[]> {
  const groups = groupIds.length === 0 ? [] : await fetchCommitted(cluster, groupIds)
  return groups
    .flatMap(({ groupId, offsets }) => offsets.map(each => ({ ...each, group: groupId })))
    .sort((a, b) => a.group.localeCompare(b.group) || a.topic.localeCompare(b.topic) || a.partition - b.partition)
}

function keyOf({ group, topic, partition }: GroupOffset): string {
  return `${topic}-${partition} ${group}`
}
