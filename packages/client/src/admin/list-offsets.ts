// Looks up offsets by timestamp, and log start and end offsets, from partition leaders.

import { Errors, listOffsetsApi } from '@streambus/protocol'
import type { ClusterClient } from '@streambus/wire-client'
import { check } from '../check.ts'
import type { MissingBrokers } from './missing-brokers.ts'

/** Special timestamps of ListOffsets. */
export const LATEST = -1
export const EARLIEST = -2

/**
 * The offset of the first record at or after `timestampMs` (or EARLIEST, LATEST), by partition; −1 when there is no
 * such record. With `isCommitted`, LATEST is the last stable offset. One request per leader. Throws BrokerError.
 */
export async function listOffsets(
  cluster: ClusterClient,
  topic: string,
  options: { readonly partitions: readonly number[]; readonly timestampMs: number; readonly isCommitted?: boolean }
): Promise<Map<number, number>> {
  return cluster.retry(async () => {
    const byLeader = await groupByLeader(cluster, topic, options.partitions)
    const offsets = new Map<number, number>()
    for (const [nodeId, partitions] of byLeader) {
      const responses = await send(cluster, nodeId, new Map([[topic, partitions]]), options)
      for (const { partition, errorCode, offset } of responses) {
        check(`partition ${partition} of ${topic}`, { errorCode })
        offsets.set(partition, offset)
      }
    }
    return offsets
  })
}

/** Partitions by leader id. Throws BrokerError for an offline partition. */
export async function groupByLeader(
  cluster: ClusterClient,
  topic: string,
  partitions: readonly number[]
): Promise<Map<number, number[]>> {
  const byLeader = new Map<number, number[]>()
  for (const partition of partitions) {
    const { leaderId } = await cluster.leaderOf(topic, partition)
    const group = byLeader.get(leaderId)
    if (group === undefined) byLeader.set(leaderId, [partition])
    else group.push(partition)
  }
  return byLeader
}

/** Partitions by topic. */
export type Partitions = ReadonlyMap<string, readonly number[]>

/** Offsets by topic and partition. */
export class LogOffsets {
  readonly #byTopic = new Map<string, Map<number, number>>()
  /** Partitions that exist, but are offline or have an unreachable leader, as `topic-partition`. */
  readonly #unavailablePartitions = new Set<string>()

  markUnavailable(topic: string, partition: number): void {
    this.#unavailablePartitions.add(`${topic}-${partition}`)
  }

  isUnavailable(topic: string, partition: number): boolean {
    return this.#unavailablePartitions.has(`${topic}-${partition}`)
  }

  set(topic: string, partition: number, offset: number): void {
    const partitions = this.#byTopic.get(topic)
    if (partitions === undefined) this.#byTopic.set(topic, new Map([[partition, offset]]))
    else partitions.set(partition, offset)
  }

  get(topic: string, partition: number): number | null {
    return this.#byTopic.get(topic)?.get(partition) ?? null
  }
}

/**
 * Like `listOffsets`, for several topics. Deleted and offline partitions have no offset. With `missing`, unreachable
 * leaders and the replicas of offline partitions are recorded there instead of failing the request. Throws BrokerError.
 */
export function logOffsets(
  cluster: ClusterClient,
  requestedPartitions: Partitions,
  timestampMs: number,
  missing?: MissingBrokers
): Promise<LogOffsets> {
  return cluster.retry(async () => {
    const offsets = new LogOffsets()
    if (requestedPartitions.size === 0) return offsets
    const { topics } = await cluster.metadata([...requestedPartitions.keys()])
    const partitions = topics.flatMap(({ name, partitions: infos }) => {
      const indexes = new Set(requestedPartitions.get(name ?? ''))
      return infos.filter(each => indexes.has(each.partitionIndex)).map(each => ({ ...each, topic: name ?? '' }))
    })
    for (const [leaderId, leaderPartitions] of Map.groupBy(partitions, each => each.leaderId)) {
      const byTopic = [...Map.groupBy(leaderPartitions, each => each.topic)]
      const indexes = new Map(byTopic.map(([topic, infos]) => [topic, infos.map(each => each.partitionIndex)]))
      const list = () => send(cluster, leaderId, indexes, { timestampMs })
      if (leaderId < 0)
        missing?.add(
          leaderPartitions.flatMap(each => (each.offlineReplicas.length > 0 ? each.offlineReplicas : each.replicaNodes))
        )
      const results = leaderId < 0 ? null : await (missing?.request(leaderId, list) ?? list())
      if (results === null)
        for (const { topic, partitionIndex } of leaderPartitions) offsets.markUnavailable(topic, partitionIndex)
      for (const { topic, partition, errorCode, offset } of results ?? []) {
        // The topic was deleted between the Metadata and ListOffsets requests.
        if (errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION.code) continue
        check(`partition ${partition} of ${topic}`, { errorCode })
        offsets.set(topic, partition, offset)
      }
    }
    return offsets
  })
}

/** Sends one ListOffsets request to a leader. */
async function send(
  cluster: ClusterClient,
  nodeId: number,
  requestedPartitions: Partitions,
  { timestampMs: timestamp, isCommitted = false }: { readonly timestampMs: number; readonly isCommitted?: boolean }
) {
  const connection = await cluster.node(nodeId)
  const { topics } = await connection.send(listOffsetsApi, {
    replicaId: -1,
    isolationLevel: isCommitted ? 1 : 0,
    topics: [...requestedPartitions].map(([name, indexes]) => ({
      name,
      partitions: indexes.map(partitionIndex => ({ partitionIndex, timestamp }))
    }))
  })
  return topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partitionIndex: partition, errorCode, offset }) => ({ topic, partition, errorCode, offset }))
  )
}
