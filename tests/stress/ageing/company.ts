// The applications of a small company, and the ledger of their records.
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import {
  check,
  commitOffsets,
  createClient,
  createTopic,
  deleteTopic,
  fetchCommitted,
  GroupMember,
  Producer,
  readPartition,
  setConfigs,
  TransactionalProducer,
  withClient
} from '@streambus/client'
import { Queue } from '@streambus/client/queue'
import { deleteRecordsApi } from '@streambus/protocol'
import type { ClusterClient } from '@streambus/wire-client'
import { until } from '../../../tools/wait.ts'
import { ABORTED, Sequences } from '../soak/sequences.ts'
import { DAY_MS, HOUR_MS, type TimeMachine } from './time-machine.ts'

export const RETRY = { totalMs: 60_000, pauseMs: 5, pauseMsMax: 50 }
const TOPICS = {
  orders: { partitions: 12, configs: {} },
  payments: { partitions: 3, configs: {} },
  requests: { partitions: 1, configs: {} },
  webhooks: { partitions: 1, configs: {} },
  changelog: { partitions: 1, configs: { 'cleanup.policy': 'compact' } },
  repartition: { partitions: 1, configs: { 'retention.ms': -1 } },
  archive: {
    partitions: 1,
    configs: { 'remote.storage.enable': true, 'local.retention.ms': HOUR_MS, 'retention.ms': 14 * DAY_MS }
  }
}
export type Topic = keyof typeof TOPICS
export const COPIED_TOPICS = [...Object.keys(TOPICS), 'emails']
/** The groups that live as long as the company. */
export const SERVICES = ['billing', 'shipping', 'search']
const COUNTS = { requestProducers: 20, jobs: 5, changelogKeys: 50, firstIds: 200 }

/** Verifies that a reader gets the numbered records of each topic once and in order. */
export class Ledger {
  readonly #sequences = new Map<string, Sequences>()
  readonly #positions = new Map<string, number>()

  get verifiedCount(): number {
    return [...this.#sequences.values()].reduce((sum, { consumed }) => sum + consumed, 0)
  }

  nextValue(topic: string, partition: number): Buffer {
    const sequences = this.#sequences.get(topic) ?? new Sequences(topic, assert.fail)
    this.#sequences.set(topic, sequences)
    return Buffer.from(String(sequences.next(partition)).padEnd(200))
  }

  positionOf(topic: string, partition: number): number {
    return this.#positions.get(`${topic}-${partition}`) ?? 0
  }

  /** Reads up to the last acknowledged record. */
  async verify(client: ClusterClient, topic: string, partitions: readonly number[]): Promise<void> {
    const sequences = this.#sequences.get(topic)
    const read = async (partition: number): Promise<void> => {
      const request = { topic, partition, offset: this.positionOf(topic, partition), isCommitted: true }
      for (const { value, offset } of await client.retry(() => readPartition(client, request))) {
        sequences?.receive(partition, Number(String(value)))
        this.#positions.set(`${topic}-${partition}`, offset + 1)
      }
    }
    const deadlineMs = performance.now() + RETRY.totalMs
    while (sequences !== undefined && sequences.lag > 0) {
      assert(performance.now() < deadlineMs, `${topic}: ${sequences.lag} acknowledged records are missing`)
      await Promise.all(partitions.map(read))
    }
  }
}

export function partitionsOf(topic: Topic): number[] {
  return Array.from({ length: TOPICS[topic].partitions }, (_, partition) => partition)
}

/** A partition gets more files with its first records. Ids alone would need months to reach every coordinator's. */
export async function useAllCoordinators(client: ClusterClient, topic = 'orders'): Promise<void> {
  const use = async (id: string): Promise<void> => {
    await TransactionalProducer.open(client, id)
    await commitOffsets(client, id, [{ topic, partition: 0, offset: 0 }])
  }
  await Promise.all(Array.from({ length: COUNTS.firstIds }, (_, index) => use(`first-${index}`)))
}

/** One deployment of the applications. Each has new client ids, a new transactional id and a short-lived group. */
export class Deployment {
  readonly #ledger: Ledger
  readonly #bootstrap: string
  readonly #id = randomUUID()
  readonly #client: ClusterClient
  readonly #queue: Queue<string>
  readonly #waitingJobs = new Set<string>()
  #orders!: Producer
  #payments!: TransactionalProducer

  private constructor(bootstrap: string, ledger: Ledger) {
    this.#bootstrap = bootstrap
    this.#ledger = ledger
    this.#client = createClient({ bootstrap, clientId: `shop-${this.#id}`, retry: RETRY })
    this.#queue = new Queue<string>('emails', { bootstrap, clientId: `mailer-${this.#id}` })
  }

  static async createTopics(client: ClusterClient): Promise<void> {
    for (const [name, { partitions, configs }] of Object.entries(TOPICS)) {
      const list = Object.entries(configs).map(([setting, value]) => ({ name: setting, value: String(value) }))
      await createTopic(client, { name, partitions, configs: list })
    }
  }

  static async start(bootstrap: string, ledger: Ledger, time: TimeMachine): Promise<Deployment> {
    const deployment = new Deployment(bootstrap, ledger)
    const [client, id] = [deployment.#client, deployment.#id]
    deployment.#orders = await Producer.open(client, { topic: 'orders', lingerMs: 0 })
    deployment.#payments = await TransactionalProducer.open(client, `payments-${id}`)
    await deployment.#queue.schedule('digest', { cron: '0 * * * *', data: 'digest' })
    await deployment.#runPreview(time)
    return deployment
  }

  async stop(): Promise<void> {
    await Promise.all([this.#client.destroy(), this.#queue.close()])
  }

  /** The traffic of a few hours. While `isSearchStuck`, that group's lag grows into an incident. */
  async work(httpUrl: string, { isSearchStuck }: { readonly isSearchStuck: boolean }): Promise<void> {
    await Promise.all([
      this.order(isSearchStuck ? SERVICES.slice(0, -1) : SERVICES),
      this.#pay(),
      this.#stream(),
      this.#runJobs(),
      this.#post(httpUrl),
      this.#serveRequests()
    ])
  }

  /** Writes to every partition, and commits for each of `groups`. */
  async order(groups: readonly string[]): Promise<void> {
    const [ledger, partitions] = [this.#ledger, partitionsOf('orders')]
    for (const partition of partitions)
      this.#orders.append(null, ledger.nextValue('orders', partition), { partition, headers: [], timestamp: null })
    await this.#orders.flush()
    await ledger.verify(this.#client, 'orders', partitions)
    await this.commit(groups)
  }

  async commit(groups: readonly string[]): Promise<void> {
    const offsets = partitionsOf('orders').map(partition => {
      return { topic: 'orders', partition, offset: this.#ledger.positionOf('orders', partition) }
    })
    assert.deepEqual((await Promise.all(groups.map(group => commitOffsets(this.#client, group, offsets)))).flat(), [])
  }

  /** Throws if a service has lost its offsets. */
  async checkOffsets(): Promise<void> {
    for (const { groupId, offsets } of await fetchCommitted(this.#client, SERVICES))
      assert.equal(offsets.length, TOPICS.orders.partitions, `the offsets of group ${groupId}`)
  }

  /** A small metadata change. */
  async changeSetting(count: number): Promise<void> {
    const [client, values] = [this.#client, new Map([['max.message.bytes', String(1e6 + count)]])]
    await client.retry(async () => setConfigs(await client.any(), { type: 'topic', name: 'orders' }, values))
  }

  /** A preview environment, whose topic is deleted and whose group is abandoned. */
  async #runPreview(time: TimeMachine): Promise<void> {
    const [cluster, name] = [this.#client, `preview-${this.#id}`]
    await createTopic(cluster, { name, partitions: 1, configs: [{ name: 'cleanup.policy', value: 'compact' }] })
    await this.#write(name, [[Buffer.from('key'), Buffer.from('value')]])
    const member = new GroupMember({ cluster, groupId: name, topic: 'orders', retry: RETRY, onRebalance() {} })
    await member.commit(new Map((await time.hurry(member.join())).map(partition => [partition, 0])))
    await member.leave()
    await deleteTopic(cluster, name)
  }

  async #pay(): Promise<void> {
    const [producer, ledger] = [this.#payments, this.#ledger]
    for (const isAborted of [true, false]) {
      for (const partition of partitionsOf('payments')) {
        const value = isAborted ? Buffer.from(String(ABORTED)) : ledger.nextValue('payments', partition)
        await producer.send('payments', partition, [{ value, timestamp: Date.now() }])
      }
      await producer.sendOffsets('payments', [
        { topic: 'orders', partition: 0, offset: ledger.positionOf('orders', 0) }
      ])
      await (isAborted ? producer.abort() : producer.commit())
    }
    await ledger.verify(this.#client, 'payments', partitionsOf('payments'))
  }

  /** Like Kafka Streams: updates a changelog, and purges the repartition topic behind its position. */
  async #stream(): Promise<void> {
    const [client, ledger] = [this.#client, this.#ledger]
    const keys = Array.from({ length: COUNTS.changelogKeys }, (_, key) => Buffer.from(String(key)))
    await this.#write(
      'changelog',
      keys.map(key => [key, key])
    )
    for (const topic of ['archive', 'repartition']) {
      await this.#write(topic, [[null, ledger.nextValue(topic, 0)]])
      await ledger.verify(client, topic, [0])
    }
    const partitions = [{ partitionIndex: 0, offset: ledger.positionOf('repartition', 0) }]
    await client.retry(async () => {
      const { connection } = await client.leader('repartition', 0)
      const request = { topics: [{ name: 'repartition', partitions }], timeoutMs: RETRY.totalMs }
      check('the purge', (await connection.send(deleteRecordsApi, request)).topics[0]?.partitions[0])
    })
  }

  async #runJobs(): Promise<void> {
    const worker = this.#queue.work(({ data }) => void this.#waitingJobs.delete(data))
    const ids = Array.from({ length: COUNTS.jobs }, () => randomUUID())
    for (const id of ids) this.#waitingJobs.add(id)
    await Promise.all(ids.map(id => this.#queue.add(id, { id })))
    assert((await this.#queue.add('again', { id: ids[0] })).isDuplicate, 'a job id is not known')
    await until(() => this.#waitingJobs.size === 0, 'all jobs have run')
    await worker.close()
  }

  async #post(httpUrl: string): Promise<void> {
    const request = {
      method: 'POST',
      headers: { 'Idempotency-Key': randomUUID() },
      body: this.#ledger.nextValue('webhooks', 0)
    }
    await this.#client.retry(async () => {
      // The broker closes idle connections when its clock moves.
      for (let attempt = 0; ; attempt++) {
        const response = await fetch(`${httpUrl}/topics/webhooks`, request).catch(() => null)
        const text = await response?.text()
        if (response?.ok === true) return
        assert(attempt < 100, `the gateway responds ${text}`)
      }
    })
    await this.#ledger.verify(this.#client, 'webhooks', [0])
  }

  /** A serverless function, with a producer for each request. */
  async #serveRequests(): Promise<void> {
    const options = { bootstrap: this.#bootstrap, clientId: `function-${randomUUID()}`, retry: RETRY }
    await withClient(options, async client => {
      const requests = Array.from({ length: COUNTS.requestProducers }, () => [[null, Buffer.from('x')]] as const)
      await Promise.all(requests.map(records => this.#write('requests', records, client)))
    })
  }

  async #write(
    topic: string,
    records: readonly (readonly [Buffer | null, Buffer])[],
    client = this.#client
  ): Promise<void> {
    const producer = await Producer.open(client, { topic, lingerMs: 0 })
    for (const [key, value] of records) producer.append(key, value)
    await producer.flush()
  }
}
