// An application that writes a few rounds of records through the relay, and handles errors as the clients document it.
import { setTimeout as sleep } from 'node:timers/promises'
import type { SeededPrng } from '@streambus/testkit'
import type { LineProcess } from '../compat/groups/line-process.ts'
import type { SentRecord, Unit } from './ledger.ts'
import { producerIn, type RunOperation } from './producer.ts'
import type { Relay } from './relay.ts'

export const PARTITION_COUNT = 2
/** The partition of each batch in a round. */
const BATCHES = [0, 0, 1, 0]
/** Longer than the clients' linger time, so that they start a new batch. */
const BATCH_PAUSE_MS = 15
const LAST_ROUND_ATTEMPTS = 5

/** `commit` and `abort` are transactional, and say how the transaction that meets a fault ends. */
export type Flow = 'idempotent' | 'commit' | 'abort'

export interface ApplicationOptions {
  readonly client: LineProcess
  readonly commitsOffsets: boolean
  readonly flow: Flow
  /** The key of its records, its transactional id and its group id. */
  readonly name: string
  readonly topic: string
  readonly relay: Relay
  readonly bootstrap: string
  readonly prng: SeededPrng
  readonly trace: string[]
}

export class Application {
  readonly units: Unit[] = []
  producerCount = 0
  readonly #options: ApplicationOptions
  /** With one size, a batch that reuses sequence numbers looks like a duplicate. */
  readonly #batchSizes: readonly number[]
  #producer: RunOperation | null = null
  #recordCount = 0

  constructor(options: ApplicationOptions) {
    this.#options = options
    this.#batchSizes = options.prng.pick([[1], [1], [1, 1, 2]])
  }

  /** The rounds that meet the faults: a transactional flow commits the first and aborts the second. */
  async start(): Promise<void> {
    await this.#round('commit')
    await this.#round('abort')
  }

  /** Throws unless the producer recovers, so that a whole round is confirmed. */
  async finish(): Promise<void> {
    for (let attempt = 0; attempt < LAST_ROUND_ATTEMPTS; attempt++) {
      await this.#options.relay.whenAvailable()
      if (await this.#round('commit')) return
      // KafkaJS never bumps its epoch, so only a new producer recovers from a sequence error.
      if (attempt >= 1) await this.close()
    }
    throw new Error(`no round was confirmed in ${LAST_ROUND_ATTEMPTS} attempts`)
  }

  async close(): Promise<void> {
    const producer = this.#producer
    this.#producer = null
    await producer?.({ operation: 'close' })
  }

  /** Resolves with whether all records were confirmed. */
  async #round(end: 'commit' | 'abort'): Promise<boolean> {
    const { client, name, flow, bootstrap, trace } = this.#options
    const isOpen = this.#producer !== null
    this.#producer ??= producerIn(client, `${name}/${this.producerCount++}`, trace)
    const run = this.#producer
    const transactionalId = flow === 'idempotent' ? '' : name
    if (!isOpen && !(await run({ operation: 'open', bootstrap, transactionalId }))) return this.#discardProducer()
    return flow === 'idempotent' ? this.#write(run) : this.#transact(run, end)
  }

  async #write(run: RunOperation): Promise<boolean> {
    const deliveries = await this.#send(run, record => {
      const unit: Unit = { records: [record], outcome: 'unknown' }
      this.units.push(unit)
      return () => (unit.outcome = 'confirmed')
    })
    const results = await Promise.all(deliveries)
    // One failure is a timeout. A producer that fails a whole round may have a fatal error.
    return results.includes(true) ? results.every(Boolean) : this.#discardProducer()
  }

  async #transact(run: RunOperation, end: 'commit' | 'abort'): Promise<boolean> {
    const { relay, flow, name, topic, commitsOffsets } = this.#options
    if (!(await run({ operation: 'begin' }))) return this.#discardProducer()
    const unit: Unit = { records: [], outcome: 'aborted' }
    this.units.push(unit)
    const fault = Promise.withResolvers<false>()
    if (flow === 'abort') relay.onFault = () => fault.resolve(false)
    const deliveries = await this.#send(run, record => {
      unit.records.push(record)
      return () => {}
    })
    const delivered = Promise.all(deliveries).then(results => results.every(Boolean))
    let isIntact = await Promise.race([fault.promise, delivered])
    if (isIntact && commitsOffsets) {
      unit.offset = this.units.length
      const added = run({ operation: 'offset', group: name, topic, offset: unit.offset })
      isIntact = await Promise.race([fault.promise, added])
    }
    if (isIntact && end === 'commit') {
      unit.outcome = (await run({ operation: 'commit' })) ? 'confirmed' : 'unknown'
      if (unit.outcome === 'confirmed') return true
    }
    if (!(await run({ operation: 'abort' }))) return this.#discardProducer()
    return false
  }

  /** Sends a round's batches without waiting. `note` enters a record in the ledger, and returns its callback. */
  async #send(run: RunOperation, note: (record: SentRecord) => () => unknown): Promise<Promise<boolean>[]> {
    const { topic, name: key, prng } = this.#options
    const deliveries: Promise<boolean>[] = []
    for (const partition of BATCHES) {
      for (let left = prng.pick(this.#batchSizes); left > 0; left--) {
        const record = { partition, value: `r${++this.#recordCount}` }
        const onDelivered = note(record)
        // A producer that is closed may never report a record.
        const delivery = run({ operation: 'send', topic, key, ...record }).catch(() => false)
        deliveries.push(delivery)
        void delivery.then(isDelivered => isDelivered && onDelivered())
      }
      await sleep(BATCH_PAUSE_MS)
    }
    return deliveries
  }

  async #discardProducer(): Promise<false> {
    await this.close()
    return false
  }
}
