// Leaves share groups with jobs in every state, and checks them on a broker that has opened a copy of that data.
import assert from 'node:assert/strict'
import { nodeClock } from '@streambus/base/node'
import { type Delivery, type Outcome, ShareConsumer } from '@streambus/client'
import { DELAY_HEADER } from '@streambus/protocol'
import { SeededPrng } from '@streambus/testkit'
import { ClusterClient, Connection, parseBootstrap } from '@streambus/wire-client'
import { eventually, until } from '../../tools/wait.ts'
import { printed } from './printed.ts'

const [PLAIN, ORDERED] = ['workers', 'ordered-workers']
export const SHARE_GROUPS: readonly string[] = [PLAIN, ORDERED]

const DAY_MS = 86_400_000
const SETTINGS = [
  'share.auto.offset.reset=earliest',
  'share.delay.enable=true',
  `share.retry.backoff.ms=${DAY_MS}`,
  `share.retry.backoff.max.ms=${DAY_MS}`,
  'errors.deadletterqueue.topic.name=dlq.jobs',
  'errors.deadletterqueue.copy.record.enable=true'
].join(' ')

let workerCount = 0

/** A share consumer of the topic `jobs` that acknowledges only when it is told to. Jobs are named by their values. */
export class Worker {
  readonly #deliveries = new Map<string, Delivery>()
  readonly #cluster: ClusterClient
  readonly #consumer: ShareConsumer
  /** Each as `name#deliveryCount`. */
  readonly received: string[] = []
  #error: unknown

  constructor(bootstrap: string, groupId: string) {
    const open = (address: { host: string; port: number }) => Connection.open({ address, clientId: 'jobs' })
    this.#cluster = new ClusterClient({ bootstrap: parseBootstrap(bootstrap), clock: nodeClock, open })
    this.#consumer = new ShareConsumer({
      cluster: this.#cluster,
      prng: new SeededPrng(++workerCount),
      groupId,
      topic: 'jobs',
      capacity: () => 100,
      onDelivery: delivery => {
        this.#deliveries.set(String(delivery.value), delivery)
        this.received.push(`${String(delivery.value)}#${delivery.deliveryCount}`)
      },
      onFatal: error => {
        this.#error = error
      }
    })
  }

  /** Rejects with the consumer's fatal error. */
  async receive(...names: readonly string[]): Promise<void> {
    const hasAll = (): boolean => names.every(name => this.#deliveries.has(name))
    await until(() => hasAll() || this.#error !== undefined, `${names.join(', ')} are delivered`, 20_000)
    if (this.#error !== undefined) throw this.#error
  }

  async finish(name: string, outcome: Outcome = 'accept'): Promise<void> {
    await this.receive(name)
    assert.deepEqual(await this.#deliveries.get(name)?.acknowledge(outcome), { isConfirmed: true })
  }

  async destroy(): Promise<void> {
    this.#consumer.destroy()
    await this.#cluster.close()
  }
}

const cliOf = (bootstrap: string) => (command: string, input?: string) =>
  printed([...command.split(' '), '--bootstrap', bootstrap], input)

/** Resolves with the worker that still holds the job `held`. `beforeJobs` runs before the first delivery. */
export async function leaveJobs(bootstrap: string, beforeJobs?: () => Promise<unknown>): Promise<Worker> {
  const cli = cliOf(bootstrap)
  await cli('topic create jobs --partitions 1 -c retention.ms=-1')
  await cli('topic create dlq.jobs --partitions 1 -c errors.deadletterqueue.group.enable=true')
  await cli(`config set group ${PLAIN} ${SETTINGS}`)
  await cli(`config set group ${ORDERED} ${SETTINGS} share.key.ordering.enable=true`)
  await cli('produce jobs', 'first\n')
  await cli('produce jobs -k a', 'retried\nblocked\n')
  await cli(`produce jobs -H ${DELAY_HEADER}=${DAY_MS}`, 'delayed\n')
  await cli('produce jobs', 'rejected\nheld\naccepted\n')
  await beforeJobs?.()
  const [plain, ordered] = [new Worker(bootstrap, PLAIN), new Worker(bootstrap, ORDERED)]
  for (const worker of [plain, ordered]) {
    await worker.finish('first')
    await worker.finish('retried', 'release')
    await worker.finish('rejected', 'reject')
    await worker.finish('accepted')
  }
  await plain.finish('blocked')
  await ordered.finish('held')
  await ordered.destroy()
  await eventually(async () => assert.equal(await cli('consume dlq.jobs'), 'rejected\nrejected\n'))
  return plain
}

export interface Copy {
  readonly bootstrap: string
  advanceTime(ms: number): Promise<unknown>
}

/** `isRecent`: no delay or backoff has ended yet, and no graceful shutdown has released the job `held`. */
export async function expectJobs(copy: Copy, { isRecent }: { readonly isRecent: boolean }): Promise<void> {
  const cli = cliOf(copy.bootstrap)
  await cli('produce jobs -k a', 'new\n')
  await cli('produce jobs', 'last\n')
  const [plain, ordered] = [new Worker(copy.bootstrap, PLAIN), new Worker(copy.bootstrap, ORDERED)]
  try {
    await Promise.all([plain.receive('last'), ordered.receive('last')])
    if (isRecent) assert.deepEqual([plain.received, ordered.received], [['held#1', 'new#1', 'last#1'], ['last#1']])
    await copy.advanceTime(2 * DAY_MS)
    await Promise.all([plain.receive('retried', 'delayed', 'held'), ordered.receive('retried', 'delayed')])
    const others = plain.received.filter(job => !job.startsWith('held'))
    assert.deepEqual(others.toSorted(), ['delayed#1', 'last#1', 'new#1', 'retried#2'])
    assert.deepEqual(ordered.received.toSorted(), ['delayed#1', 'last#1', 'retried#2'])
    for (const name of ['retried', 'blocked', 'new']) await ordered.finish(name)
    assert.deepEqual(ordered.received.slice(3), ['blocked#1', 'new#1'])
    // Dead letters are written at least once.
    assert.match(await cli('consume dlq.jobs'), /^(rejected\n){2,}$/)
  } finally {
    await Promise.all([plain.destroy(), ordered.destroy()])
  }
}
