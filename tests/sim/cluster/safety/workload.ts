// The clients of a seed: a producer for each partition, a transactional producer, a group, and consumers that probe.
import { fetchApi } from '@streambus/protocol'
import type { PartitionLedger } from '../../../safety/ledger.ts'
import { IdempotentProducer, type ProducerSession, TransactionalProducer } from '../../../safety/producers.ts'
import { errorName, labelOf, type Session } from '../../../safety/session.ts'
import { probeLeader } from '../../../safety/verify-replica.ts'
import { holds } from '../../kit/violation.ts'
import type { Context } from './context.ts'
import { Tasks } from './tasks.ts'

/** More partitions than a broker reads without yielding. */
const WIDE_FETCH_PARTITIONS = 100

export class Workload {
  readonly #context: Context
  readonly #session: ProducerSession
  readonly #reader: Session
  readonly #transactional: TransactionalProducer
  readonly #producers = new Map<PartitionLedger, { readonly producer: IdempotentProducer; backlog: number }>()
  readonly tasks = new Tasks()
  #isInTransaction = false
  #generation = 0

  constructor(context: Context) {
    const { cluster, checks, count } = context
    this.#context = context
    let lastError = ''
    this.#session = {
      ...cluster.session(),
      onAcknowledged(acknowledgement) {
        count('acknowledged')
        checks.acknowledged(acknowledgement)
      },
      onError(partition, error) {
        const line = `Produce to ${labelOf(partition)} fails with ${error}`
        if (line !== lastError) cluster.trace.add(line)
        lastError = line
      }
    }
    this.#reader = cluster.session()
    this.#transactional = new TransactionalProducer({ ...this.#session, ...cluster.session() }, 'transfers')
  }

  /** Writes to random partitions until `pause`. */
  async resume(): Promise<void> {
    const { cluster, model, plan, has } = this.#context
    const { random } = this.#session
    for (const generation = ++this.#generation; generation === this.#generation; ) {
      const { partitions } = model
      if (partitions.length > 0) {
        const ledger = random.pick(partitions)
        if (has('transactions') && random.chance(0.25)) this.transact(ledger)
        else this.write(ledger, 1)
      }
      await cluster.sleep(random.between(1, plan.pauseMsMax / 4))
    }
  }

  /** What has been sent is still retried; `tasks` has it. */
  pause(): void {
    this.#generation++
  }

  write(ledger: PartitionLedger, batches: number): void {
    const state = this.#producers.get(ledger) ?? { producer: new IdempotentProducer(this.#session, ledger), backlog: 0 }
    this.#producers.set(ledger, state)
    const isRunning = state.backlog > 0
    state.backlog = Math.max(state.backlog, batches + Number(isRunning))
    if (isRunning) return
    this.tasks.start(`a batch for ${labelOf(ledger)}`, async () => {
      for (; state.backlog > 0; state.backlog--) await state.producer.write(this.#session.random.between(1, 4))
    })
  }

  /** Runs a transaction that includes `ledger`, unless one is open. It stays open for a while. */
  transact(ledger: PartitionLedger): void {
    const { cluster, model, count } = this.#context
    const { random } = this.#session
    if (this.#isInTransaction) return
    this.#isInTransaction = true
    this.tasks.start('a transaction', async () => {
      await this.#transactional.write(ledger, random.between(1, 3))
      await cluster.sleep(random.pick([0, 100, 800]))
      const { partitions } = model
      if (partitions.length > 0) await this.#transactional.write(random.pick(partitions), random.between(1, 3))
      const how = random.pick(['commit', 'commit', 'commit', 'abort', 'abort', 'fence'] as const)
      await this.#transactional.end(how)
      count(`transactions (${how})`)
      this.#isInTransaction = false
    })
  }

  probe(ledger: PartitionLedger): void {
    this.tasks.start('a consumer', () => probeLeader(this.#reader, ledger))
  }

  /** Fetches the last acknowledged offset from a busy broker, among many partitions. It must not be out of range. */
  wideFetch(ledger: PartitionLedger, id: number): void {
    this.tasks.start('a wide fetch', async () => {
      const fetchOffset = ledger.endOffset
      const error = await this.#fetchAmongMany(ledger, id, fetchOffset).catch(() => null)
      const isExcused = ledger.isAbandoned || fetchOffset < ledger.deletableBefore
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
