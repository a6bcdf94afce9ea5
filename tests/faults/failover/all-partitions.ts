// Writes a record to each of many partitions, and measures how long that takes.
import { Errors, produceApi } from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import type { ClusterClient } from '@streambus/wire-client'

const TIMEOUT_MS = 5_000
const PAUSE_MS = 5
/** The last Produce version that identifies topics by name. */
const PRODUCE_VERSION = 9

export interface WriteTimes {
  readonly firstMs: number
  readonly allMs: number
}

interface TopicPartition {
  readonly topic: string
  readonly index: number
}

export class AllPartitions {
  readonly #client: ClusterClient
  readonly #partitions: readonly TopicPartition[]

  /** `counts` has the partition count of each topic. */
  constructor(client: ClusterClient, counts: ReadonlyMap<string, number>) {
    this.#client = client
    this.#partitions = [...counts].flatMap(([topic, count]) =>
      Array.from({ length: count }, (_, index) => ({ topic, index }))
    )
  }

  /** Resolves when every partition has acknowledged a record. */
  async write(): Promise<WriteTimes> {
    const beganMs = performance.now()
    let firstMs = -1
    const left = new Set(this.#partitions)
    const acknowledged = (place: TopicPartition): void => {
      if (firstMs < 0) firstMs = Math.round(performance.now() - beganMs)
      left.delete(place)
    }
    while (left.size > 0) {
      const byLeader = await this.#byLeader(left).catch(() => new Map<number, TopicPartition[]>())
      const writes = [...byLeader].map(([leader, places]) => this.#writeTo(leader, places, acknowledged))
      // Failed writes are retried in the next iteration.
      await Promise.allSettled(writes)
      if (left.size === 0) break
      this.#client.forget()
      await new Promise(resolve => setTimeout(resolve, PAUSE_MS))
    }
    return { firstMs, allMs: Math.round(performance.now() - beganMs) }
  }

  async #byLeader(places: Iterable<TopicPartition>): Promise<Map<number, TopicPartition[]>> {
    const byLeader = new Map<number, TopicPartition[]>()
    const topics = new Map<string, ReadonlyMap<number, number>>()
    for (const place of places) {
      const leaders = topics.get(place.topic) ?? (await this.#leadersOf(place.topic))
      topics.set(place.topic, leaders)
      const leader = leaders.get(place.index) ?? -1
      const mine = byLeader.get(leader) ?? []
      byLeader.set(leader, mine)
      mine.push(place)
    }
    byLeader.delete(-1)
    return byLeader
  }

  async #leadersOf(topic: string): Promise<ReadonlyMap<number, number>> {
    const { partitions } = await this.#client.topic(topic)
    return new Map(partitions.map(({ partitionIndex, leaderId }) => [partitionIndex, leaderId]))
  }

  async #writeTo(
    leader: number,
    places: readonly TopicPartition[],
    acknowledged: (place: TopicPartition) => void
  ): Promise<void> {
    const connection = await this.#client.node(leader)
    const topics = [...Map.groupBy(places, ({ topic }) => topic)]
    const topicData = topics.map(([name, mine]) => ({
      name,
      partitionData: mine.map(({ index }) => ({ index, records: record() }))
    }))
    const request = { transactionalId: null, acks: -1, timeoutMs: TIMEOUT_MS, topicData }
    const { responses } = await connection.send(produceApi, request, { version: PRODUCE_VERSION })
    for (const [at, { partitionResponses }] of responses.entries()) {
      const byIndex = new Map(topics[at]?.[1].map(place => [place.index, place]))
      for (const { index, errorCode } of partitionResponses) {
        const place = byIndex.get(index)
        if (errorCode === Errors.NONE.code && place !== undefined) acknowledged(place)
      }
    }
  }
}

function record(): Buffer {
  const builder = new RecordBatchBuilder()
  builder.append({ key: null, value: Buffer.from('x'), headers: [], timestamp: Date.now() })
  return builder.build()
}
