// The applications of a generated incident, and the record of when they suffer. It knows nothing of the diagnosis.
import { GroupConsumer, Producer } from '@streambus/client'
import { type ClusterClient, sleep } from '@streambus/wire-client'
import { openClient } from '../client.ts'
import type { ClientProcess, SimCluster } from '../sim-cluster.ts'

export const TOPIC = 'orders'
export const GROUP = 'billing'
export const WINDOW_MS = 5_000
/** The default of Java's clients. */
const REQUEST_TIMEOUT_MS = 30_000
/** Ten times what a write takes without a fault. */
const SLOW_WRITE_MS = 300
const LATE_DELIVERY_MS = 10_000
/** If no record waits this long, the consumer keeps up in batches, as a healthy sink does. */
const BATCHING_MS_MAX = 30_000

export interface Application {
  readonly clientId: string
  readonly process: ClientProcess
}

/** One producer writes to every partition, and one consumer group reads them. Both start again after any error. */
export class Applications {
  readonly producer: Application
  readonly consumer: Application
  /** The time that the consumer takes for each fetched batch. */
  processingMs = 0
  /** Unless it is 0, the consumer retries its first record for this long, and then fails. */
  crashAfterMs = 0
  readonly #cluster: SimCluster
  readonly #partitions: readonly number[]
  /** By partition: since when a write has been unacknowledged, and the acknowledged records that are not yet read. */
  readonly #writingSinceMs = new Map<number, number>()
  readonly #unread = new Map<number, readonly { readonly offset: number; readonly ackedMs: number }[]>()
  readonly #readOffsets = new Map<number, number>()
  readonly #slowWrites = new Map<number, string>()
  readonly #lateRecords = new Map<number, string>()
  #longestWaitMs = 0

  constructor(cluster: SimCluster, partitionCount: number) {
    this.#cluster = cluster
    this.#partitions = Array.from({ length: partitionCount }, (_, index) => index)
    this.producer = { clientId: 'checkout', process: cluster.session() }
    this.consumer = { clientId: 'invoicer', process: cluster.session() }
  }

  start(writeIntervalMs: number): void {
    for (const partition of this.#partitions) void this.#produce(partition, writeIntervalMs)
    void this.#consume()
    void this.#watch()
  }

  /** For each window that ends after `sinceMs`, how the applications have suffered in it. The oldest is first. */
  suffering(sinceMs: number): Map<number, string> {
    const windows = [...(this.#longestWaitMs < BATCHING_MS_MAX ? [] : this.#lateRecords), ...this.#slowWrites]
    return new Map(windows.filter(([index]) => (index + 1) * WINDOW_MS > sinceMs).sort(([a], [b]) => a - b))
  }

  async #produce(partition: number, intervalMs: number): Promise<void> {
    const client = this.#connect(this.producer)
    const { clock, random } = this.producer.process
    let producer: Producer | null = null
    for (;;) {
      await sleep(clock, random.between(intervalMs / 2, intervalMs * 1.5))
      if (!this.#writingSinceMs.has(partition)) this.#writingSinceMs.set(partition, this.#cluster.nowMs)
      try {
        producer ??= await Producer.open(client, { topic: TOPIC, partition, lingerMs: 0 })
        producer.append(null, Buffer.alloc(500))
        await producer.flush()
        this.#acknowledged(partition, producer.totals()[0]?.[1].lastOffset ?? -1)
      } catch {
        producer = null
      }
    }
  }

  #acknowledged(partition: number, offset: number): void {
    this.#checkWrite(partition)
    this.#writingSinceMs.delete(partition)
    this.#unread.set(partition, [...(this.#unread.get(partition) ?? []), { offset, ackedMs: this.#cluster.nowMs }])
  }

  async #consume(): Promise<void> {
    const cluster = this.#connect(this.consumer)
    const { clock } = this.consumer.process
    for (;;) {
      let hasFailed = false
      const consumer = new GroupConsumer({
        cluster,
        topic: TOPIC,
        groupId: GROUP,
        partitions: this.#partitions,
        start: { kind: 'beginning' },
        stopsAtEnd: false,
        retryTimeoutMs: 120_000,
        interrupted: new Promise(() => {}),
        flush: async () => true,
        isDone: () => hasFailed,
        onRetry() {},
        notice() {},
        makeDeliver:
          ranges =>
          async ({ partition, next }) => {
            if (this.crashAfterMs > 0) await this.#crash()
            if (this.processingMs > 0) await sleep(clock, this.processingMs)
            Object.assign(ranges.get(partition) ?? {}, { next })
            this.#readOffsets.set(partition, Math.max(next, this.#readOffsets.get(partition) ?? 0))
          }
      })
      await consumer.run().catch(() => {})
      hasFailed = true
      await sleep(clock, 1_000)
    }
  }

  /** The deploy that repairs the consumer ends its retries early. */
  async #crash(): Promise<never> {
    for (let waitedMs = 0; waitedMs < this.crashAfterMs; waitedMs += 500) await sleep(this.consumer.process.clock, 500)
    throw new Error('the handler has failed')
  }

  async #watch(): Promise<void> {
    for (;;) {
      await this.#cluster.sleep(1_000)
      for (const partition of this.#partitions) {
        this.#checkWrite(partition)
        const readOffset = this.#readOffsets.get(partition) ?? 0
        const unread = this.#unread.get(partition)?.filter(({ offset }) => offset >= readOffset) ?? []
        this.#unread.set(partition, unread)
        const ageMs = this.#cluster.nowMs - (unread[0]?.ackedMs ?? Infinity)
        this.#longestWaitMs = Math.max(this.#longestWaitMs, ageMs)
        if (ageMs >= LATE_DELIVERY_MS)
          this.#lateRecords.set(this.#window, `a record of partition ${partition} is unread after ${ageMs} ms`)
      }
    }
  }

  #checkWrite(partition: number): void {
    const ms = this.#cluster.nowMs - (this.#writingSinceMs.get(partition) ?? Infinity)
    if (ms >= SLOW_WRITE_MS) this.#slowWrites.set(this.#window, `a write to partition ${partition} takes ${ms} ms`)
  }

  get #window(): number {
    return Math.floor(this.#cluster.nowMs / WINDOW_MS)
  }

  #connect({ clientId, process: { name, clock } }: Application): ClusterClient {
    const { tcp, bootstrap } = this.#cluster
    const sockets = tcp.socketsOf(name, clock)
    return openClient({ id: 0, clientId, clock, sockets, bootstrap, login: null, requestTimeoutMs: REQUEST_TIMEOUT_MS })
  }
}
