// The workload `http`: clients write to a topic of their own through the gateways of random brokers, beside a
// transactional producer. Other clients read that topic, and the topics that the operator changes.
import { PartitionLedger } from '../../../../faults/safety/ledger.ts'
import { initProducerId, TransactionalProducer } from '../../../../faults/safety/producers.ts'
import type { ReplicaView } from '../../../../faults/safety/read-replica.ts'
import type { Random } from '../../../kit/random.ts'
import { holds } from '../../../kit/violation.ts'
import type { Context } from '../../safety/context.ts'
import { Tasks } from '../../safety/tasks.ts'
import { HEAL_MS_MAX } from '../../sim-cluster.ts'
import { createOwnTopic, type Workload } from '../workload.ts'
import { HttpReader, type ReadTopic } from './http-reader.ts'
import { HttpWrites } from './http-writes.ts'

const TOPIC = 'http'
/** Small, so that the gateway splits requests, and a new leader finds the idempotency keys in several segments. */
const CONFIGS = { 'max.message.bytes': '1024', 'segment.bytes': '4096' }
const WRITERS = 3
const READERS = 5
const PAUSE_MS_MAX = 2_000
const BURST_WRITES = 3
/** Retries continue during faults, so without a limit the bursts would pile up. */
const WRITES_IN_FLIGHT_MAX = 10
const COMPARE_MS = 500

export class HttpWorkload implements Workload {
  readonly topicNames = [TOPIC]
  readonly #context: Context
  readonly #random: Random
  readonly #writers = new Tasks()
  readonly #readers = new Set<HttpReader>()
  #own: { readonly topic: ReadTopic; readonly writes: HttpWrites } | null = null
  #readerCount = 0
  #writesInFlight = 0
  #isWriting = false
  #isReading = false

  constructor(context: Context, random: Random) {
    this.#context = context
    this.#random = random
  }

  async start(): Promise<void> {
    const { topic } = (this.#own ??= await this.#create())
    this.#isWriting = this.#isReading = true
    for (let left = WRITERS; left > 0; left--) this.#repeat('an HTTP writer', () => this.#write())
    const producer = new TransactionalProducer(this.#context.users.session(), TOPIC, this.#random.pick([1, 2] as const))
    this.#repeat('a transaction', () => this.#transact(producer, topic))
    for (let left = READERS; left > 0; left--) void this.#read(topic)
  }

  /** Disconnects a reader, and sends several requests at once, which share batches and meet the next fault. */
  async disturb(): Promise<void> {
    if (!this.#isWriting) return
    if (this.#readers.size > 0) this.#random.pick([...this.#readers]).disconnect()
    for (let left = BURST_WRITES; left > 0; left--) this.#writers.start('an HTTP write', () => this.#write())
  }

  calm(): void {
    this.#isWriting = false
  }

  async finish(): Promise<void> {
    const { cluster } = this.#context
    await cluster.until(() => this.#writers.problem())
    const deadlineMs = cluster.nowMs + HEAL_MS_MAX
    // A difference is final only now, because a reader may still be catching up, or be about to get 410.
    for (let problem = await this.#readerProblem(); problem !== null; problem = await this.#readerProblem()) {
      holds(cluster.nowMs < deadlineMs, 'HTTP_READ', () => `after ${HEAL_MS_MAX} ms, ${problem}`)
      await cluster.sleep(COMPARE_MS)
    }
    this.#isReading = false
    for (const reader of this.#readers) reader.stop()
    this.#own?.writes.check(await Promise.all(this.#own.topic.partitions.map(ledger => this.#logOf(ledger))))
  }

  async #create(): Promise<{ topic: ReadTopic; writes: HttpWrites }> {
    const [context, random] = [this.#context, this.#random]
    const numPartitions = random.between(1, 3)
    const ref = await createOwnTopic(context, random, { name: TOPIC, numPartitions, configs: CONFIGS })
    // The transaction log is created now, so that it has all the replicas that it should.
    await initProducerId(context.cluster.session(), 'setup')
    const partitions = Array.from(
      { length: numPartitions },
      (_, index) => new PartitionLedger({ topic: ref, index }, false)
    )
    return { topic: { ref, partitions, isDeleted: false }, writes: new HttpWrites(context, random, ref, numPartitions) }
  }

  #repeat(name: string, run: () => Promise<void>): void {
    this.#writers.start(name, async () => {
      while (this.#isWriting) {
        await run()
        await this.#context.cluster.sleep(this.#random.below(PAUSE_MS_MAX))
      }
    })
  }

  async #write(): Promise<void> {
    if (this.#writesInFlight >= WRITES_IN_FLIGHT_MAX) return
    this.#writesInFlight++
    await this.#own?.writes.write()
    this.#writesInFlight--
  }

  async #transact(producer: TransactionalProducer, { partitions }: ReadTopic): Promise<void> {
    const [{ cluster, count }, random] = [this.#context, this.#random]
    await producer.write(random.pick(partitions), random.between(1, 3))
    await cluster.sleep(random.pick([0, 100, 1_000]))
    const how = random.pick(['commit', 'abort'] as const)
    await producer.end(how)
    count(`transactions beside HTTP (${how})`)
  }

  /** Replaces a reader whose position is gone. */
  async #read(ownTopic: ReadTopic): Promise<void> {
    const [context, random] = [this.#context, this.#random]
    while (this.#isReading) {
      const others = [...context.model.topics.values()].filter(({ isDeleted }) => !isDeleted)
      const topic = others.length === 0 || random.chance(0.4) ? ownTopic : random.pick(others)
      const reader = new HttpReader(context, random, topic, ++this.#readerCount)
      this.#readers.add(reader)
      await reader.run()
      this.#readers.delete(reader)
    }
  }

  async #readerProblem(): Promise<string | null> {
    for (const reader of this.#readers) {
      if (reader.topic.isDeleted) return `a reader has not learned that ${reader.topic.ref.name} is deleted`
      for (const ledger of reader.ledgers) {
        const difference = reader.difference(ledger, await this.#context.cluster.read(ledger))
        if (difference !== null) return difference
      }
    }
    return null
  }

  async #logOf(ledger: PartitionLedger): Promise<ReplicaView> {
    const { cluster } = this.#context
    await cluster.until(async () => (await cluster.read(ledger)).problem)
    return cluster.read(ledger)
  }
}
