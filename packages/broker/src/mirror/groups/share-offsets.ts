// Reads the offsets at which the source's share groups continue in this cluster.
import { isStreamBus, partitionsByTopic, viaAnyBroker } from '@streambus/admin'
import { check, fetchShareOffsets, fromCoordinators, LATEST, logOffsets, type PartitionOffset } from '@streambus/client'
import { describeShareGroupOffsetsApi, Errors } from '@streambus/protocol'
import type { ClusterClient } from '@streambus/wire-client'

interface StartOffsets {
  readonly groupId: string
  readonly offsets: readonly (PartitionOffset & { readonly completedCount?: number })[]
}

/**
 * The start offset that Kafka reports trails the last acknowledgement, whose records would be delivered again. So a
 * partition without lag continues at its end offset.
 */
export async function startOffsets(source: ClusterClient, groupIds: readonly string[]): Promise<StartOffsets[]> {
  const groups = await storedOffsets(source, groupIds)
  const started = groups.filter(({ offsets }) => offsets.length > 0)
  if (started.length === 0 || (await isStreamBus(viaAnyBroker(source)))) return groups
  const backlogOf = await readBacklogs(source, started)
  return groups.map(({ groupId, offsets }) => ({
    groupId,
    offsets: offsets.map(each => {
      const { end, lag } = backlogOf(groupId, each)
      return lag === 0 && end !== null ? { ...each, offset: Math.max(each.offset, end) } : each
    })
  }))
}

/**
 * The number of records above the start offsets that the group has completed, and would receive again here.
 * Always 0 for Kafka, whose trailing start offset would keep every group with a lag from moving.
 */
export async function completedCount(source: ClusterClient, group: StartOffsets): Promise<number> {
  if (group.offsets.length === 0 || !(await isStreamBus(viaAnyBroker(source)))) return 0
  const backlogOf = await readBacklogs(source, [group])
  return group.offsets.reduce((sum, each) => {
    const { end, lag } = backlogOf(group.groupId, each)
    if (end === null || lag === null) throw new Error(`partition ${each.partition} of ${each.topic} is offline`)
    // With start offset 100, end offset 150 and a lag of 30, 20 records are completed. That is only a lower bound,
    // because a new record raises the lag. So the source's own count is used too, which an earlier release lacks.
    return sum + Math.max(each.completedCount ?? 0, end - each.offset - lag)
  }, 0)
}

/** Reads the high watermarks before the lags, so that a new record never counts as completed. Null is unknown. */
async function readBacklogs(
  source: ClusterClient,
  groups: readonly StartOffsets[]
): Promise<(groupId: string, partition: PartitionOffset) => Record<'end' | 'lag', number | null>> {
  const offsets = groups.flatMap(group => group.offsets)
  const groupIds = groups.map(({ groupId }) => groupId)
  const ends = await logOffsets(source, partitionsByTopic(offsets), LATEST)
  const described = await fetchShareOffsets(source, groupIds)
  const lags = new Map(described.map(each => [`${each.topic} ${each.partition} ${each.groupId}`, each.lag]))
  return (groupId, { topic, partition }) => {
    return { end: ends.get(topic, partition), lag: lags.get(`${topic} ${partition} ${groupId}`) ?? null }
  }
}

/** Unlike `fetchShareOffsets`, rejects if the start offset of a partition is unknown. */
function storedOffsets(source: ClusterClient, groupIds: readonly string[]): Promise<StartOffsets[]> {
  const absentCodes: readonly number[] = [Errors.GROUP_ID_NOT_FOUND.code, Errors.UNSUPPORTED_VERSION.code]
  return fromCoordinators(source, groupIds, async (connection, { keys }) => {
    if (connection.versionOf(describeShareGroupOffsetsApi) === null)
      return keys.map(groupId => ({ groupId, offsets: [] }))
    const request = { groups: keys.map(groupId => ({ groupId, topics: null })) }
    // Version 0 does not compute the lag, which needs the partition leaders.
    const { groups } = await connection.send(describeShareGroupOffsetsApi, request, { version: 0 })
    return groups.map(({ groupId, topics, ...result }) => {
      if (!absentCodes.includes(result.errorCode)) check(`share group ${groupId}`, result)
      const offsets = topics.flatMap(({ topicName: topic, partitions }) =>
        partitions.flatMap(each => {
          check(`share group ${groupId}, topic ${topic}`, each)
          const { partitionIndex: partition, startOffset: offset } = each
          return offset < 0 ? [] : [{ topic, partition, offset, completedCount: each.completedCount }]
        })
      )
      return { groupId, offsets }
    })
  })
}
