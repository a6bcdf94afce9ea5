// Reads the committed offsets of groups, and commits offsets for groups without members.
import { Errors, errorByCode, type OffsetFetchResponse, offsetCommitApi, offsetFetchApi } from '@streambus/protocol'
import { BrokerError, type ClusterClient, type Connection } from '@streambus/wire-client'
import { check } from '../check.ts'
import { fromCoordinators } from '../coordinators.ts'

export interface PartitionOffset {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  /** The metadata string of the commit, if any. */
  readonly metadata?: string
}

export interface GroupOffsets {
  readonly groupId: string
  readonly offsets: readonly PartitionOffset[]
}

/** The last version that identifies topics by name. Topic ids do not work for deleted topics. */
const TOPIC_NAMES_VERSION_MAX = 9
const MANY_GROUPS_VERSION = 8
const WHOLE_GROUP_VERSION = 2

/** All committed offsets of the groups, including those of deleted topics. Empty for an unknown group. */
export function fetchCommitted(cluster: ClusterClient, groupIds: readonly string[]): Promise<GroupOffsets[]> {
  return fromCoordinators(cluster, groupIds, (connection, { keys: ids }) => fetchFrom(connection, ids))
}

async function fetchFrom(connection: Connection, groupIds: readonly string[]): Promise<GroupOffsets[]> {
  const version = Math.min(connection.requireVersion(offsetFetchApi), TOPIC_NAMES_VERSION_MAX)
  if (version < WHOLE_GROUP_VERSION) {
    throw new Error('the broker cannot list all offsets of a group (OffsetFetch v2, Kafka 0.10.2); use a newer broker')
  }
  if (version >= MANY_GROUPS_VERSION) {
    const groupRequests = groupIds.map(groupId => ({ groupId, topics: null }))
    const { groups } = await connection.send(offsetFetchApi, { topics: [], groups: groupRequests }, { version })
    return groups.map(({ groupId, topics, errorCode }) => groupOffsets(groupId, topics, errorCode))
  }
  const results: GroupOffsets[] = []
  for (const groupId of groupIds) {
    const request = { groupId, topics: null, groups: [] }
    const { topics, errorCode } = await connection.send(offsetFetchApi, request, { version })
    results.push(groupOffsets(groupId, topics, errorCode))
  }
  return results
}

function groupOffsets(groupId: string, topics: OffsetFetchResponse['topics'], errorCode: number): GroupOffsets {
  check(`offsets of group ${groupId}`, { errorCode })
  const offsets: PartitionOffset[] = []
  for (const { name: topic, partitions } of topics) {
    for (const { partitionIndex: partition, committedOffset: offset, metadata, errorCode: code } of partitions) {
      check(`offset of group ${groupId} in partition ${partition} of ${topic}`, { errorCode: code })
      if (offset >= 0) offsets.push({ topic, partition, offset, ...(metadata ? { metadata } : {}) })
    }
  }
  return { groupId, offsets }
}

/**
 * Commits for an inactive group. Returns the rejected offsets with their errors; the others are durable. Throws
 * BrokerError if a member has joined in the meantime.
 */
export async function commitOffsets(
  cluster: ClusterClient,
  groupId: string,
  offsets: readonly PartitionOffset[]
): Promise<(PartitionOffset & { readonly error: BrokerError })[]> {
  const byPartition = new Map(offsets.map(each => [`${each.topic}-${each.partition}`, each]))
  return fromCoordinators(cluster, [groupId], async connection => {
    const version = Math.min(connection.requireVersion(offsetCommitApi), TOPIC_NAMES_VERSION_MAX)
    const body = { groupId, memberId: '', topics: offsetsByTopic(offsets) }
    const { topics } = await connection.send(offsetCommitApi, body, { version })
    return topics.flatMap(({ name, partitions }) =>
      partitions.flatMap(({ partitionIndex, errorCode }) => {
        const offset = byPartition.get(`${name}-${partitionIndex}`)
        if (errorCode === 0 || offset === undefined) return []
        const hasMemberJoined = errorCode === Errors.UNKNOWN_MEMBER_ID.code
        const detail = hasMemberJoined ? 'a member has joined in the meantime; stop it and retry' : null
        const subject = `group ${groupId}, partition ${partitionIndex} of ${name}`
        const error = new BrokerError(errorByCode(errorCode), subject, detail)
        // Retrying the whole commit is safe, because it is idempotent.
        if (hasMemberJoined || error.retriable) throw error
        return [{ ...offset, error }]
      })
    )
  })
}

/** Offsets in the form that OffsetCommit and TxnOffsetCommit take. */
export function offsetsByTopic(offsets: readonly PartitionOffset[]) {
  const topics = Map.groupBy(offsets, ({ topic }) => topic)
  return [...topics].map(([name, partitions]) => ({
    name,
    partitions: partitions.map(({ partition, offset, metadata = '' }) => ({
      partitionIndex: partition,
      committedOffset: offset,
      committedMetadata: metadata
    }))
  }))
}
