// A consumer that lists all partitions in every Fetch request to one broker, as librdkafka does. It follows the ends of
// leaders and followers, so that the broker remembers its request; `rules/quiet-rules.ts` checks the responses.
import { fetchApi } from '@streambus/protocol'
import { sleep } from '@streambus/wire-client'
import { retrying, type Session } from '../../../faults/safety/session.ts'
import type { Context } from './context.ts'

const PAUSE_MS = 150
const UNKNOWN_PARTITION = { partition: 1_000, fetchOffset: 0, partitionMaxBytes: 256 }
/** A partition with an error or a redirect is left out for this long, because it keeps a request from waiting. */
const BACKOFF_MS = 1_000

interface Position {
  readonly fetchOffset: number
  readonly resumeMs: number
}

export class SessionlessConsumer {
  readonly #context: Context
  readonly #session: Session
  readonly #brokerId: number
  readonly #fields: { readonly isolationLevel: number; readonly rackId: string }
  /** By topic id and index. */
  readonly #positions = new Map<string, Position>()

  constructor(context: Context, brokerId: number) {
    this.#context = context
    this.#session = context.cluster.session()
    this.#brokerId = brokerId
    const { random } = this.#session
    // Followers serve any consumer with a rack, and leaders redirect those whose rack has a follower.
    this.#fields = { isolationLevel: random.between(0, 1), rackId: random.pick(['a', 'elsewhere']) }
    void retrying(this.#session, () => this.#run())
  }

  async #run(): Promise<void> {
    const { cluster, oracle } = this.#context
    for (let turn = 0; !oracle.isStopped && cluster.ids.includes(this.#brokerId); turn++) {
      const hasFetched = await this.#fetch(turn)
      await sleep(this.#session.clock, hasFetched ? PAUSE_MS : BACKOFF_MS)
    }
  }

  /** Returns false if no partition is due. */
  async #fetch(turn: number): Promise<boolean> {
    const { cluster, model } = this.#context
    const due = model.partitions.flatMap(({ topic, index }) => {
      const { fetchOffset = 0, resumeMs = 0 } = this.#positions.get(`${topic.id}/${index}`) ?? {}
      const partitions = [{ partition: index, fetchOffset, partitionMaxBytes: 256 }]
      return resumeMs > cluster.nowMs ? [] : [{ topicId: topic.id, partitions }]
    })
    if (due.length === 0) return false
    // The broker does not remember a request for one partition, and many seeds have no other.
    if (due.length === 1) due[0]?.partitions.push(UNKNOWN_PARTITION)
    const topics = [...due.slice(turn % due.length), ...due.slice(0, turn % due.length)]
    const connection = await this.#session.client.node(this.#brokerId)
    const request = { ...this.#fields, maxWaitMs: 1_500, minBytes: 1, topics }
    const { responses } = await connection.send(fetchApi, request, { version: 16 })
    for (const { topicId, partitions } of responses) {
      for (const { partitionIndex, errorCode, preferredReadReplica, highWatermark, lastStableOffset } of partitions) {
        const isServed = errorCode === 0 && preferredReadReplica < 0
        this.#positions.set(`${topicId}/${partitionIndex}`, {
          fetchOffset: Math.max(0, this.#fields.isolationLevel === 1 ? lastStableOffset : highWatermark),
          resumeMs: isServed ? 0 : cluster.nowMs + BACKOFF_MS
        })
      }
    }
    return true
  }
}
