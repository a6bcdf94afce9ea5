// Measures the throughput of no-op jobs on BullMQ, which is loaded from a folder outside the repository.
import { createRequire } from 'node:module'
import path from 'node:path'
import type { Address } from '../wire-socket.ts'
import { addAll, JOB, jobIdOf, type NoOpLoad, RateMeter } from './load.ts'

/** The parts of BullMQ and ioredis that the benchmark uses. */
interface Library {
  readonly Queue: new (
    name: string,
    options: object
  ) => {
    addBulk(jobs: readonly object[]): Promise<unknown>
    waitUntilReady(): Promise<unknown>
    obliterate(options: object): Promise<void>
    close(): Promise<void>
  }
  readonly Worker: new (
    name: string,
    handler: () => Promise<void>,
    options: object
  ) => { on(event: string, listener: (error: Error) => void): void; close(): Promise<void> }
}
type Redis = new (
  options: Address & { retryStrategy(): null }
) => {
  config(operation: 'GET', name: string): Promise<string[]>
  disconnect(): void
}

export class BullMq {
  readonly version: string
  readonly #library: Library
  readonly #redis: Redis
  readonly #connection: Address

  /** `folder` has `bullmq` and `ioredis` in its node_modules. */
  constructor(folder: string, redis: Address) {
    const require = createRequire(path.resolve(folder, 'package.json'))
    this.#library = require('bullmq') as Library
    this.#redis = require('ioredis') as Redis
    this.version = (require('./node_modules/bullmq/package.json') as { version: string }).version
    this.#connection = redis
  }

  /** Throws unless Redis fsyncs before it responds, as StreamBus does. */
  async checkDurability(): Promise<void> {
    const client = new this.#redis({ ...this.#connection, retryStrategy: () => null })
    try {
      const found = (await Promise.all(['appendonly', 'appendfsync'].map(name => client.config('GET', name)))).flat()
      if (found.join(' ') === 'appendonly yes appendfsync always') return
      throw new Error(`Redis has ${found.join(' ')}; start it with --appendonly yes --appendfsync always`)
    } finally {
      client.disconnect()
    }
  }

  /** Jobs per second whose completion Redis has confirmed. Completed jobs are removed. */
  async noOpRate(load: NoOpLoad): Promise<number> {
    const name = `queues-${Date.now().toString(36)}`
    const connection = this.#connection
    const queue = new this.#library.Queue(name, { connection })
    const jobOf = (number: number): object => ({
      name: 'job',
      data: JOB,
      opts: { removeOnComplete: true, ...(load.hasIds && { jobId: jobIdOf(number) }) }
    })
    await queue.waitUntilReady()
    const meter = new RateMeter(load)
    await addAll(load.jobs, numbers => queue.addBulk(numbers.map(jobOf)))
    const worker = new this.#library.Worker(name, async () => meter.started(), {
      connection,
      concurrency: load.concurrency
    })
    worker.on('completed', () => meter.completed())
    try {
      return await Promise.race([meter.rate, new Promise<never>((_, reject) => worker.on('error', reject))])
    } finally {
      await worker.close()
      await queue.obliterate({ force: true })
      await queue.close()
    }
  }
}
