// Reads the offsets at which the source's share groups continue in this cluster.
import { isStreamBus, viaAnyBroker } from '@streambus/admin'
import {
  check,
  fetchShareOffsets,
  fromCoordinators,
  LATEST,
  LogOffsets,
  listOffsets,
  type PartitionOffset,
  type ShareOffset
} from '@streambus/client'
import { describeShareGroupOffsetsApi, Errors } from '@streambus/protocol'
import type { ClusterClient } from '@streambus/wire-client'

interface StartOffsets {
  readonly groupId: string
  readonly offsets: readonly PartitionOffset[]
}

/**
 * The start offset that Kafka reports trails the last acknowledgement, whose records would be delivered again. So a
 * partition without lag continues at its end offset. That end is read before the lag, so that no new record is skipped.
 */
export async function startOffsets(source: ClusterClient, groupIds: readonly string[]): Promise<StartOffsets[]> {
  const groups = await storedOffsets(source, groupIds)
  const startedIds = groups.filter(({ offsets }) => offsets.length > 0).map(({ groupId }) => groupId)
  if (startedIds.length === 0 || (await isStreamBus(viaAnyBroker(source)))) return groups
  const withoutLag = async (): Promise<ShareOffset[]> =>
    (await fetchShareOffsets(source, startedIds)).filter(({ lag }) => lag === 0)
  const ends = new LogOffsets()
  const reads = Array.from(
    Map.groupBy(await withoutLag(), each => each.topic),
    async ([topic, entries]) => {
      const partitions = [...new Set(entries.map(({ partition }) => partition))]
      const offsets = await listOffsets(source, topic, { partitions, timestampMs: LATEST, isCommitted: true })
      for (const [partition, offset] of offsets) ends.set(topic, partition, offset)
    }
  )
  await Promise.all(reads)
  const drained = new Set((await withoutLag()).map(each => `${each.topic} ${each.partition} ${each.groupId}`))
  return groups.map(({ groupId, offsets }) => ({
    groupId,
    offsets: offsets.map(({ topic, partition, offset }) => {
      const end = drained.has(`${topic} ${partition} ${groupId}`) ? ends.get(topic, partition) : null
      return { topic, partition, offset: Math.max(offset, end ?? 0) }
    })
  }))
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
          return each.startOffset < 0 ? [] : [{ topic, partition: each.partitionIndex, offset: each.startOffset }]
        })
      )
      return { groupId, offsets }
    })
  })
}
