// A simulated producer that writes transactions to several partitions, tries again, gives up, and is replaced.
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

export interface Surroundings {
  readonly ledger: Ledger
  readonly random: Random
  /** Null: no answer came. */
  readonly ask: <Req, Res>(api: ApiSchema<Req, Res>, version: number, body: Input<Req>) => Promise<Res | null>
  readonly pause: (ms: number) => Promise<void>
  readonly nowMs: () => number
  /** No further transactions. */
  readonly isOver: () => boolean
  readonly count: (what: string) => void
}

export interface ProducerKind {
  readonly id: string
  /** It speaks the newer protocol (KIP-890). */
  readonly isNew: boolean
  /** The cluster switches from one protocol to the other now and then. */
  readonly changes: boolean
}

interface Identity {
  readonly producerId: number
  readonly producerEpoch: number
}

/** One process. Another one with the same id makes it a zombie, which it notices or not. */
export class SimProducer {
  readonly #around: Surroundings
  readonly #id: string
  #isNew: boolean
  readonly #changes: boolean
  #identity: Identity = { producerId: -1, producerEpoch: -1 }
  #sequences: number[] = []
  /** The epoch that it began with. */
  #term = -1

  constructor(around: Surroundings, of: ProducerKind) {
    this.#around = around
    this.#id = of.id
    this.#isNew = of.isNew
    this.#changes = of.changes
  }

  /** Until it is fenced, or all is over. */
  async run(): Promise<void> {
    const { random, isOver, pause, count } = this.#around
    if (!(await this.#begin())) return
    while (!isOver()) {
      await pause(random.between(0, 300))
      if (this.#changes && random.chance(0.3) && !(await this.#changeProtocol())) return count('fenced')
      if (!(await this.#transact())) return count('fenced')
    }
  }

  async #begin(): Promise<boolean> {
    const { ledger, nowMs } = this.#around
    const body = { transactionalId: this.#id, transactionTimeoutMs: TIMEOUT_MS }
    const answer = await this.#insist(initProducerIdApi, 4, body, ({ errorCode }) => errorCode)
    if (answer === null) return false
    this.#identity = { producerId: answer.producerId, producerEpoch: answer.producerEpoch }
    this.#sequences = []
    this.#term = answer.producerEpoch
    ledger.initialized(this.#id, this.#term, nowMs())
    return true
  }

  /** The cluster has another transaction.version. Going up, clients get a new epoch first. */
  #changeProtocol(): Promise<boolean> {
    this.#around.count('protocol changed')
    this.#isNew = !this.#isNew
    return this.#isNew ? this.#begin() : Promise.resolve(true)
  }

  /** False: somebody else has the id. */
  async #transact(): Promise<boolean> {
    const { ledger, random } = this.#around
    const transaction = ledger.begin(this.#id, this.#term)
    const partitions = Array.from({ length: PARTITIONS }, (_, i) => i).filter(() => random.chance(0.6))
    let isGood = partitions.length > 0
    for (const partition of partitions) {
      for (let i = random.between(1, 2); i > 0 && isGood; i--) isGood = await this.#write(transaction, partition)
    }
    if (isGood && random.chance(0.5)) isGood = await this.#commitOffset(transaction)
    if (random.chance(0.05)) await this.#around.pause(TIMEOUT_MS)
    // Its machine is gone, and nobody comes after it.
    if (this.#around.isOver() && random.chance(0.5)) return false
    return this.#end(transaction, isGood && random.chance(0.8))
  }

  async #write(transaction: KnownTransaction, partition: number): Promise<boolean> {
    const { written, number } = transaction
    if (!this.#isNew) {
      const add = {
        v3AndBelowTransactionalId: this.#id,
        v3AndBelowProducerId: this.#identity.producerId,
        v3AndBelowProducerEpoch: this.#identity.producerEpoch,
        v3AndBelowTopics: [{ name: TOPIC, partitions: [partition] }]
      }
      const added = await this.#insist(addPartitionsToTxnApi, 3, add, answer => {
        return answer.resultsByTopicV3AndBelow[0]?.resultsByPartition[0]?.partitionErrorCode ?? 0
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
    const answer = await this.#insist(produceApi, this.#isNew ? 12 : 11, body, ({ responses }) => {
      return responses[0]?.partitionResponses[0]?.errorCode ?? 0
    })
    if (answer === null) return false
    this.#sequences[partition] = baseSequence + 1
    written.push({ partition, value })
    return true
  }

  async #commitOffset(transaction: KnownTransaction): Promise<boolean> {
    const of = { transactionalId: this.#id, ...this.#identity, groupId: this.#id }
    if (!this.#isNew && (await this.#insist(addOffsetsToTxnApi, 3, of, each => each.errorCode)) === null) return false
    const partitions = [{ partitionIndex: 0, committedOffset: transaction.number, committedMetadata: '' }]
    const body = { ...of, topics: [{ name: TOPIC, partitions }] }
    const answer = await this.#insist(txnOffsetCommitApi, this.#isNew ? 5 : 3, body, ({ topics }) => {
      return topics[0]?.partitions[0]?.errorCode ?? 0
    })
    if (answer !== null) transaction.offset = transaction.number
    return answer !== null
  }

  async #end(transaction: KnownTransaction, committed: boolean): Promise<boolean> {
    const { nowMs, count } = this.#around
    if (committed) {
      transaction.commitSentMs = nowMs()
      transaction.outcome = 'unknown'
    }
    const body = { transactionalId: this.#id, ...this.#identity, committed }
    const answer = await this.#insist(endTxnApi, this.#isNew ? 5 : 3, body, each => each.errorCode)
    if (answer !== null) {
      transaction.outcome = committed ? 'committed' : 'aborted'
      count(transaction.outcome)
      if (this.#isNew) {
        this.#identity = { producerId: answer.producerId, producerEpoch: answer.producerEpoch }
        this.#sequences = []
        return true
      }
      // After an abort nobody knows which sequences have arrived.
      return committed || this.#restart()
    }
    return this.#restart()
  }

  /** As a producer that has failed for good does: its process starts anew, unless another one has the id. */
  #restart(): Promise<boolean> {
    return this.#around.random.chance(0.5) ? this.#begin() : Promise.resolve(false)
  }

  /** Tries again while that may help. Null: it did not. */
  async #insist<Req, Res>(
    api: ApiSchema<Req, Res>,
    version: number,
    body: Input<Req>,
    errorOf: (answer: Res) => number
  ): Promise<Res | null> {
    const { ask, pause, random, count } = this.#around
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const answer = await ask(api, version, body)
      const error = answer === null ? null : (errorByCode(errorOf(answer))?.name ?? null)
      count(`${api.name} ${error ?? 'lost'}`)
      if (error === 'NONE') return answer
      if (!RETRIABLE.has(error)) return null
      await pause(random.between(20, 500))
    }
    return null
  }
}
