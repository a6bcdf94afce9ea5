// Keeps ordinary clients busy during the dashboard test, through every restart of the broker.
import { spawn, spawnSync } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { Consumer as PlatformaticConsumer } from '@platformatic/kafka'
import { metadataApi } from '@streambus/protocol'
import { beginTransaction } from '@streambus/testkit'
import { CompressionTypes, type Producer } from 'kafkajs'
import { withConnection } from '../connect.ts'
import { requestAdmin, type Stage } from './stage.ts'

const PAUSE_MS = 40
const KCAT_PAUSE_MS = 1000
const ADMIN_PAUSE_MS = 700
const TRANSACTION_PAUSE_MS = 300
const STOP_MS_MAX = 10_000

export const TOPICS = {
  orders: [
    { name: 'segment.bytes', value: '65536' },
    { name: 'retention.bytes', value: '262144' }
  ],
  prices: [
    { name: 'cleanup.policy', value: 'compact' },
    { name: 'segment.bytes', value: '8192' },
    { name: 'min.cleanable.dirty.ratio', value: '0.01' },
    { name: 'delete.retention.ms', value: '0' }
  ],
  clicks: [
    { name: 'compression.type', value: 'zstd' },
    { name: 'retention.ms', value: '20000' },
    { name: 'segment.ms', value: '2000' }
  ],
  archive: [{ name: 'segment.bytes', value: '32768' }],
  rates: [
    { name: 'cleanup.policy', value: 'compact' },
    { name: 'segment.bytes', value: '8192' },
    { name: 'min.cleanable.dirty.ratio', value: '0.01' },
    { name: 'min.compaction.lag.ms', value: '3600000' }
  ]
} as const

/** Runs until `stop`, and retries whatever fails. */
export class Traffic {
  readonly #stage: Stage
  readonly #work: Promise<void>[] = []
  readonly #closers: (() => Promise<unknown>)[] = []
  #isStopped = false

  constructor(stage: Stage) {
    this.#stage = stage
  }

  async begin(): Promise<void> {
    await this.#createTopics()
    const orders = { topic: 'orders', acks: -1 }
    await this.#produce({ idempotent: true, maxInFlightRequests: 1 }, { ...orders, compression: CompressionTypes.GZIP })
    await this.#produce({}, { topic: 'prices', acks: 1 })
    await this.#produce({}, { topic: 'clicks', acks: 0 })
    for (const topic of ['archive', 'rates']) await this.#produce({}, { topic, acks: 1 })
    await this.#consume('billing', 'orders')
    await this.#consume('billing', 'orders')
    await this.#consume('pricing', 'prices')
    this.#consumeByConsumerProtocol('clicking', 'clicks')
    this.#repeat(100, () => this.#stayConnected())
    this.#repeat(ADMIN_PAUSE_MS, () => this.#pollAdmin())
    this.#repeat(TRANSACTION_PAUSE_MS, () => this.#transact())
    if (hasKcat()) for (const codec of ['snappy', 'lz4']) this.#repeat(KCAT_PAUSE_MS, () => this.#kcat(codec))
  }

  /** Waits until the clients have closed, up to a timeout. */
  async stop(): Promise<void> {
    this.#isStopped = true
    const left = Promise.allSettled(this.#closers.map(close => close())).then(() => Promise.all(this.#work))
    await Promise.race([left, sleep(STOP_MS_MAX, undefined, { ref: false })])
  }

  async #createTopics(): Promise<void> {
    const admin = this.#stage.kafka.admin()
    await admin.connect()
    const topics = Object.entries(TOPICS).map(([topic, entries]) => {
      return { topic, numPartitions: topic === 'archive' || topic === 'rates' ? 1 : 3, configEntries: [...entries] }
    })
    await admin.createTopics({ topics })
    await admin.disconnect()
  }

  async #produce(
    options: Parameters<Stage['kafka']['producer']>[0],
    sending: { readonly topic: string; readonly acks: number; readonly compression?: CompressionTypes }
  ): Promise<void> {
    const producer: Producer = this.#stage.kafka.producer(options)
    await producer.connect()
    this.#closers.push(() => producer.disconnect())
    let number = 0
    this.#repeat(PAUSE_MS, async () => {
      const messages = Array.from({ length: 10 }, () => {
        number++
        // A tombstone now and then.
        const value = number % 17 === 0 ? null : `${sending.topic} ${number} `.repeat(8)
        return { key: `key ${number % 50}`, value }
      })
      await producer.send({ ...sending, messages })
    })
  }

  async #consume(groupId: string, topic: string): Promise<void> {
    const consumer = this.#stage.kafka.consumer({
      groupId,
      maxWaitTimeInMs: 250,
      sessionTimeout: 6000,
      heartbeatInterval: 500,
      // It ends with its broker. If it is disconnected while it rejoins, KafkaJS blocks the event loop forever.
      retry: { restartOnFailure: async () => !this.#isStopped }
    })
    await consumer.connect()
    await consumer.subscribe({ topic, fromBeginning: true })
    await consumer.run({ autoCommitInterval: 500, eachMessage: () => Promise.resolve() })
  }

  #consumeByConsumerProtocol(groupId: string, topic: string): void {
    let last: PlatformaticConsumer | null = null
    this.#closers.push(async () => last?.close(true))
    this.#repeat(100, async () => {
      const consumer = new PlatformaticConsumer({
        clientId: 'platformatic',
        bootstrapBrokers: [this.#stage.broker.bootstrap],
        groupId,
        groupProtocol: 'consumer',
        maxWaitTime: 250,
        retries: 3,
        retryDelay: 200,
        rebalanceTimeout: 60_000
      })
      last = consumer
      try {
        const options = { mode: 'committed', fallbackMode: 'earliest', autocommit: 500 } as const
        const stream: AsyncIterable<unknown> = await consumer.consume({ topics: [topic], ...options })
        for await (const _ of stream) if (this.#isStopped) break
      } finally {
        await consumer.close(true)
      }
    })
  }

  /** The only client here that reports its software name on every connection. */
  #stayConnected(): Promise<void> {
    return withConnection(this.#stage, async connection => {
      while (!this.#isStopped) {
        await connection.send(metadataApi, { topics: [] })
        await sleep(500)
      }
    })
  }

  async #pollAdmin(): Promise<void> {
    const paths = ['/health', '/health?verbose=1', '/ready', '/api/v1/monitoring/metrics', '/api/v1/topics', '/nowhere']
    for (const path of paths) await requestAdmin(this.#stage, path)
    await requestAdmin(this.#stage, '/api/v1/monitoring/metrics', { token: 'an-unknown-admin-token' })
  }

  /** Commits one transaction, aborts another, and leaves a third open until its producer restarts. */
  async #transact(): Promise<void> {
    const place = { transactionalId: 'payments', topic: 'orders', partitions: [1] }
    const { bootstrap } = this.#stage.broker
    await (await beginTransaction(bootstrap, place)).end(true)
    await (await beginTransaction(bootstrap, place)).end(false)
    await beginTransaction(bootstrap, place)
  }

  async #kcat(codec: string): Promise<void> {
    const child = spawn('kcat', ['-b', this.#stage.broker.bootstrap, '-P', '-t', 'archive', '-z', codec, '-K', ':'], {
      stdio: ['pipe', 'ignore', 'ignore']
    })
    child.stdin.on('error', () => undefined)
    child.stdin.end(`${codec}:${'archived '.repeat(100)}\n`.repeat(20))
    const killer = setTimeout(() => child.kill('SIGKILL'), 5_000)
    await new Promise(resolve => child.once('exit', resolve))
    clearTimeout(killer)
  }

  #repeat(pauseMs: number, work: () => Promise<void>): void {
    const run = async (): Promise<void> => {
      while (!this.#isStopped) {
        // Failures are expected, because scenes stop the broker or make it reject requests.
        await work().catch(() => sleep(100))
        await sleep(pauseMs)
      }
    }
    this.#work.push(run())
  }
}

function hasKcat(): boolean {
  return spawnSync('kcat', ['-V']).status === 0
}
