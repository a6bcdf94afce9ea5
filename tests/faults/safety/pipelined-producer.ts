// An idempotent producer with several batches in flight per partition, which reacts to errors as a real client does.
import { type ErrorName, Errors } from '@streambus/protocol'
import { type Connection, sleep } from '@streambus/wire-client'
import { holds } from '../../sim/kit/violation.ts'
import type { Entry, PartitionLedger } from './ledger.ts'
import { builderOf, initProducerId, type ProducerId, type ProducerSession, produceOn } from './producers.ts'
import { labelOf, retrying } from './session.ts'

const IN_FLIGHT_MAX = 5
const BACKOFF_MS = 100

/**
 * `java` sends to a new leader while batches are in flight to the old one, and retries one batch at a time.
 * `librdkafka` waits for a partition's batches in flight before it retries or changes the leader, and pipelines its
 * retries. It takes a batch's acknowledgement for that of all earlier ones. If a pipelined batch is out of sequence, it
 * bumps its epoch and renumbers the unacknowledged batches of all partitions.
 */
export type ClientKind = 'java' | 'librdkafka'

interface Batch {
  readonly entries: readonly Entry[]
  readonly createdMs: number
  readonly timestamp: number
  baseSequence: number
  state: 'new' | 'in flight' | 'failed'
  /** The connection of the last attempt. */
  connection: Connection | null
}

interface Partition {
  readonly ledger: PartitionLedger
  /** The unacknowledged batches, in order. */
  readonly batches: Batch[]
  nextSequence: number
  isSending: boolean
  mustBackOff: boolean
  /** The producer has given up batches, so its sequence numbers have a gap. */
  hasFailed: boolean
}

export class PipelinedProducer {
  readonly #session: ProducerSession
  readonly #kind: ClientKind
  readonly #partitions = new Map<PartitionLedger, Partition>()
  #id: Promise<ProducerId> | null = null
  /** No batch is sent until those in flight have a response. */
  #mustBumpEpoch = false
  #change = Promise.withResolvers<void>()

  /** The producer closes the session's connections, so it must not share them. */
  constructor(session: ProducerSession, kind: ClientKind) {
    this.#session = session
    this.#kind = kind
  }

  /** Whether only a new producer can write to the partition. */
  hasFailed(ledger: PartitionLedger): boolean {
    return this.#partitions.get(ledger)?.hasFailed === true
  }

  backlogOf(ledger: PartitionLedger): number {
    return this.#partitions.get(ledger)?.batches.length ?? 0
  }

  /** Resolves when the producer has its id, which the first batch otherwise waits for. */
  async init(): Promise<void> {
    await (this.#id ??= initProducerId(this.#session, null))
  }

  /** Resolves when the batch is acknowledged, or the partition abandoned. */
  async write(ledger: PartitionLedger, count: number): Promise<void> {
    const { clock, random } = this.#session
    const initial = { ledger, batches: [], nextSequence: 0, isSending: false, mustBackOff: false, hasFailed: false }
    const partition = this.#partitions.get(ledger) ?? initial
    this.#partitions.set(ledger, partition)
    const entries = Array.from({ length: count }, () => ledger.newEntry(random, null))
    const times = { createdMs: clock.monotonicMs(), timestamp: clock.wallMs() }
    const batch: Batch = { entries, ...times, baseSequence: partition.nextSequence, state: 'new', connection: null }
    partition.nextSequence += count
    partition.batches.push(batch)
    this.#notify()
    if (!partition.isSending) void this.#sendAll(partition)
    while (partition.batches.includes(batch)) await this.#change.promise
  }

  /** Closes the connections that have a batch of the partition in flight, so that the responses are lost. */
  disconnect(ledger: PartitionLedger): void {
    for (const { state, connection } of this.#partitions.get(ledger)?.batches ?? [])
      if (state === 'in flight') connection?.destroy()
  }

  async #sendAll(partition: Partition): Promise<void> {
    const { client, clock, random } = this.#session
    const { ledger, batches } = partition
    partition.isSending = true
    while (batches.length > 0) {
      if (this.#nextBatch(partition) === null) {
        await this.#change.promise
        continue
      }
      if (partition.mustBackOff) await sleep(clock, random.between(0.8 * BACKOFF_MS, 1.2 * BACKOFF_MS))
      partition.mustBackOff = false
      this.#id ??= initProducerId(this.#session, null)
      const currentId = this.#id
      const id = await currentId
      const leader = await retrying(this.#session, async () =>
        ledger.isAbandoned ? null : client.leader(ledger.topic.name, ledger.index)
      )
      const batch = currentId === this.#id ? this.#nextBatch(partition) : null
      if (leader === null) this.#giveUp(partition)
      else if (batch === null) continue
      else if (this.#mustDrain(partition, leader.connection)) await this.#change.promise
      else void this.#send(partition, batch, id, leader.connection)
    }
    partition.isSending = false
  }

  /** The batch that may be sent now, if any. */
  #nextBatch({ batches }: Partition): Batch | null {
    const index = batches.findIndex(({ state }) => state !== 'in flight')
    const batch = batches[index]
    if (batch === undefined || this.#mustBumpEpoch || batches.filter(isInFlight).length >= IN_FLIGHT_MAX) return null
    if (batch.state === 'new') return batch
    const mustWait = this.#kind === 'java' ? index > 0 : batches.slice(index).some(isInFlight)
    return mustWait ? null : batch
  }

  #mustDrain({ batches }: Partition, connection: Connection): boolean {
    return this.#kind === 'librdkafka' && batches.some(batch => isInFlight(batch) && batch.connection !== connection)
  }

  async #send(partition: Partition, batch: Batch, id: ProducerId, connection: Connection): Promise<void> {
    const { ledger, batches } = partition
    const isFirst = batches[0] === batch
    const records = builderOf(batch.entries, batch.timestamp).build({ ...id, baseSequence: batch.baseSequence })
    batch.state = 'in flight'
    batch.connection = connection
    const request = { records, transactionalId: null }
    const { error, baseOffset } = await produceOn(connection, this.#session, ledger, request).catch(() => {
      // Both clients close the connection when a request times out.
      connection.destroy()
      return { error: 'NETWORK_EXCEPTION' as const, baseOffset: -1 }
    })
    batch.state = 'failed'
    if (error === 'NONE' || error === 'DUPLICATE_SEQUENCE_NUMBER') this.#acknowledge(partition, batch, baseOffset)
    else if (batches.includes(batch)) this.#handleError(partition, error, isFirst)
    if (this.#mustBumpEpoch && ![...this.#partitions.values()].some(each => each.batches.some(isInFlight)))
      this.#bumpEpoch()
    this.#notify()
  }

  #acknowledge({ ledger, batches }: Partition, batch: Batch, baseOffset: number): void {
    const index = batches.indexOf(batch)
    if (index < 0) return
    const acknowledged = this.#kind === 'java' ? batches.splice(index, 1) : batches.splice(0, index + 1)
    for (const { entries } of acknowledged) ledger.confirmed(entries)
    if (baseOffset < 0 || ledger.isAbandoned) return
    ledger.acknowledged(batch.entries, baseOffset)
    const lastOffset = baseOffset + batch.entries.length - 1
    this.#session.onAcknowledged?.({ ledger, lastOffset, sentMs: batch.createdMs })
  }

  /** `isFirst`: all earlier batches were acknowledged when this one was sent. */
  #handleError(partition: Partition, error: ErrorName, isFirst: boolean): void {
    const { ledger } = partition
    partition.mustBackOff = true
    if (Errors[error].retriable) return this.#session.client.forget()
    const isOutOfOrder = error === 'OUT_OF_ORDER_SEQUENCE_NUMBER'
    if (isOutOfOrder && !isFirst) {
      this.#mustBumpEpoch ||= this.#kind === 'librdkafka'
      return
    }
    // This is fatal to librdkafka, and Java reorders the records.
    const isExcused = ledger.isAbandoned || (isOutOfOrder && ledger.mayLackBatches)
    holds(isExcused, 'REJECTED', () => `${labelOf(ledger)} rejects a batch of ${this.#kind} with ${error}`)
    this.#giveUp(partition)
  }

  #giveUp(partition: Partition): void {
    partition.batches.length = 0
    partition.hasFailed = true
    this.#notify()
  }

  #bumpEpoch(): void {
    this.#mustBumpEpoch = false
    this.#id = this.#id?.then(id => ({ ...id, producerEpoch: id.producerEpoch + 1 })) ?? null
    for (const partition of this.#partitions.values()) {
      partition.nextSequence = 0
      for (const batch of partition.batches) {
        batch.baseSequence = partition.nextSequence
        partition.nextSequence += batch.entries.length
      }
    }
  }

  #notify(): void {
    this.#change.resolve()
    this.#change = Promise.withResolvers()
  }
}

function isInFlight({ state }: Batch): boolean {
  return state === 'in flight'
}
