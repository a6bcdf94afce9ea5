// Reads what consumers of committed records see of a topic, while it is written and its broker is killed.
import { check, committedBatches } from '@streambus/client'
import { type FetchResponse, fetchApi } from '@streambus/protocol'
import { isControl, readLastOffset, readRecords, walkBatches } from '@streambus/protocol/records'
import type { ClusterClient, RetryPolicy } from '@streambus/wire-client'

const FETCH_BYTES = 1 << 20
const WAIT_MS = 50
const COMMITTED = 1
/** A broker that is killed twice in a row is away for some seconds. */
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

type PartitionAnswer = FetchResponse['responses'][number]['partitions'][number]

/** Goes through a topic once, as Kafka's own consumer does with `isolation.level=read_committed`. */
export class CommittedReader {
  readonly #cluster: ClusterClient
  readonly #topic: string
  readonly #positions: number[]
  /** By partition: nothing is left to read, and no transaction is open. */
  readonly #isAtEnd: boolean[]
  /** One for each transaction and each partition that it has written to. */
  commitMarkers = 0

  constructor(cluster: ClusterClient, topic: string, partitionCount: number) {
    this.#cluster = cluster
    this.#topic = topic
    this.#positions = Array.from({ length: partitionCount }, () => 0)
    this.#isAtEnd = this.#positions.map(() => false)
  }

  /** At the latest `read`. */
  get isAtEnd(): boolean {
    return this.#isAtEnd.every(Boolean)
  }

  /** What has been committed since, after a moment if there is nothing. */
  async read(): Promise<CommittedRecord[]> {
    const answers = await this.#cluster.retry(() => this.#fetch(), RETRY)
    return answers.flatMap(answer => this.#take(answer))
  }

  /** From each leader what it has; none waits long, so one after the other. */
  async #fetch(): Promise<readonly PartitionAnswer[]> {
    const byLeader = new Map<number, FetchPartition[]>()
    for (const [partition, fetchOffset] of this.#positions.entries()) {
      const { leaderId } = await this.#cluster.leaderOf(this.#topic, partition)
      const asked = { partition, fetchOffset, partitionMaxBytes: FETCH_BYTES }
      byLeader.set(leaderId, [...(byLeader.get(leaderId) ?? []), asked])
    }
    const answers: PartitionAnswer[] = []
    for (const [leaderId, partitions] of byLeader) answers.push(...(await this.#fetchFrom(leaderId, partitions)))
    return answers
  }

  async #fetchFrom(leaderId: number, partitions: readonly FetchPartition[]): Promise<readonly PartitionAnswer[]> {
    const connection = await this.#cluster.node(leaderId)
    const topics = [{ topic: this.#topic, partitions: [...partitions] }]
    const request = { maxWaitMs: WAIT_MS, minBytes: 1, isolationLevel: COMMITTED, topics }
    const { responses } = await connection.send(fetchApi, request, { version: 12 })
    const answers = responses.flatMap(response => response.partitions)
    for (const answer of answers) check(`reading ${this.#topic}-${answer.partitionIndex}`, answer)
    return answers
  }

  #take(answer: PartitionAnswer): CommittedRecord[] {
    const { partitionIndex: partition, highWatermark, lastStableOffset } = answer
    const bytes = answer.records ?? Buffer.alloc(0)
    const position = this.#positions[partition] as number
    walkBatches(bytes, at => {
      this.#positions[partition] = readLastOffset(bytes, at) + 1
    })
    this.#isAtEnd[partition] = lastStableOffset === highWatermark && this.#positions[partition] === highWatermark
    const batches = committedBatches(answer)
    const data = batches.filter(batch => !isControl(batch, 0))
    this.commitMarkers += batches.length - data.length
    return data
      .flatMap(batch => readRecords(batch))
      .filter(({ offset }) => offset >= position)
      .map(({ key, value }) => ({ partition, key: String(key), value: String(value) }))
  }
}
