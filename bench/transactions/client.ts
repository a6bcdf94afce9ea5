// Sends the requests of many transactional producers over a few connections.

import { setTimeout as sleep } from 'node:timers/promises'
import {
  type ApiSchema,
  decodeResponse,
  Errors,
  encodeRequestFrame,
  endTxnApi,
  errorByCode,
  type Input,
  initProducerIdApi,
  produceApi
} from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { type Address, Caller } from '../wire-socket.ts'

const PASSING: ReadonlySet<number> = new Set([
  Errors.COORDINATOR_LOAD_IN_PROGRESS.code,
  Errors.COORDINATOR_NOT_AVAILABLE.code,
  Errors.NOT_COORDINATOR.code,
  Errors.CONCURRENT_TRANSACTIONS.code,
  // Produce returns this error while the transaction coordinator is loading.
  Errors.NOT_ENOUGH_REPLICAS.code
])
const RETRY_MS = 2
const RETRY_TIMEOUT_MS = 120_000

export interface Producer {
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
}

export interface TopicPartition {
  readonly topic: string
  readonly partition: number
}

/** A connection with one request in flight, which retries after retriable errors. */
export class TransactionClient {
  readonly #caller: Caller

  private constructor(caller: Caller) {
    this.#caller = caller
  }

  static async connect(address: Address): Promise<TransactionClient> {
    return new TransactionClient(await Caller.connect(address))
  }

  close(): Promise<void> {
    return this.#caller.close()
  }

  async init(transactionalId: string): Promise<Producer> {
    const request = { transactionalId, transactionTimeoutMs: 900_000 }
    const { producerId, producerEpoch } = await this.#request(
      initProducerIdApi,
      4,
      request,
      response => response.errorCode
    )
    return { transactionalId, producerId, producerEpoch }
  }

  /** Begins a transaction by producing one record. */
  async begin(
    { transactionalId, ...producer }: Producer,
    { topic: name, partition: index }: TopicPartition
  ): Promise<void> {
    const builder = new RecordBatchBuilder()
    builder.append({ key: null, value: Buffer.alloc(100), headers: [], timestamp: Date.now() })
    const records = builder.build({ ...producer, baseSequence: 0, isTransactional: true })
    const topicData = [{ name, partitionData: [{ index, records }] }]
    const request = { transactionalId, acks: -1, timeoutMs: 30_000, topicData }
    await this.#request(produceApi, 12, request, ({ responses }) => responses[0]?.partitionResponses[0]?.errorCode)
  }

  /** Resolves with the producer id and epoch for the next transaction. */
  async commit({ transactionalId, ...producer }: Producer): Promise<Producer> {
    const request = { transactionalId, ...producer, committed: true }
    const { producerId, producerEpoch } = await this.#request(endTxnApi, 5, request, response => response.errorCode)
    return { transactionalId, producerId, producerEpoch }
  }

  async #request<Req, Res>(
    api: ApiSchema<Req, Res>,
    version: number,
    body: Input<Req>,
    errorOf: (answer: Res) => number | undefined
  ): Promise<Res> {
    const untilMs = performance.now() + RETRY_TIMEOUT_MS
    for (;;) {
      const frame = encodeRequestFrame({ api, version, correlationId: 1, clientId: 'bench', body })
      const response = decodeResponse(api, version, await this.#caller.call(frame)).body
      const errorCode = errorOf(response) ?? Errors.UNKNOWN_SERVER_ERROR.code
      if (errorCode === Errors.NONE.code) return response
      if (!PASSING.has(errorCode) || performance.now() > untilMs) {
        throw new Error(`${api.name}: ${errorByCode(errorCode).name}`)
      }
      await sleep(RETRY_MS)
    }
  }
}

/** Calls `run` for every item, concurrently on `connections` connections. */
export async function forEach<T>(
  address: Address,
  items: readonly T[],
  {
    connections,
    run
  }: { readonly connections: number; readonly run: (client: TransactionClient, item: T) => Promise<void> }
): Promise<void> {
  const queue = items.values()
  const lane = async (): Promise<void> => {
    const client = await TransactionClient.connect(address)
    for (const item of queue) await run(client, item)
    await client.close()
  }
  await Promise.all(Array.from({ length: connections }, lane))
}
