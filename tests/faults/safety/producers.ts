// An idempotent and a transactional producer. Both write with acks=all and record everything in the ledgers.
import { coordinatorOf, initProducerId as requestProducerId } from '@streambus/client'
import {
  addOffsetsToTxnApi,
  addPartitionsToTxnApi,
  type ErrorName,
  Errors,
  endTxnApi,
  produceApi,
  txnOffsetCommitApi
} from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { type Connection, sleep } from '@streambus/wire-client'
import { holds } from '../../sim/kit/violation.ts'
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
  /** The timestamp of all records, as an application sets it for event time. Default: the current time. */
  readonly timestamp?: number | undefined
  readonly onAcknowledged?: (acknowledgement: Acknowledgement) => void
  readonly onError?: (of: PartitionRef, error: ErrorName) => void
  readonly onProducerId?: (id: ProducerId) => void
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
  /** The partitions whose next batch may reuse sequence numbers. */
  readonly #rewound = new Set<PartitionLedger>()
  #id: ProducerId | null = null
  #transaction: Transaction = { outcome: 'open' }
  #hasFailed = false
  readonly #isVersion1: boolean

  constructor(session: ProducerSession, transactionalId: string, version: 1 | 2 = 2) {
    this.#isVersion1 = version === 1
    this.#session = session
    this.#transactionalId = transactionalId
  }

  /** Adds a batch to the open transaction. With stale metadata, the first attempt goes to `staleLeaderId`. */
  async write(ledger: PartitionLedger, count: number, staleLeaderId?: number): Promise<void> {
    if (this.#hasFailed) return
    const [transactionalId, transaction] = [this.#transactionalId, this.#transaction]
    this.#id ??= await initProducerId(this.#session, transactionalId)
    const baseSequence = this.#sequences.get(ledger) ?? 0
    this.#sequences.set(ledger, baseSequence + count)
    const isVersion1 = this.#isVersion1
    this.#hasFailed = isVersion1 && !(await this.#add(this.#id, ledger))
    if (this.#hasFailed) return
    const batch = { ...this.#id, ledger, count, baseSequence, transactionalId, transaction, isVersion1 }
    const error = await send(this.#session, batch, staleLeaderId)
    if (error !== 'NONE') this.#hasFailed = true
    const isFatal = this.#rewound.delete(ledger) && error === 'OUT_OF_ORDER_SEQUENCE_NUMBER' && !ledger.mayLackBatches
    holds(
      !isFatal,
      'REJECTED',
      () => `${labelOf(ledger)} returns ${error} after an abort, which is fatal to librdkafka`
    )
  }

  /**
   * Pipelines batches of these sizes without retries, and closes the connection after `lossMs`. If that is null, all
   * responses are sent and then lost. The transaction must abort. In version 1, the next batch then has the sequence
   * number of the first unacknowledged one, as in librdkafka and KafkaJS.
   */
  async writeAndDisconnect(ledger: PartitionLedger, counts: readonly number[], lossMs: number | null): Promise<void> {
    const { client, clock, random, timestamp } = this.#session
    const [transactionalId, isVersion1] = [this.#transactionalId, this.#isVersion1]
    const id = (this.#id ??= await initProducerId(this.#session, transactionalId))
    let nextSequence = this.#sequences.get(ledger) ?? 0
    this.#sequences.set(ledger, nextSequence)
    this.#hasFailed ||= isVersion1 && !(await this.#add(id, ledger))
    const leader = await client.leader(ledger.topic.name, ledger.index).catch(() => null)
    if (this.#hasFailed || leader === null) return
    const attempts = counts.map(async count => {
      const baseSequence = nextSequence
      nextSequence += count
      const entries = Array.from({ length: count }, () => ledger.newEntry(random, this.#transaction))
      const records = builderOf(entries, timestamp ?? clock.wallMs()).build({
        ...id,
        baseSequence,
        isTransactional: true
      })
      const attempt = produceOn(leader.connection, this.#session, ledger, { records, transactionalId, isVersion1 })
      const { error } = await attempt.catch(() => ({ error: 'NETWORK_EXCEPTION' as const }))
      if (lossMs === null) this.#hasFailed ||= error === 'NETWORK_EXCEPTION'
      else if (error === 'NONE') this.#sequences.set(ledger, baseSequence + count)
      else if (!Errors[error].retriable) this.#hasFailed = true
    })
    await (lossMs === null ? Promise.all(attempts) : sleep(clock, lossMs))
    leader.connection.destroy()
    await Promise.all(attempts)
    this.#rewound.add(ledger)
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
    const next = isFenced ? null : await this.#endTxn(id, transaction)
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
  #endTxn(id: ProducerId, transaction: Transaction): Promise<ProducerId | null> {
    const committed = transaction.outcome === 'committing'
    const transactionalId = this.#transactionalId
    return retrying(this.#session, async () => {
      const connection = await coordinatorOf(this.#session.client, transactionalId, 'transaction')
      const version = this.#isVersion1 ? 3 : 5
      const response = await connection.send(endTxnApi, { transactionalId, ...id, committed }, { version })
      const { errorCode } = response
      const { producerId, producerEpoch } = this.#isVersion1 ? id : response
      if (errorName(errorCode) === 'CONCURRENT_TRANSACTIONS') throw new Error('markers are pending')
      // The application repeats the work after this error, so the transaction must never commit.
      if (errorName(errorCode) === 'INVALID_TXN_STATE' && transaction.outcome === 'committing')
        transaction.outcome = 'aborted'
      return finalError(errorCode) === 'NONE' ? { producerId, producerEpoch } : null
    })
  }
}

export async function initProducerId(session: ProducerSession, transactionalId: string | null): Promise<ProducerId> {
  const { client, transactionTimeoutMs, onProducerId } = session
  const id = await retrying(session, () => requestProducerId(client, transactionalId, transactionTimeoutMs))
  onProducerId?.(id)
  return id
}

async function send(session: ProducerSession, batch: Batch, firstNodeId?: number): Promise<ErrorName> {
  const { clock, random, onAcknowledged } = session
  const { ledger, count, transaction, transactionalId, isVersion1 = false, ...producer } = batch
  const entries = Array.from({ length: count }, () => ledger.newEntry(random, transaction))
  const records = builderOf(entries, session.timestamp ?? clock.wallMs()).build({
    ...producer,
    isTransactional: transaction !== null
  })
  const sentMs = clock.monotonicMs()
  const nodeIds = [firstNodeId]
  const { error, baseOffset } = await retrying(session, async () =>
    ledger.isAbandoned ? ABANDONED : produce(session, ledger, { records, transactionalId, isVersion1 }, nodeIds.pop())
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

interface ProduceAttempt extends Pick<Batch, 'transactionalId' | 'isVersion1'> {
  readonly records: Buffer
}

interface ProduceResult {
  readonly error: ErrorName
  readonly baseOffset: number
}

/** One attempt, by default at the leader. Throws a retriable error. */
export async function produce(
  session: ProducerSession,
  to: PartitionRef,
  attempt: ProduceAttempt,
  nodeId?: number
): Promise<ProduceResult> {
  const { client } = session
  const connection =
    nodeId === undefined ? (await client.leader(to.topic.name, to.index)).connection : await client.node(nodeId)
  const { error, baseOffset } = await produceOn(connection, session, to, attempt)
  return { error: finalError(Errors[error].code), baseOffset }
}

/** Sends the request at once, by topic id unless `isVersion1`. Rejects only without a response. */
export async function produceOn(
  connection: Connection,
  { onError }: ProducerSession,
  to: PartitionRef,
  { records, transactionalId, isVersion1 }: ProduceAttempt
): Promise<ProduceResult> {
  const { topic, index } = to
  const topicData = [{ name: topic.name, topicId: topic.id, partitionData: [{ index, records }] }]
  const request = { transactionalId, acks: -1, timeoutMs: TIMEOUT_MS, topicData }
  const { responses } = await connection.send(produceApi, request, { version: isVersion1 === true ? 11 : 13 })
  const { errorCode, baseOffset = -1 } = responses[0]?.partitionResponses[0] ?? {}
  if (errorCode !== 0) onError?.(to, errorName(errorCode))
  return { error: errorName(errorCode), baseOffset }
}
