// Reads a topic with read_committed isolation, while producers write and brokers are killed.
import { check, committedBatches } from '@streambus/client'
import { type FetchResponse, fetchApi } from '@streambus/protocol'
import { isControl, readLastOffset, readRecords, walkBatches } from '@streambus/protocol/records'
import type { ClusterClient, RetryPolicy } from '@streambus/wire-client'

const FETCH_BYTES = 1 << 20
const WAIT_MS = 50
const COMMITTED = 1
/** A broker that is killed twice in a row is down for several seconds. */
const RETRY: RetryPolicy = { totalMs: 120_000, pauseMs: 20, pauseMsMax: 500 }

export interface CommittedRecord {
  readonly partition: number
  readonly key: string
  readonly value: string
}

interface FetchPartition {
  readonly partition: number
  readonly fetchOffset: number
  readonly partitionMaxBytes: number
}

type PartitionResponse = FetchResponse['responses'][number]['partitions'][number]

/** Goes through a topic once, as Kafka's own consumer does with `isolation.level=read_committed`. */
export class CommittedReader {
  readonly #cluster: ClusterClient
  readonly #topic: string
  readonly #positions: number[]
  /** By partition: nothing is left to read, and no transaction is open. */
  readonly #isAtEnd: boolean[]
  /** Counts one marker per committed transaction and partition. */
  commitMarkers = 0

  constructor(cluster: ClusterClient, topic: string, partitionCount: number) {
    this.#cluster = cluster
    this.#topic = topic
    this.#positions = Array.from({ length: partitionCount }, () => 0)
    this.#isAtEnd = this.#positions.map(() => false)
  }

  /** Whether the latest `read` reached the end of every partition. */
  get isAtEnd(): boolean {
    return this.#isAtEnd.every(Boolean)
  }

  /** Returns newly committed records, and waits briefly if there are none. */
  async read(): Promise<CommittedRecord[]> {
    const results = await this.#cluster.retry(() => this.#fetch(), RETRY)
    return results.flatMap(result => this.#committedRecords(result))
  }

  /** Fetches from the leaders sequentially, because each fetch waits only briefly. */
  async #fetch(): Promise<readonly PartitionResponse[]> {
    const byLeader = new Map<number, FetchPartition[]>()
    for (const [partition, fetchOffset] of this.#positions.entries()) {
      const { leaderId } = await this.#cluster.leaderOf(this.#topic, partition)
      const request = { partition, fetchOffset, partitionMaxBytes: FETCH_BYTES }
      byLeader.set(leaderId, [...(byLeader.get(leaderId) ?? []), request])
    }
    const results: PartitionResponse[] = []
    for (const [leaderId, partitions] of byLeader) results.push(...(await this.#fetchFrom(leaderId, partitions)))
    return results
  }

  async #fetchFrom(leaderId: number, partitions: readonly FetchPartition[]): Promise<readonly PartitionResponse[]> {
    const connection = await this.#cluster.node(leaderId)
    const topics = [{ topic: this.#topic, partitions: [...partitions] }]
    const request = { maxWaitMs: WAIT_MS, minBytes: 1, isolationLevel: COMMITTED, topics }
    const { responses } = await connection.send(fetchApi, request, { version: 12 })
    const results = responses.flatMap(response => response.partitions)
    for (const result of results) check(`reading ${this.#topic}-${result.partitionIndex}`, result)
    return results
  }

  #committedRecords(result: PartitionResponse): CommittedRecord[] {
    const { partitionIndex: partition, highWatermark, lastStableOffset } = result
    const bytes = result.records ?? Buffer.alloc(0)
    const position = this.#positions[partition] as number
    walkBatches(bytes, at => {
      this.#positions[partition] = readLastOffset(bytes, at) + 1
    })
    this.#isAtEnd[partition] = lastStableOffset === highWatermark && this.#positions[partition] === highWatermark
    const batches = committedBatches(result)
    const data = batches.filter(batch => !isControl(batch, 0))
    this.commitMarkers += batches.length - data.length
    return data
      .flatMap(batch => readRecords(batch))
      .filter(({ offset }) => offset >= position)
      .map(({ key, value }) => ({ partition, key: String(key), value: String(value) }))
  }
}
