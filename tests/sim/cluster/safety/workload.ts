// The clients of a seed: idempotent producers, a transactional producer, a group, and consumers that probe.
import { fetchApi } from '@streambus/protocol'
import { AppendError } from '@streambus/storage-log'
import type { PartitionLedger } from '../../../faults/safety/ledger.ts'
import { type ClientKind, PipelinedProducer } from '../../../faults/safety/pipelined-producer.ts'
import { builderOf, type ProducerSession, TransactionalProducer } from '../../../faults/safety/producers.ts'
import { errorName, labelOf, type Session } from '../../../faults/safety/session.ts'
import { probeLeader } from '../../../faults/safety/verify-replica.ts'
import type { Random } from '../../kit/random.ts'
import { holds, type Violation } from '../../kit/violation.ts'
import type { ClientProcess } from '../sim-cluster.ts'
import type { Context } from './context.ts'
import { sendInvalidRequests } from './invalid-requests.ts'
import { SessionConsumer } from './session-consumer.ts'
import { SessionlessConsumer } from './sessionless-consumer.ts'
import { Tasks } from './tasks.ts'

/** More partitions than a broker reads without yielding to the event loop. */
const WIDE_FETCH_PARTITIONS = 100
export const PRODUCE_VERSION = 13
const COMMIT_TIMEOUT_MS = 60_000
/** The data that a slow or throttled follower has to copy. */
const BULK = { batches: 6, valueBytes: 8_000 }

interface OpenProducer {
  readonly producer: PipelinedProducer
  readonly end: () => void
  /** Resolves when all of its batches so far are acknowledged. */
  writes: Promise<unknown>
}

export class Workload {
  readonly #context: Context
  readonly #session: ProducerSession
  readonly #reader: Session
  readonly #invalidRandom: Random
  readonly #transactional: TransactionalProducer
  /** The idempotent producer that gets new batches. Earlier ones may still retry theirs. */
  #idempotent: OpenProducer | null = null
  readonly tasks = new Tasks()
  /** Whether a producer identifies topics by name, and so would write to a re-created topic. */
  readonly writesByName: boolean
  readonly #consumers = new Map<PartitionLedger, SessionConsumer>()
  /** By broker id. */
  readonly #sessionlessConsumers = new Map<number, SessionlessConsumer>()
  readonly #bulkWritten = new Set<PartitionLedger>()
  /** Far above the ids that the cluster assigns, also after a restore. */
  #nextProducerId = 2 ** 40
  /** Lets the open transaction finish. Null if none is open. */
  #endTransaction: (() => void) | null = null

  constructor(context: Context) {
    const { cluster, checks, oracle, random, count } = context
    this.#context = context
    this.#invalidRandom = random.fork('invalid requests')
    let lastError = ''
    this.#session = {
      ...cluster.session(),
      onAcknowledged(acknowledgement) {
        count('acknowledged')
        checks.acknowledged(acknowledgement, oracle)
      },
      onError(partition, error) {
        const line = `Produce to ${labelOf(partition)} fails with ${error}`
        if (line !== lastError) cluster.trace.add(line)
        lastError = line
      }
    }
    this.#reader = cluster.session()
    const version = random.pick([1, 2] as const)
    this.writesByName = version === 1 && context.has('transactions')
    this.#transactional = new TransactionalProducer({ ...this.#session, ...cluster.session() }, 'transfers', version)
  }

  /** Null once every consumer has read all that is committed. */
  consumerProblem(): string | null {
    return [...this.#consumers.values()].map(consumer => consumer.problem()).find(problem => problem !== null) ?? null
  }

  consume(ledger: PartitionLedger): void {
    if (!this.#consumers.has(ledger)) this.#consumers.set(ledger, new SessionConsumer(this.#context, ledger))
    const consumers = this.#sessionlessConsumers
    for (const id of this.#context.cluster.ids)
      if (!consumers.has(id)) consumers.set(id, new SessionlessConsumer(this.#context, id))
  }

  /**
   * Appends to each broker that considers itself the leader, also a deposed one. Unlike a client, this does not wait
   * for the previous batch, and so leaves long uncommitted tails.
   */
  append(
    ledger: PartitionLedger,
    batches: number,
    onCommitted?: (batchNumber: number) => void,
    valueBytes?: number
  ): void {
    const { cluster, count } = this.#context
    const { random } = this.#session
    for (const { isServing, life, running } of cluster.machines.values()) {
      const leadership = running?.partitions.leaderById(ledger.topic.id, ledger.index)
      if (!isServing || life?.isPaused !== false || life.isOver || typeof leadership !== 'object') continue
      for (let number = 1; number <= batches && !ledger.isAbandoned; number++) {
        const length = valueBytes === undefined ? random.between(1, 3) : 1
        const entries = Array.from({ length }, () => ledger.newEntry(random, null, valueBytes))
        const producer = { producerId: this.#nextProducerId++, producerEpoch: 0, baseSequence: 0 }
        try {
          const appended = leadership.appendFromClient(
            builderOf(entries, life.wallMs()).build(producer),
            PRODUCE_VERSION
          )
          const committed = (): void => {
            count('acknowledged')
            ledger.acknowledged(entries, appended.baseOffset)
            onCommitted?.(number)
          }
          const timeoutMs = onCommitted === undefined && random.chance(0.2) ? 100 : COMMIT_TIMEOUT_MS
          leadership.whenCommitted(appended, timeoutMs, { committed, failed() {} })
        } catch (error) {
          if (!(error instanceof AppendError)) throw error
        }
      }
      if (batches > 0 && !ledger.isAbandoned && this.#invalidRandom.chance(0.2))
        sendInvalidRequests(leadership, PRODUCE_VERSION)
    }
  }

  /** Writes the BULK data, at most once per partition. */
  async writeBulk(ledger: PartitionLedger): Promise<void> {
    if (this.#bulkWritten.has(ledger)) return
    this.#bulkWritten.add(ledger)
    await this.#context.cluster.sleep(100)
    this.append(ledger, BULK.batches, undefined, BULK.valueBytes)
    await this.#context.cluster.sleep(300)
  }

  /** Pipelines batches with an idempotent producer, which retries until they are acknowledged. */
  write(ledger: PartitionLedger, batches: number): void {
    if (this.#idempotent?.producer.hasFailed(ledger) === true) this.replaceProducer()
    const current = (this.#idempotent ??= this.#openProducer())
    for (let left = batches - current.producer.backlogOf(ledger); left > 0; left--) {
      const written = current.producer.write(ledger, this.#session.random.between(1, 4))
      current.writes = Promise.all([current.writes, written])
      this.tasks.start(`a batch for ${labelOf(ledger)}`, () => written)
    }
  }

  /** The next `write` uses a producer that no partition knows. */
  replaceProducer(): void {
    void this.#idempotent?.writes.then(this.#idempotent.end)
    this.#idempotent = null
  }

  /** The idempotent producer loses the responses to the partition's batches in flight. */
  loseResponses(ledger: PartitionLedger): void {
    this.#idempotent?.producer.disconnect(ledger)
  }

  /** A client with connections of its own, whose acknowledgements are checked. */
  openSession(): ProducerSession & ClientProcess {
    return { ...this.#session, ...this.#context.cluster.session() }
  }

  #openProducer(): OpenProducer {
    const session = this.openSession()
    const producer = new PipelinedProducer(session, session.random.pick<ClientKind>(['java', 'librdkafka']))
    return { producer, end: () => session.end('kill'), writes: Promise.resolve() }
  }

  /**
   * Ends the open transaction, or begins one that includes `ledger` and stays open until the next call. With `isAlone`
   * it has no second write, so it can end while its topic is deleted.
   */
  transact(ledger: PartitionLedger, { isAlone = false } = {}): void {
    const { model, count } = this.#context
    const { random } = this.#session
    if (this.#endTransaction !== null) return this.endTransaction()
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#endTransaction = resolve
    this.tasks.start('a transaction', async () => {
      await this.#transactional.write(ledger, random.between(1, 3))
      await promise
      const { partitions } = model
      if (!isAlone && partitions.length > 0 && random.chance(0.5))
        await this.#transactional.write(random.pick(partitions), random.between(1, 3))
      const how = random.pick(['commit', 'commit', 'commit', 'abort', 'abort', 'fence'] as const)
      await this.#transactional.end(how)
      count(`transactions (${how})`)
      this.#endTransaction = null
    })
  }

  /** A producer begins a transaction and exits, so the coordinator has to abort it. */
  abandonTransaction(ledger: PartitionLedger): void {
    const { cluster, count } = this.#context
    const session = { ...this.#session, transactionTimeoutMs: 1_000 }
    const producer = new TransactionalProducer(session, `abandoned-${cluster.nowMs}`)
    count('transactions (abandoned)')
    this.tasks.start('an abandoned transaction', () => producer.write(ledger, 1))
  }

  endTransaction(): void {
    this.#endTransaction?.()
  }

  probe(ledger: PartitionLedger): void {
    const { oracle } = this.#context
    this.tasks.start('a consumer', () =>
      probeLeader(this.#reader, ledger).catch((error: Violation) => {
        // Consumers verify checksums themselves, and can get recent bit rot before the scrubber has found it.
        if (error.invariant !== 'CORRUPT' || oracle.faultyId < 0) throw error
      })
    )
  }

  /** Fetches the last acknowledged offset from a busy broker, among many partitions. It must not be out of range. */
  wideFetch(ledger: PartitionLedger, id: number): void {
    this.tasks.start('a wide fetch', async () => {
      const fetchOffset = ledger.endOffset
      const error = await this.#fetchAmongMany(ledger, id, fetchOffset).catch(() => null)
      const isExcused = ledger.isAbandoned || ledger.isUnchecked || fetchOffset < ledger.deletableBefore
      const what = `broker ${id} returns OFFSET_OUT_OF_RANGE for ${fetchOffset} of ${labelOf(ledger)}`
      holds(error !== 'OFFSET_OUT_OF_RANGE' || isExcused, 'OUT_OF_RANGE', () => what)
    })
  }

  async #fetchAmongMany({ topic, index }: PartitionLedger, id: number, fetchOffset: number): Promise<string> {
    const { cluster } = this.#context
    const connection = await this.#reader.client.node(id)
    const unknown = Array.from({ length: WIDE_FETCH_PARTITIONS }, (_, i) => 100 + i)
    const partitions = [...unknown, index].map(partition => ({ partition, fetchOffset, partitionMaxBytes: 1_024 }))
    const request = { maxWaitMs: 0, minBytes: 0, topics: [{ topicId: topic.id, partitions }] }
    const { life } = cluster.machine(id)
    if (life !== null) life.msPerReading = 3
    void cluster.sleep(this.#context.plan.delayMsMax + 1).then(() => life !== null && (life.msPerReading = 0))
    const { responses } = await connection.send(fetchApi, request, { version: 13 })
    return errorName(responses[0]?.partitions.at(-1)?.errorCode)
  }
}
