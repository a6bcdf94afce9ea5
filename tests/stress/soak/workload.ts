// The soak's topics, and the producers and consumers that load and verify them.
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  committedBatches,
  createClient,
  createTopic,
  EARLIEST,
  fetchPartition,
  GroupConsumer,
  GroupMember,
  listOffsets,
  Producer,
  readPartition,
  TransactionalProducer,
  walkRecords
} from '@streambus/client'
import { partitionForKey, readLastOffset, walkBatches } from '@streambus/protocol/records'
import type { ClusterClient } from '@streambus/wire-client'
import { until } from '../../../tools/wait.ts'
import { allInSync } from '../../faults/failover/partitions.ts'
import { ABORTED, Sequences } from './sequences.ts'

const MIB = 2 ** 20
const TOPICS = {
  service: { partitions: 30, configs: { 'segment.bytes': 8 * MIB, 'retention.bytes': 16 * MIB } },
  transactional: { partitions: 3, configs: { 'segment.ms': 10_000, 'retention.ms': 60_000 } },
  compacted: {
    partitions: 3,
    configs: { 'cleanup.policy': 'compact', 'segment.bytes': MIB, 'delete.retention.ms': 60_000 }
  }
}
type Topic = keyof typeof TOPICS

const RECORD_BYTES = 1024
/** One batch per partition per tick. A shorter tick would spend the machine's CPU on the load generator. */
const TICK_MS = 20
/** The producer pauses at this consumer lag, so that size retention never deletes an unconsumed record. */
const LAG_RECORDS_MAX = 8192
/** The tick of the transactional and compacted topics. */
const SLOW_TICK_MS = 100
const ABORT_EVERY = 4
const COMPACTED = { keys: 1000, recordsPerTick: 20, tombstoneEvery: 10, ticksPerCheck: 600 }
const TICKS_PER_OFFSET_COMMIT = 10
const RETRY = { totalMs: 120_000, pauseMs: 50, pauseMsMax: 1000 }

export class Workload {
  /** Records per second on the service topic. The consumer's lag also limits the producer. */
  rate = 0
  readonly service: Sequences
  readonly transactional: Sequences
  readonly #cluster: ClusterClient
  /** Separate connections, so that the other clients' requests do not queue behind the service producer's. */
  readonly #serviceCluster: ClusterClient
  readonly #report: (problem: string) => void
  readonly #value = randomBytes(RECORD_BYTES)
  readonly #stopped = Promise.withResolvers<void>()
  #producers: Promise<void>[] = []
  #consumers: Promise<void>[] = []
  #isProducing = true
  #isConsuming = true

  /** `report` receives verification failures and client errors. The other clients continue after either. */
  constructor(bootstrap: string, report: (problem: string) => void) {
    this.#cluster = createClient({ bootstrap, clientId: 'soak', retry: RETRY })
    this.#serviceCluster = createClient({ bootstrap, clientId: 'soak-service', retry: RETRY })
    this.#report = report
    this.service = new Sequences('service', report)
    this.transactional = new Sequences('transactional', report)
  }

  /** Resolves when records have passed through both consumer groups, so that all internal topics exist. */
  async start(): Promise<void> {
    for (const [name, { partitions, configs }] of Object.entries(TOPICS)) {
      const list = Object.entries(configs).map(([setting, value]) => ({ name: setting, value: String(value) }))
      await createTopic(this.#cluster, { name, partitions, replicationFactor: 3, configs: list })
      await allInSync(this.#cluster, name)
    }
    const watch = (client: string, task: Promise<void>): Promise<void> =>
      task.catch((error: Error) => this.#report(`the ${client} failed: ${error.message}`))
    this.rate = 100
    this.#producers = [
      watch('service producer', this.#produceService()),
      watch('transactional producer', this.#produceTransactions()),
      watch('client of the compacted topic', this.#updateCompacted())
    ]
    this.#consumers = [
      watch('service consumer', this.#consumeService()),
      watch('read_committed consumer', this.#consumeCommitted())
    ]
    await until(() => this.service.consumed > 0 && this.transactional.consumed > 0, 'both consumers have records')
  }

  /** Stops the producers, and verifies that the consumers receive all remaining records. */
  async finish(): Promise<void> {
    this.#isProducing = false
    await Promise.all(this.#producers)
    const lag = (): number => this.service.lag + this.transactional.lag
    await until(() => lag() === 0, 'the lag is 0').catch(() => this.#report(`${lag()} records were never consumed`))
    this.#isConsuming = false
    this.#stopped.resolve()
    await Promise.all(this.#consumers)
    await Promise.all([this.#cluster.destroy(), this.#serviceCluster.destroy()])
  }

  /** The lowest log start offset of the topic: above 0 once retention has run on all its partitions. */
  async logStartOffset(topic: Topic): Promise<number> {
    return Math.min(...(await this.#logStartOffsets(topic)).values())
  }

  #logStartOffsets(topic: Topic): Promise<Map<number, number>> {
    return listOffsets(this.#cluster, topic, { partitions: partitionsOf(topic), timestampMs: EARLIEST })
  }

  async #produceService(): Promise<void> {
    const producer = await Producer.open(this.#serviceCluster, { topic: 'service', lingerMs: 0 })
    const key = Buffer.alloc(8)
    let due = 0
    let lastMs = performance.now()
    while (this.#isProducing) {
      const nowMs = performance.now()
      // After a stall, the producer sends at most five seconds' worth of missed records.
      due = Math.min(due + (this.rate * (nowMs - lastMs)) / 1000, 5 * this.rate)
      lastMs = nowMs
      for (; due >= 1 && this.service.lag < LAG_RECORDS_MAX; due--) {
        key.writeDoubleBE(this.service.produced)
        this.#value.writeDoubleBE(this.service.next(partitionForKey(key, TOPICS.service.partitions)))
        producer.append(key, this.#value)
      }
      await producer.drained()
      await sleep(TICK_MS)
    }
    await producer.flush()
  }

  #consumeService(): Promise<void> {
    return new GroupConsumer({
      cluster: this.#cluster,
      groupId: 'service',
      topic: 'service',
      partitions: partitionsOf('service'),
      start: { kind: 'beginning' },
      stopsAtEnd: false,
      retryTimeoutMs: RETRY.totalMs,
      interrupted: this.#stopped.promise,
      isDone: () => !this.#isConsuming,
      flush: async () => true,
      onRetry: () => {},
      notice: this.#report,
      makeDeliver:
        ranges =>
        ({ partition, batches, next }) => {
          receive(this.service, partition, batches)
          Object.assign(ranges.get(partition) ?? {}, { next })
          return null
        }
    }).run()
  }

  async #produceTransactions(): Promise<void> {
    const producer = await TransactionalProducer.open(this.#cluster, 'soak')
    for (let count = 1; this.#isProducing; count++) {
      const isAborted = count % ABORT_EVERY === 0
      for (const partition of partitionsOf('transactional')) {
        const records = Array.from({ length: 3 }, () => {
          const value = Buffer.from(this.#value)
          value.writeDoubleBE(isAborted ? ABORTED : this.transactional.next(partition))
          return { value, timestamp: Date.now() }
        })
        await producer.send('transactional', partition, records)
      }
      await (isAborted ? producer.abort() : producer.commit())
      await sleep(SLOW_TICK_MS)
    }
  }

  /** GroupConsumer has no read_committed mode. The group has one member, so its positions survive a rebalance. */
  async #consumeCommitted(): Promise<void> {
    const [cluster, topic] = [this.#cluster, 'transactional']
    let assigned: number[] | null = null
    const onRebalance = (): void => {
      assigned = null
    }
    const member = new GroupMember({ cluster, groupId: topic, topic, retry: RETRY, onRebalance })
    const positions = new Map<number, number>()
    for (let tick = 1; this.#isConsuming; tick++) {
      assigned ??= await member.join()
      for (const partition of assigned) {
        const read = { topic, partition, offset: positions.get(partition) ?? 0, isCommitted: true }
        const response = await cluster.retry(() => fetchPartition(cluster, read))
        for (const batch of committedBatches(response)) receive(this.transactional, partition, batch)
        const records = response.records ?? Buffer.alloc(0)
        walkBatches(records, at => void positions.set(partition, readLastOffset(records, at) + 1))
      }
      if (tick % TICKS_PER_OFFSET_COMMIT === 0) await member.commit(positions)
      await sleep(SLOW_TICK_MS)
    }
    await member.leave()
  }

  /** Overwrites and deletes random keys, and regularly compares the whole topic with the latest values. */
  async #updateCompacted(): Promise<void> {
    const producer = await Producer.open(this.#cluster, { topic: 'compacted' })
    const latest = new Map<string, number>()
    for (let tick = 1, version = 0; this.#isProducing; tick++) {
      for (let count = 0; count < COMPACTED.recordsPerTick; count++) {
        const key = String(Math.floor(Math.random() * COMPACTED.keys))
        const isTombstone = ++version % COMPACTED.tombstoneEvery === 0
        if (isTombstone) latest.delete(key)
        else latest.set(key, version)
        this.#value.writeDoubleBE(version)
        producer.append(Buffer.from(key), isTombstone ? null : this.#value)
      }
      await producer.flush()
      if (tick % COMPACTED.ticksPerCheck === 0) await this.#checkCompacted(latest)
      await sleep(SLOW_TICK_MS)
    }
    await this.#checkCompacted(latest)
  }

  async #checkCompacted(latest: ReadonlyMap<string, number>): Promise<void> {
    const found = new Map<string, number | undefined>()
    for (const [partition, offset] of await this.#logStartOffsets('compacted')) {
      const records = await readPartition(this.#cluster, { topic: 'compacted', partition, offset })
      for (const { key, value } of records) found.set(String(key), value?.readDoubleBE())
    }
    for (const key of new Set([...latest.keys(), ...found.keys()])) {
      if (found.get(key) === latest.get(key)) continue
      this.#report(`compacted: key ${key} has version ${found.get(key)} instead of ${latest.get(key)}`)
    }
  }
}

function partitionsOf(topic: Topic): number[] {
  return Array.from({ length: TOPICS[topic].partitions }, (_, partition) => partition)
}

/** `walkRecords` also verifies each batch's CRC. */
function receive(sequences: Sequences, partition: number, batches: Buffer): void {
  walkRecords(batches, record => {
    sequences.receive(partition, record.value?.readDoubleBE() ?? ABORTED)
    return true
  })
}
