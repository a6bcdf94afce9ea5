// Runs the produce workload over the Kafka protocol.
import type { Clock } from '@streambus/base'
import { Errors, errorByCode, initProducerIdApi, produceApi } from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import type { ClusterClient } from '@streambus/wire-client'
import { Violation } from '../kit/violation.ts'
import { ProducerWorkload, type WorkloadOptions } from '../kit/workload.ts'

export const TOPIC = 't'
const VERSION = 9
const TIMEOUT_MS = 1_500

export interface ProducerOptions extends WorkloadOptions {
  readonly clock: Clock
  readonly client: ClusterClient
  readonly onRefused: (error: string) => void
}

export class Producer extends ProducerWorkload {
  readonly #options: ProducerOptions
  #identity = { producerId: -1, producerEpoch: -1 }

  constructor(options: ProducerOptions) {
    super(options)
    this.#options = options
  }

  protected override async initialize(): Promise<void> {
    const connection = await this.#options.client.any()
    const { errorCode, producerId, producerEpoch } = await connection.send(initProducerIdApi, {
      transactionalId: null,
      transactionTimeoutMs: 60_000
    })
    this.#check(errorCode)
    this.#identity = { producerId, producerEpoch }
  }

  protected prepare(values: readonly string[], baseSequence: number): () => Promise<number> {
    const builder = new RecordBatchBuilder()
    const timestamp = this.#options.clock.wallMs()
    for (const value of values) builder.append({ key: null, value: Buffer.from(value), headers: [], timestamp })
    const records = builder.build({ ...this.#identity, baseSequence })
    return () => this.#send(records)
  }

  protected forgetLeader(): void {
    this.#options.client.forget()
  }

  async #send(records: Buffer): Promise<number> {
    const { client, partition: index } = this.#options
    const { connection } = await client.leader(TOPIC, index)
    const topicData = [{ name: TOPIC, partitionData: [{ index, records }] }]
    const request = { transactionalId: null, acks: -1, timeoutMs: TIMEOUT_MS, topicData }
    const { responses } = await connection.send(produceApi, request, { version: VERSION })
    const answer = responses[0]?.partitionResponses[0]
    if (answer === undefined) throw new Violation('R38', 'an answer to Produce says nothing of the partition')
    this.#check(answer.errorCode)
    return answer.baseOffset
  }

  #check(errorCode: number): void {
    if (errorCode === Errors.NONE.code) return
    const { name, retriable } = errorByCode(errorCode)
    this.#options.onRefused(name)
    if (!retriable) throw new Violation('R10', `producer ${this.#options.id} is refused for good: ${name}`)
    throw new Error(name)
  }
}
