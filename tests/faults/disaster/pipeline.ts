// The load of the disaster campaign: a source writes numbers, and a transactional group copies them to three topics.
import { setTimeout as sleep } from 'node:timers/promises'
import { createTopic, fetchCommitted, readPartition, TransactionalProducer } from '@streambus/client'
import type { RecordInput } from '@streambus/protocol/records'
import type { ClusterClient } from '@streambus/wire-client'
import type { Random } from '../../sim/kit/random.ts'

export const PARTITIONS = [0, 1]
export const [INPUT, TIERED, PLAIN, COMPACTED] = ['input', 'tiered', 'plain', 'compacted'] as const
const GROUP = 'copier'
const KEYS = 20
const VALUE_BYTES = 200
const ABORT_SHARE = 0.2
const PAUSE_MS = 100
const RECORDS_PER_TRANSACTION = 50

const CONFIGS: Readonly<Record<string, object>> = {
  [INPUT]: {},
  [TIERED]: { 'segment.bytes': 16_384, 'remote.storage.enable': true, 'local.retention.bytes': 1 },
  [PLAIN]: {},
  [COMPACTED]: { 'segment.bytes': 16_384, 'cleanup.policy': 'compact' }
}

export interface Entry {
  readonly offset: number
  readonly value: number
}

/** A commit that the client saw succeed. `value` is the last number of the transaction. */
export interface Acknowledgement {
  readonly atMs: number
  readonly topic: string
  readonly partition: number
  readonly value: number
}

export async function createTopics(client: ClusterClient): Promise<void> {
  for (const [name, settings] of Object.entries(CONFIGS)) {
    const configs = Object.entries(settings).map(([key, value]) => ({ name: key, value: String(value) }))
    await createTopic(client, { name, partitions: PARTITIONS.length, replicationFactor: 3, configs })
  }
}

export async function readCommitted(
  client: ClusterClient,
  topic: string,
  partition: number,
  offset = 0
): Promise<Entry[]> {
  const records = await readPartition(client, { topic, partition, offset, isCommitted: true })
  return records.map(record => ({ offset: record.offset, value: Number(String(record.value)) }))
}

export async function groupOffset(client: ClusterClient, partition: number): Promise<number> {
  const [group] = await client.retry(() => fetchCommitted(client, [GROUP]))
  return group?.offsets.find(each => each.partition === partition)?.offset ?? 0
}

export function keyOf(value: number): string {
  return String(value % KEYS)
}

/** Runs on one cluster, until that is killed. */
export class Pipeline {
  readonly acknowledged: Acknowledgement[] = []
  /** What a read_committed consumer has received, by `topic-partition`. */
  readonly received = new Map<string, Entry[]>()
  abortCount = 0
  /** Why a task has last restarted. */
  lastError: Error | null = null
  isSourceStopped = false
  readonly #client: ClusterClient
  readonly #random: Random
  readonly #pauseMs: number
  readonly #loops: Promise<void>[]
  #nextValue: number
  #isStopped = false

  /** The values from `firstValue` on must be unused, so that a lost record is never mistaken for a later one. */
  constructor(client: ClusterClient, random: Random, firstValue: number, pauseMs = PAUSE_MS) {
    this.#pauseMs = pauseMs
    this.#client = client
    this.#random = random
    this.#nextValue = firstValue
    this.#loops = PARTITIONS.flatMap(partition => [
      this.#repeat(() => this.#write(partition)),
      this.#repeat(() => this.#copy(partition)),
      this.#repeat(() => this.#watch(partition))
    ])
  }

  /** Destroys the client. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#client.destroy()
    await Promise.all(this.#loops)
  }

  /** After an error, a task starts again as an application would: with a new producer epoch and the group's offset. */
  async #repeat(task: () => Promise<void>): Promise<void> {
    for (; !this.#isStopped; await sleep(this.#pauseMs)) {
      await task().catch((error: Error) => {
        this.lastError = error
        this.#client.forget()
      })
    }
  }

  async #write(partition: number): Promise<void> {
    if (this.isSourceStopped) return
    const producer = await TransactionalProducer.open(this.#client, `source-${partition}`)
    for (; !this.isSourceStopped && !this.#isStopped; await sleep(this.#pauseMs)) {
      const values = Array.from({ length: this.#random.between(1, 6) }, () => this.#nextValue++)
      await producer.send(INPUT, partition, values.map(recordOf))
      await producer.commit()
      this.acknowledged.push({ atMs: Date.now(), topic: INPUT, partition, value: values.at(-1) as number })
    }
  }

  async #copy(partition: number): Promise<void> {
    const client = this.#client
    const producer = await TransactionalProducer.open(client, `${GROUP}-${partition}`)
    for (let offset = await groupOffset(client, partition); !this.#isStopped; await sleep(this.#pauseMs)) {
      const entries = (await readCommitted(client, INPUT, partition, offset)).slice(0, RECORDS_PER_TRANSACTION)
      const last = entries.at(-1)
      if (last === undefined) continue
      const records = entries.map(({ value }) => recordOf(value))
      for (const topic of [TIERED, PLAIN, COMPACTED]) await producer.send(topic, partition, records)
      await producer.sendOffsets(GROUP, [{ topic: INPUT, partition, offset: last.offset + 1 }])
      if (this.#random.chance(ABORT_SHARE)) {
        await producer.abort()
        this.abortCount++
        continue
      }
      await producer.commit()
      this.acknowledged.push({ atMs: Date.now(), topic: PLAIN, partition, value: last.value })
      offset = last.offset + 1
    }
  }

  async #watch(partition: number): Promise<void> {
    for (const topic of Object.keys(CONFIGS)) {
      const name = `${topic}-${partition}`
      const before = this.received.get(name) ?? []
      const more = await readCommitted(this.#client, topic, partition, (before.at(-1)?.offset ?? -1) + 1)
      this.received.set(name, before.concat(more))
    }
    await sleep(4 * this.#pauseMs)
  }
}

function recordOf(value: number): RecordInput {
  const padded = Buffer.from(String(value).padEnd(VALUE_BYTES))
  return { key: Buffer.from(keyOf(value)), value: padded, headers: [], timestamp: Date.now() }
}
