// Looks up offsets by timestamp, and log start and end offsets, from partition leaders.

import { Errors, errorByCode, listOffsetsApi } from '@streambus/protocol'
import { BrokerError, type ClusterClient } from '@streambus/wire-client'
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
        if (errorCode !== 0) throw partitionError(topic, partition, errorCode)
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
  readonly #unavailable = new Set<string>()

  markUnavailable(topic: string, partition: number): void {
    this.#unavailable.add(`${topic}-${partition}`)
  }

  isUnavailable(topic: string, partition: number): boolean {
    return this.#unavailable.has(`${topic}-${partition}`)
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
  wanted: Partitions,
  timestampMs: number,
  missing?: MissingBrokers
): Promise<LogOffsets> {
  return cluster.retry(async () => {
    const found = new LogOffsets()
    if (wanted.size === 0) return found
    const { topics } = await cluster.metadata([...wanted.keys()])
    const partitions = topics.flatMap(({ name, partitions: all }) => {
      const indexes = new Set(wanted.get(name ?? ''))
      return all.filter(each => indexes.has(each.partitionIndex)).map(each => ({ ...each, topic: name ?? '' }))
    })
    for (const [leaderId, led] of Map.groupBy(partitions, each => each.leaderId)) {
      const byTopic = [...Map.groupBy(led, each => each.topic)]
      const indexes = new Map(byTopic.map(([topic, own]) => [topic, own.map(each => each.partitionIndex)]))
      const list = (): Promise<readonly Result[]> => send(cluster, leaderId, indexes, { timestampMs })
      if (leaderId < 0)
        missing?.add(led.flatMap(each => (each.offlineReplicas.length > 0 ? each.offlineReplicas : each.replicaNodes)))
      const results = leaderId < 0 ? null : await (missing?.request(leaderId, list) ?? list())
      if (results === null) for (const { topic, partitionIndex } of led) found.markUnavailable(topic, partitionIndex)
      for (const { topic, partition, errorCode, offset } of results ?? []) {
        if (errorCode === 0) found.set(topic, partition, offset)
        // The topic was deleted between the two requests.
        else if (errorCode !== Errors.UNKNOWN_TOPIC_OR_PARTITION.code) throw partitionError(topic, partition, errorCode)
      }
    }
    return found
  })
}

interface Result {
  readonly topic: string
  readonly partition: number
  readonly errorCode: number
  readonly offset: number
}

/** One request to one leader. */
async function send(
  cluster: ClusterClient,
  nodeId: number,
  wanted: Partitions,
  { timestampMs: timestamp, isCommitted = false }: { readonly timestampMs: number; readonly isCommitted?: boolean }
): Promise<readonly Result[]> {
  const connection = await cluster.node(nodeId)
  const { topics } = await connection.send(listOffsetsApi, {
    replicaId: -1,
    isolationLevel: isCommitted ? 1 : 0,
    topics: [...wanted].map(([name, indexes]) => ({
      name,
      partitions: indexes.map(partitionIndex => ({ partitionIndex, timestamp }))
    }))
  })
  return topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partitionIndex: partition, errorCode, offset }) => ({ topic, partition, errorCode, offset }))
  )
}

function partitionError(topic: string, partition: number, errorCode: number): BrokerError {
  return new BrokerError(errorByCode(errorCode), `partition ${partition} of ${topic}`)
}
