// A producer for the durability tests that reconnects and continues after every failure.

import { setTimeout as sleep } from 'node:timers/promises'
import { Errors, errorByCode, initProducerIdApi, produceApi } from '@streambus/protocol'
import { type CodecName, RecordBatchBuilder } from '@streambus/protocol/records'
import type { SeededPrng } from '@streambus/testkit'
import { type Address, Connection } from '@streambus/wire-client'
import type { Faults } from './faults.ts'
import { type Gate } from './gate.ts'
import type { Discipline, PartitionLedger } from './ledger.ts'
import { makeValue } from './values.ts'

const IN_FLIGHT_MAX = 5
const RECORDS_MAX = 20
const RECONNECT_MS = 15
const RESPONSE_TIMEOUT_MS = 20_000

export interface ProducerOptions {
  readonly id: number
  readonly discipline: Discipline
  readonly codec: CodecName
  readonly address: Address
  readonly topic: string
  readonly partition: number
  readonly ledger: PartitionLedger
  readonly gate: Gate
  readonly prng: SeededPrng
  readonly faults: Faults
  /** Called as soon as a batch is acknowledged. */
  readonly onAcknowledged?: (baseOffset: number, recordCount: number) => void
  /** The maximum pause between batches, which sets the load. */
  readonly pauseMsMax: number
}

interface Batch {
  readonly start: number
  readonly count: number
  readonly bytes: Buffer
  isSent: boolean
}

/** An error response from the broker. */
class Refused extends Error {
  readonly code: number

  constructor(code: number) {
    super(`produce: ${errorByCode(code).name}`)
    this.code = code
  }
}

/**
 * An acks=all producer for one partition. After a disconnect or an error, it reconnects and follows its retry policy
 * (`discipline`). Every send and acknowledgement is first recorded in the ledger.
 */
export class Producer {
  readonly #options: ProducerOptions
  readonly #window: number
  /** Sent and not acknowledged, oldest first. */
  readonly #pending: Batch[] = []
  /** The error responses, counted by error name. */
  readonly refusals = new Map<string, number>()
  #next = 0
  #producerId = -1
  #producerEpoch = -1
  #protocolSequence = 0
  #connection: Connection | null = null
  #isStopped = false
  #isDraining = false

  constructor(options: ProducerOptions) {
    this.#options = options
    this.#window = options.discipline === 'retrying' ? 1 : IN_FLIGHT_MAX
    options.ledger.join(options.id, options.discipline)
  }

  get pendingCount(): number {
    return this.#pending.length
  }

  /** Runs until `stop`. */
  async run(): Promise<void> {
    while (!this.#isStopped) {
      await this.#options.gate.wait()
      if (this.#isStopped) return
      try {
        this.#connection = await Connection.open({
          address: this.#options.address,
          clientId: `durability-${this.#options.id}`,
          connectTimeoutMs: 5000,
          requestTimeoutMs: RESPONSE_TIMEOUT_MS
        })
        await this.#session(this.#connection)
      } catch (error) {
        this.#note(error)
      }
      this.#connection?.destroy()
      this.#connection = null
      if (this.#options.discipline === 'once') this.#pending.length = 0
      await sleep(RECONNECT_MS)
    }
  }

  /** Stops sending new batches. Pending batches are still delivered. */
  drain(): void {
    this.#isDraining = true
  }

  resume(): void {
    this.#isDraining = false
  }

  stop(): void {
    this.#isStopped = true
    this.#connection?.destroy()
    this.#options.gate.open()
  }

  async #session(connection: Connection): Promise<void> {
    if (this.#options.discipline === 'idempotent' && this.#producerId < 0) await this.#init(connection)
    const inFlight: Promise<void>[] = []
    const failure = Promise.withResolvers<void>()
    // A failure must end the session immediately, without waiting for earlier responses.
    failure.promise.catch(() => undefined)
    const launch = (batch: Batch): void => {
      const response = this.#send(connection, batch)
      response.catch(failure.reject)
      inFlight.push(response)
    }
    for (const batch of this.#pending) launch(batch)
    while (!this.#isStopped && connection.isOpen) {
      while (inFlight.length > 0 && inFlight.length >= this.#window)
        await Promise.race([inFlight.shift(), failure.promise])
      if (this.#isDraining && this.#pending.length === 0) await sleep(5)
      else if (this.#isDraining) await Promise.race([inFlight.shift() ?? sleep(5), failure.promise])
      else {
        await this.#options.gate.wait()
        if (!this.#isStopped) launch(this.#newBatch())
        const waitMs = this.#options.prng.below(this.#options.pauseMsMax + 1)
        await Promise.race([waitMs > 0 ? sleep(waitMs) : yieldOnce(), failure.promise])
      }
    }
  }

  async #init(connection: Connection): Promise<void> {
    const response = await connection.send(initProducerIdApi, { transactionalId: null, transactionTimeoutMs: 0 })
    if (response.errorCode !== Errors.NONE.code) throw new Refused(response.errorCode)
    this.#producerId = response.producerId
    this.#producerEpoch = response.producerEpoch
  }

  #newBatch(): Batch {
    const { id, prng, codec, ledger } = this.#options
    const count = 1 + prng.below(RECORDS_MAX)
    const start = this.#next
    const builder = new RecordBatchBuilder()
    const timestamp = Date.now()
    for (let index = 0; index < count; index++) {
      builder.append({ timestamp, key: null, value: makeValue({ producer: id, sequence: start + index }), headers: [] })
    }
    const isIdempotent = this.#options.discipline === 'idempotent'
    const { producerId, producerEpoch, baseSequence } = isIdempotent
      ? { producerId: this.#producerId, producerEpoch: this.#producerEpoch, baseSequence: this.#protocolSequence }
      : { producerId: -1, producerEpoch: -1, baseSequence: -1 }
    const bytes = builder.build({ codec, producerId, producerEpoch, baseSequence })
    this.#next += count
    this.#protocolSequence += count
    const batch = { start, count, bytes, isSent: false }
    ledger.sent(id, start, count)
    this.#pending.push(batch)
    return batch
  }

  async #send(connection: Connection, batch: Batch): Promise<void> {
    const { id, topic, partition, ledger } = this.#options
    if (batch.isSent) ledger.sentAgain(id, batch.start, batch.count)
    batch.isSent = true
    const response = await connection.send(produceApi, {
      acks: -1,
      timeoutMs: RESPONSE_TIMEOUT_MS,
      topicData: [{ name: topic, partitionData: [{ index: partition, records: batch.bytes }] }]
    })
    const { errorCode = Errors.UNKNOWN_SERVER_ERROR.code, baseOffset = -1 } =
      response.responses[0]?.partitionResponses[0] ?? {}
    if (errorCode === Errors.DUPLICATE_SEQUENCE_NUMBER.code) this.#acknowledged(batch, -1)
    else if (errorCode === Errors.NONE.code) this.#acknowledged(batch, baseOffset)
    else {
      this.#checkError(batch, errorCode)
      throw new Refused(errorCode)
    }
  }

  #acknowledged(batch: Batch, baseOffset: number): void {
    const at = this.#pending.indexOf(batch)
    if (at >= 0) this.#pending.splice(at, 1)
    this.#options.onAcknowledged?.(baseOffset, batch.count)
    this.#options.ledger.acknowledged(this.#options.id, batch.start, batch.count, baseOffset)
  }

  /** A non-retriable error is a fault only for the oldest batch, whose rejection may make later batches fail. */
  #checkError(batch: Batch, errorCode: number): void {
    const { name, retriable } = errorByCode(errorCode)
    if (retriable || batch !== this.#pending[0]) return
    const who = `producer ${this.#options.id} (${this.#options.discipline}), records from ${batch.start}`
    this.#options.faults.add('refused', `${this.#options.ledger.name}: ${who}: ${name}`)
  }

  #note(error: unknown): void {
    if (!(error instanceof Refused)) return
    const { name } = errorByCode(error.code)
    this.refusals.set(name, (this.refusals.get(name) ?? 0) + 1)
  }
}

async function yieldOnce(): Promise<void> {
  await new Promise<void>(resolve => {
    setImmediate(resolve)
  })
}
