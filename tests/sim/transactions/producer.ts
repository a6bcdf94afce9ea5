// A simulated transactional producer that writes to several partitions, retries, aborts, and gets fenced.
import {
  type ApiSchema,
  addOffsetsToTxnApi,
  addPartitionsToTxnApi,
  type ErrorName,
  endTxnApi,
  errorByCode,
  type Input,
  initProducerIdApi,
  produceApi,
  txnOffsetCommitApi
} from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import type { Random } from '../kit/random.ts'
import type { KnownTransaction, Ledger } from './ledger.ts'
import { PARTITIONS, TOPIC } from './transaction-broker.ts'

const TIMEOUT_MS = 10_000
const ATTEMPTS_MAX = 12
const RETRIABLE: ReadonlySet<ErrorName | null> = new Set<ErrorName | null>([
  null,
  'CONCURRENT_TRANSACTIONS',
  'COORDINATOR_LOAD_IN_PROGRESS',
  'COORDINATOR_NOT_AVAILABLE',
  'LEADER_NOT_AVAILABLE',
  'NOT_COORDINATOR',
  'NOT_ENOUGH_REPLICAS',
  'NOT_ENOUGH_REPLICAS_AFTER_APPEND',
  'NOT_LEADER_OR_FOLLOWER',
  'REQUEST_TIMED_OUT',
  'UNKNOWN_TOPIC_OR_PARTITION'
])

export interface ProducerEnvironment {
  readonly ledger: Ledger
  readonly random: Random
  /** Sends a request. Resolves with null if there is no response. */
  readonly ask: <Req, Res>(api: ApiSchema<Req, Res>, version: number, body: Input<Req>) => Promise<Res | null>
  readonly pause: (ms: number) => Promise<void>
  readonly nowMs: () => number
  /** True once the producer must begin no more transactions. */
  readonly isOver: () => boolean
  readonly count: (what: string) => void
}

export interface ProducerKind {
  readonly id: string
  /** Whether the producer uses transaction version 2 (KIP-890). */
  readonly isNew: boolean
  /** Whether the cluster's transaction version changes during the run. */
  readonly changes: boolean
}

interface Identity {
  readonly producerId: number
  readonly producerEpoch: number
}

/** One producer process. A newer process with the same transactional id makes it a zombie. */
export class SimProducer {
  readonly #env: ProducerEnvironment
  readonly #id: string
  #isV2: boolean
  readonly #changesVersion: boolean
  #identity: Identity = { producerId: -1, producerEpoch: -1 }
  #sequences: number[] = []
  #initialEpoch = -1

  constructor(env: ProducerEnvironment, of: ProducerKind) {
    this.#env = env
    this.#id = of.id
    this.#isV2 = of.isNew
    this.#changesVersion = of.changes
  }

  /** Runs transactions until the producer is fenced or the fault phase ends. */
  async run(): Promise<void> {
    const { random, isOver, pause, count } = this.#env
    if (!(await this.#initProducerId())) return
    while (!isOver()) {
      await pause(random.between(0, 300))
      if (this.#changesVersion && random.chance(0.3) && !(await this.#changeProtocol())) return count('fenced')
      if (!(await this.#transact())) return count('fenced')
    }
  }

  async #initProducerId(): Promise<boolean> {
    const { ledger, nowMs } = this.#env
    const body = { transactionalId: this.#id, transactionTimeoutMs: TIMEOUT_MS }
    const response = await this.#sendWithRetry(initProducerIdApi, 4, body, ({ errorCode }) => errorCode)
    if (response === null) return false
    this.#identity = { producerId: response.producerId, producerEpoch: response.producerEpoch }
    this.#sequences = []
    this.#initialEpoch = response.producerEpoch
    ledger.initialized(this.#id, this.#initialEpoch, nowMs())
    return true
  }

  /** Simulates a change of `transaction.version`. On an upgrade, clients first get a new epoch. */
  #changeProtocol(): Promise<boolean> {
    this.#env.count('protocol changed')
    this.#isV2 = !this.#isV2
    return this.#isV2 ? this.#initProducerId() : Promise.resolve(true)
  }

  /** Runs one transaction. Returns false if the producer must stop, for example because it was fenced. */
  async #transact(): Promise<boolean> {
    const { ledger, random } = this.#env
    const transaction = ledger.begin(this.#id, this.#initialEpoch)
    const partitions = Array.from({ length: PARTITIONS }, (_, i) => i).filter(() => random.chance(0.6))
    let isGood = partitions.length > 0
    for (const partition of partitions) {
      for (let i = random.between(1, 2); i > 0 && isGood; i--) isGood = await this.#write(transaction, partition)
    }
    if (isGood && random.chance(0.5)) isGood = await this.#commitOffset(transaction)
    if (random.chance(0.05)) await this.#env.pause(TIMEOUT_MS)
    // Simulates a crash without a successor, which leaves the transaction open.
    if (this.#env.isOver() && random.chance(0.5)) return false
    return this.#endTxn(transaction, isGood && random.chance(0.8))
  }

  async #write(transaction: KnownTransaction, partition: number): Promise<boolean> {
    const { written, number } = transaction
    if (!this.#isV2) {
      const add = {
        v3AndBelowTransactionalId: this.#id,
        v3AndBelowProducerId: this.#identity.producerId,
        v3AndBelowProducerEpoch: this.#identity.producerEpoch,
        v3AndBelowTopics: [{ name: TOPIC, partitions: [partition] }]
      }
      const added = await this.#sendWithRetry(addPartitionsToTxnApi, 3, add, response => {
        return response.resultsByTopicV3AndBelow[0]?.resultsByPartition[0]?.partitionErrorCode ?? 0
      })
      if (added === null) return false
    }
    const value = `${this.#id}/${number}/${written.length}`
    const baseSequence = this.#sequences[partition] ?? 0
    const builder = new RecordBatchBuilder().append({ key: null, value: Buffer.from(value), headers: [], timestamp: 1 })
    const records = builder.build({ ...this.#identity, baseSequence, isTransactional: true })
    const body = {
      transactionalId: this.#id,
      acks: -1,
      timeoutMs: 3_000,
      topicData: [{ name: TOPIC, partitionData: [{ index: partition, records }] }]
    }
    const result = await this.#sendWithRetry(produceApi, this.#isV2 ? 12 : 11, body, ({ responses }) => {
      return responses[0]?.partitionResponses[0]?.errorCode ?? 0
    })
    if (result === null) return false
    this.#sequences[partition] = baseSequence + 1
    written.push({ partition, value })
    return true
  }

  async #commitOffset(transaction: KnownTransaction): Promise<boolean> {
    const of = { transactionalId: this.#id, ...this.#identity, groupId: this.#id }
    if (!this.#isV2 && (await this.#sendWithRetry(addOffsetsToTxnApi, 3, of, each => each.errorCode)) === null)
      return false
    const partitions = [{ partitionIndex: 0, committedOffset: transaction.number, committedMetadata: '' }]
    const body = { ...of, topics: [{ name: TOPIC, partitions }] }
    const response = await this.#sendWithRetry(txnOffsetCommitApi, this.#isV2 ? 5 : 3, body, ({ topics }) => {
      return topics[0]?.partitions[0]?.errorCode ?? 0
    })
    if (response !== null) transaction.offset = transaction.number
    return response !== null
  }

  async #endTxn(transaction: KnownTransaction, committed: boolean): Promise<boolean> {
    const { nowMs, count } = this.#env
    if (committed) {
      transaction.commitSentMs = nowMs()
      transaction.outcome = 'unknown'
    }
    const body = { transactionalId: this.#id, ...this.#identity, committed }
    const response = await this.#sendWithRetry(endTxnApi, this.#isV2 ? 5 : 3, body, each => each.errorCode)
    if (response !== null) {
      transaction.outcome = committed ? 'committed' : 'aborted'
      count(transaction.outcome)
      if (this.#isV2) {
        this.#identity = { producerId: response.producerId, producerEpoch: response.producerEpoch }
        this.#sequences = []
        return true
      }
      // After an abort, the producer does not know which sequence numbers the broker has received.
      return committed || this.#restart()
    }
    return this.#restart()
  }

  /** After a fatal error, the producer at random either initializes again or exits. */
  #restart(): Promise<boolean> {
    return this.#env.random.chance(0.5) ? this.#initProducerId() : Promise.resolve(false)
  }

  /** Retries retriable errors. Resolves with null after any other error, or after the last attempt. */
  async #sendWithRetry<Req, Res>(
    api: ApiSchema<Req, Res>,
    version: number,
    body: Input<Req>,
    errorOf: (answer: Res) => number
  ): Promise<Res | null> {
    const { ask, pause, random, count } = this.#env
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const response = await ask(api, version, body)
      const error = response === null ? null : (errorByCode(errorOf(response))?.name ?? null)
      count(`${api.name} ${error ?? 'lost'}`)
      if (error === 'NONE') return response
      if (!RETRIABLE.has(error)) return null
      await pause(random.between(20, 500))
    }
    return null
  }
}
