// An idempotent and a transactional producer. Both write with acks=all and record everything in the ledgers.
import { coordinatorOf, initProducerId as requestProducerId } from '@streambus/client'
import {
  addOffsetsToTxnApi,
  addPartitionsToTxnApi,
  type ErrorName,
  endTxnApi,
  produceApi,
  txnOffsetCommitApi
} from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { holds } from '../sim/kit/violation.ts'
import type { Entry, PartitionLedger, Transaction } from './ledger.ts'
import { errorName, finalError, labelOf, type PartitionRef, retrying, type Session } from './session.ts'

const TIMEOUT_MS = 1_500

export interface ProducerId {
  readonly producerId: number
  readonly producerEpoch: number
}

/** Identifies the consumer whose offset a transaction commits (KIP-447). Without a member, the group is not checked. */
export interface GroupMetadata {
  readonly groupId: string
  readonly memberId?: string
  readonly generationIdOrMemberEpoch?: number
  readonly groupInstanceId?: string | null
  readonly hasTopicIds?: boolean
}

export interface Acknowledgement {
  readonly ledger: PartitionLedger
  readonly lastOffset: number
  /** When the batch was first sent. */
  readonly sentMs: number
}

export interface ProducerSession extends Session {
  readonly onAcknowledged?: (acknowledgement: Acknowledgement) => void
  readonly onError?: (of: PartitionRef, error: ErrorName) => void
}

interface Batch extends ProducerId {
  readonly ledger: PartitionLedger
  readonly count: number
  readonly baseSequence: number
  readonly transactionalId: string | null
  readonly transaction: Transaction | null
  readonly isVersion1?: boolean
}

/** Writes to one partition, one batch at a time. */
export class IdempotentProducer {
  readonly #session: ProducerSession
  readonly #ledger: PartitionLedger
  #id: ProducerId | null = null
  #sequence = 0

  constructor(session: ProducerSession, ledger: PartitionLedger) {
    this.#session = session
    this.#ledger = ledger
  }

  /** Resolves when the batch is acknowledged, or the partition abandoned. */
  async write(count: number): Promise<void> {
    const ledger = this.#ledger
    this.#id ??= await initProducerId(this.#session, null)
    const batch = { ...this.#id, ledger, count, baseSequence: this.#sequence, transactionalId: null, transaction: null }
    const error = await send(this.#session, batch)
    this.#sequence += count
    if (error === 'OUT_OF_ORDER_SEQUENCE_NUMBER' && ledger.isUnchecked) {
      this.#id = null
      this.#sequence = 0
      return
    }
    holds(error === 'NONE' || ledger.isAbandoned, 'REJECTED', () => `${labelOf(ledger)} rejects a batch with ${error}`)
  }
}

/** In transaction version 2 (KIP-890), Produce adds the partitions, and each transaction has its own epoch. */
export class TransactionalProducer {
  readonly #session: ProducerSession
  readonly #transactionalId: string
  readonly #sequences = new Map<PartitionLedger, number>()
  #id: ProducerId | null = null
  #transaction: Transaction = { outcome: 'open' }
  #hasFailed = false
  readonly #isVersion1: boolean

  constructor(session: ProducerSession, transactionalId: string, version: 1 | 2 = 2) {
    this.#isVersion1 = version === 1
    this.#session = session
    this.#transactionalId = transactionalId
  }

  /** Adds a batch to the open transaction. */
  async write(ledger: PartitionLedger, count: number): Promise<void> {
    if (this.#hasFailed) return
    const [transactionalId, transaction] = [this.#transactionalId, this.#transaction]
    this.#id ??= await initProducerId(this.#session, transactionalId)
    const baseSequence = this.#sequences.get(ledger) ?? 0
    this.#sequences.set(ledger, baseSequence + count)
    const isVersion1 = this.#isVersion1
    this.#hasFailed = isVersion1 && !(await this.#add(this.#id, ledger))
    if (this.#hasFailed) return
    const batch = { ...this.#id, ledger, count, baseSequence, transactionalId, transaction, isVersion1 }
    const error = await send(this.#session, batch)
    if (error !== 'NONE') this.#hasFailed = true
  }

  /** The transaction that the next `end` decides. */
  get transaction(): Transaction {
    return this.#transaction
  }

  /** Adds a group's offset to the open transaction, after a `write`. Resolves with whether it was accepted. */
  async commitOffset(group: GroupMetadata, of: PartitionRef, offset: number, metadata: string): Promise<boolean> {
    if (this.#hasFailed || this.#id === null) return false
    const { client } = this.#session
    const producer = { transactionalId: this.#transactionalId, ...this.#id, groupId: group.groupId }
    const partitions = [{ partitionIndex: of.index, committedOffset: offset, committedMetadata: metadata }]
    const request = { ...producer, ...group, topics: [{ name: of.topic.name, topicId: of.topic.id, partitions }] }
    const version = this.#isVersion1 ? 3 : group.hasTopicIds === true ? 6 : 5
    let error = this.#isVersion1 ? await this.#addOffsets(producer) : 'NONE'
    // In version 1, a request without a response could arrive in the next transaction, so the epoch must change.
    let isInFlight = false
    if (error === 'NONE') {
      error = await retrying(this.#session, async () => {
        if (isInFlight) return 'REQUEST_TIMED_OUT'
        const connection = await coordinatorOf(client, group.groupId)
        isInFlight = this.#isVersion1
        const { topics } = await connection.send(txnOffsetCommitApi, request, { version })
        isInFlight = false
        return finalError(topics[0]?.partitions[0]?.errorCode, 'UNKNOWN_TOPIC_OR_PARTITION', 'UNKNOWN_TOPIC_ID')
      })
    }
    this.#hasFailed = error !== 'NONE'
    return !this.#hasFailed
  }

  #addOffsets(request: ProducerId & { transactionalId: string; groupId: string }): Promise<ErrorName> {
    return retrying(this.#session, async () => {
      const connection = await coordinatorOf(this.#session.client, this.#transactionalId, 'transaction')
      const { errorCode } = await connection.send(addOffsetsToTxnApi, request, { version: 3 })
      if (errorName(errorCode) === 'CONCURRENT_TRANSACTIONS') throw new Error('markers are pending')
      return finalError(errorCode)
    })
  }

  /** Sends one batch to a former leader, as a producer with stale metadata does. The transaction must then abort. */
  async writeToBroker(ledger: PartitionLedger, nodeId: number): Promise<void> {
    const { clock, random } = this.#session
    const [transactionalId, isVersion1] = [this.#transactionalId, this.#isVersion1]
    this.#id ??= await initProducerId(this.#session, transactionalId)
    const baseSequence = this.#sequences.get(ledger) ?? 0
    this.#sequences.set(ledger, baseSequence + 1)
    this.#hasFailed = true
    if (isVersion1 && !(await this.#add(this.#id, ledger))) return
    const builder = builderOf([ledger.newEntry(random, this.#transaction)], clock.wallMs())
    const records = builder.build({ ...this.#id, baseSequence, isTransactional: true })
    await produce(this.#session, ledger, { records, transactionalId, isVersion1 }, nodeId).catch(() => null)
  }

  /** `fence` aborts with InitProducerId, as a restarted producer does. A failed transaction always ends that way. */
  async end(how: 'commit' | 'abort' | 'fence'): Promise<void> {
    const [id, transaction] = [this.#id, this.#transaction]
    if (id === null || this.#sequences.size === 0) return
    const isFenced = how === 'fence' || this.#hasFailed
    const committed = how === 'commit' && !isFenced
    transaction.outcome = committed ? 'committing' : 'aborted'
    const next = isFenced ? null : await this.#endTxn(id, committed)
    if (next !== null && committed) transaction.outcome = 'committed'
    this.#id = next ?? (await initProducerId(this.#session, this.#transactionalId))
    this.#transaction = { outcome: 'open' }
    if (!this.#isVersion1 || next === null) this.#sequences.clear()
    this.#hasFailed = false
  }

  /** Resolves with false if the producer is fenced, or the partition abandoned. */
  #add({ producerId, producerEpoch }: ProducerId, ledger: PartitionLedger): Promise<boolean> {
    const { topic, index } = ledger
    const request = {
      v3AndBelowTransactionalId: this.#transactionalId,
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
      v3AndBelowTopics: [{ name: topic.name, partitions: [index] }]
    }
    return retrying(this.#session, async () => {
      const connection = await coordinatorOf(this.#session.client, this.#transactionalId, 'transaction')
      const response = await connection.send(addPartitionsToTxnApi, request, { version: 3 })
      const error = errorName(response.resultsByTopicV3AndBelow[0]?.resultsByPartition[0]?.partitionErrorCode)
      const isFinal = ledger.isAbandoned || error === 'PRODUCER_FENCED' || error === 'INVALID_PRODUCER_EPOCH'
      if (error !== 'NONE' && !isFinal) throw new Error(`the partition was not added: ${error}`)
      return error === 'NONE'
    })
  }

  /** Returns the producer id and epoch to use next, or null if the coordinator rejects the request. */
  #endTxn(id: ProducerId, committed: boolean): Promise<ProducerId | null> {
    const transactionalId = this.#transactionalId
    return retrying(this.#session, async () => {
      const connection = await coordinatorOf(this.#session.client, transactionalId, 'transaction')
      const version = this.#isVersion1 ? 3 : 5
      const response = await connection.send(endTxnApi, { transactionalId, ...id, committed }, { version })
      const { errorCode } = response
      const { producerId, producerEpoch } = this.#isVersion1 ? id : response
      if (errorName(errorCode) === 'CONCURRENT_TRANSACTIONS') throw new Error('markers are pending')
      return finalError(errorCode) === 'NONE' ? { producerId, producerEpoch } : null
    })
  }
}

export function initProducerId(session: Session, transactionalId: string | null): Promise<ProducerId> {
  return retrying(session, () => requestProducerId(session.client, transactionalId, session.transactionTimeoutMs))
}

async function send(session: ProducerSession, batch: Batch): Promise<ErrorName> {
  const { clock, random, onAcknowledged } = session
  const { ledger, count, transaction, transactionalId, isVersion1 = false, ...producer } = batch
  const entries = Array.from({ length: count }, () => ledger.newEntry(random, transaction))
  const records = builderOf(entries, clock.wallMs()).build({ ...producer, isTransactional: transaction !== null })
  const sentMs = clock.monotonicMs()
  const { error, baseOffset } = await retrying(session, async () =>
    ledger.isAbandoned ? ABANDONED : produce(session, ledger, { records, transactionalId, isVersion1 })
  )
  if (error !== 'NONE' || ledger.isAbandoned) return error
  ledger.acknowledged(entries, baseOffset)
  onAcknowledged?.({ ledger, lastOffset: baseOffset + count - 1, sentMs })
  return error
}

export function builderOf(entries: readonly Entry[], timestamp: number): RecordBatchBuilder {
  const builder = new RecordBatchBuilder()
  for (const { id, key, value } of entries) {
    const headers = [{ key: 'id', value: Buffer.from(id) }]
    builder.append({ key: Buffer.from(key), value: value === null ? null : Buffer.from(value), headers, timestamp })
  }
  return builder
}

const ABANDONED = { error: 'UNKNOWN_TOPIC_ID', baseOffset: -1 } as const

/** One attempt, by topic id unless `isVersion1`. Throws a retriable error. */
export async function produce(
  { client, onError }: ProducerSession,
  to: PartitionRef,
  {
    records,
    transactionalId,
    isVersion1
  }: Pick<Batch, 'transactionalId' | 'isVersion1'> & { readonly records: Buffer },
  nodeId?: number
): Promise<{ readonly error: ErrorName; readonly baseOffset: number }> {
  const { topic, index } = to
  const connection =
    nodeId === undefined ? (await client.leader(topic.name, index)).connection : await client.node(nodeId)
  const topicData = [{ name: topic.name, topicId: topic.id, partitionData: [{ index, records }] }]
  const request = { transactionalId, acks: -1, timeoutMs: TIMEOUT_MS, topicData }
  const { responses } = await connection.send(produceApi, request, { version: isVersion1 === true ? 11 : 13 })
  const { errorCode, baseOffset = -1 } = responses[0]?.partitionResponses[0] ?? {}
  if (errorCode !== 0) onError?.(to, errorName(errorCode))
  if (errorName(errorCode) === 'CONCURRENT_TRANSACTIONS') throw new Error('markers are pending')
  return { error: finalError(errorCode), baseOffset }
}
