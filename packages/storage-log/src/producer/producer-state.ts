// Tracks the sequences, epochs and transactions of producers, and rejects batches that are out of order.
import { ageMs, type TimeSkips } from '@streambus/base'
import { AppendError } from '../errors.ts'
import type { ProducerTransaction } from '../log-options.ts'
import type { AbortedTransaction } from '../lookup/transaction-index.ts'
import { IdleProducers } from './idle-producers.ts'
import { ProducerEntry, SEQUENCE_MODULUS } from './producer-entry.ts'

/** After this many new producers, those that have not written meanwhile count as idle. */
const GENERATION_SIZE = 128
/** So few entries are garbage before they leave V8's young generation. */
const RESTORED_AT_ONCE = 1_024

/** The fields of a data batch that producer state is made of. */
export interface SequencedBatch {
  readonly producerId: number
  readonly producerEpoch: number
  readonly baseSequence: number
  readonly lastOffsetDelta: number
  readonly maxTimestamp: number
  readonly isTransactional: boolean
}

export interface TransactionMarker {
  readonly producerId: number
  readonly producerEpoch: number
  readonly isAbort: boolean
  readonly coordinatorEpoch: number
  readonly timestampMs: number
}

/**
 * Sequences and epochs of the producers of one log. `check…` methods validate, and `apply…` methods update the state. A
 * batch is applied after its bytes were written, so that a failed write leaves no trace. Rules: KIP-98 as Apache
 * Kafka's broker applies them, except that a batch is never a duplicate of one whose transaction has ended.
 */
export class ProducerState {
  readonly idle = new IdleProducers()
  /** How many producers have expired since the last snapshot. */
  expiredCount = 0
  /**
   * The producers that have written in this generation, and those that last wrote in the previous one. A generation
   * ends with each expiry check, and after GENERATION_SIZE new producers.
   */
  #current = new Map<number, ProducerEntry>()
  #previous = new Map<number, ProducerEntry>()
  #newCount = 0
  /** Producers with an open transaction, the oldest first. */
  readonly #open = new Map<number, ProducerEntry>()
  #hasTransactions = false

  /** Whether any producer, including an expired one, has begun or ended a transaction. */
  get hasTransactions(): boolean {
    return this.#hasTransactions
  }

  get size(): number {
    return this.idle.size + this.#previous.size + this.#current.size
  }

  /** Whether even an idle log needs a new snapshot, because each start would load mostly expired producers. */
  get isMostlyExpired(): boolean {
    return this.expiredCount > this.size
  }

  /** The producers that are known at the first step. The state may change between steps. */
  *values(): IterableIterator<ProducerEntry> {
    const recentEntries = [...this.recent()]
    yield* this.idle.values()
    yield* recentEntries
  }

  /** The producers that are not in `idle`, which include all with an open transaction. */
  *recent(): IterableIterator<ProducerEntry> {
    yield* this.#previous.values()
    yield* this.#current.values()
  }

  /** Producers with an open transaction, the oldest first. */
  open(): IterableIterator<ProducerEntry> {
    return this.#open.values()
  }

  /** For read-only use: the entry of an idle producer is a copy. */
  get(producerId: number): ProducerEntry | undefined {
    return this.#current.get(producerId) ?? this.#previous.get(producerId) ?? this.idle.get(producerId)
  }

  transactionOf(producerId: number): ProducerTransaction {
    const entry = this.get(producerId)
    return {
      firstOffset: entry?.txnFirstOffset ?? -1,
      admission: entry?.markerOffset ?? -1,
      producerEpoch: entry?.epoch ?? -1,
      nextSequence: entry?.nextSequence ?? 0,
      coordinatorEpoch: entry?.coordinatorEpoch ?? -1
    }
  }

  /** First offset of the oldest open transaction, or −1. Consumers with read_committed stop there. */
  get firstUndecidedOffset(): number {
    if (this.#open.size === 0) return -1
    for (const { txnFirstOffset } of this.#open.values()) return txnFirstOffset
    return -1
  }

  /**
   * Validates a batch's epoch and sequence, and throws AppendError if either is wrong. Returns −1 for a new batch, and
   * the original's last offset for a duplicate. For a duplicate older than the five cached batches (see `isCached`), it
   * returns the oldest cached batch's last offset. A client can resend such a batch after a failover, if the old
   * leader's response arrives late.
   */
  check(batch: SequencedBatch): number {
    const entry = this.get(batch.producerId)
    // The producer's state may have expired or been deleted. Accept any sequence, or idle producers would fail.
    if (entry === undefined) return -1
    if (batch.producerEpoch < entry.epoch) throw staleEpochError(batch, entry)
    if (batch.producerEpoch > entry.epoch) {
      if (batch.baseSequence !== 0) throw outOfOrderError(batch, 0)
      return -1
    }
    if (batch.baseSequence !== entry.nextSequence) return originalOffsetOf(batch, entry)
    if (!batch.isTransactional && entry.txnFirstOffset >= 0) {
      const message = `producer ${batch.producerId} has an open transaction; a non-transactional batch is rejected`
      throw new AppendError('INVALID_TXN_STATE', message)
    }
    return -1
  }

  /** Whether a duplicate is among the producer's cached batches, so that its original offsets are known. */
  isCached(batch: SequencedBatch): boolean {
    const entry = this.get(batch.producerId)
    return entry?.epoch === batch.producerEpoch && entry.findDuplicate(batch.baseSequence, lastSequenceIn(batch)) >= 0
  }

  apply(batch: SequencedBatch, lastOffset: number, nowMs: number): void {
    const entry = this.#entryFor(batch.producerId, batch.producerEpoch, nowMs)
    entry.addBatch(lastSequenceIn(batch), lastOffset, batch.lastOffsetDelta, batch.maxTimestamp)
    if (batch.isTransactional && entry.txnFirstOffset < 0) {
      entry.txnFirstOffset = lastOffset - batch.lastOffsetDelta
      this.#open.set(entry.producerId, entry)
      this.#hasTransactions = true
    }
  }

  /**
   * Throws AppendError if a batch would open a transaction that its coordinator does not know and so would never end.
   * `admission` is the offset of the producer's last marker when the broker asked the coordinator to verify the batch.
   */
  checkVerificationGuard(batch: Pick<SequencedBatch, 'producerId' | 'producerEpoch'>, admission: number): void {
    const { producerId, producerEpoch } = batch
    const entry = this.get(producerId)
    if (entry !== undefined && producerEpoch < entry.epoch) throw staleEpochError(batch, entry)
    if (entry !== undefined && entry.txnFirstOffset >= 0 && producerEpoch === entry.epoch) return
    if (admission === (entry?.markerOffset ?? -1)) return
    throw new AppendError('INVALID_TXN_STATE', `producer ${producerId} has no transaction open for this partition`)
  }

  /** Throws AppendError for a marker from a fenced coordinator or producer. */
  checkMarker({ producerId, producerEpoch, coordinatorEpoch }: TransactionMarker): void {
    const entry = this.get(producerId)
    if (entry === undefined) return
    if (producerEpoch < entry.epoch) throw staleEpochError({ producerId, producerEpoch }, entry)
    if (coordinatorEpoch >= entry.coordinatorEpoch) return
    const message = `producer ${producerId}: coordinator epoch ${coordinatorEpoch} is older than ${entry.coordinatorEpoch}`
    throw new AppendError('TRANSACTION_COORDINATOR_FENCED', message)
  }

  /**
   * Applies the commit or abort marker at `offset`, which may bump the producer epoch. Returns the transaction that the
   * marker aborted, or null.
   */
  applyMarker(marker: TransactionMarker, offset: number, nowMs: number): AbortedTransaction | null {
    const entry = this.#entryFor(marker.producerId, marker.producerEpoch, nowMs)
    const firstOffset = entry.txnFirstOffset
    this.#hasTransactions = true
    entry.coordinatorEpoch = marker.coordinatorEpoch
    entry.lastTimestampMs = marker.timestampMs
    entry.txnFirstOffset = -1
    entry.markerOffset = offset
    this.#open.delete(entry.producerId)
    if (!marker.isAbort || firstOffset < 0) return null
    const undecided = this.firstUndecidedOffset
    const lastStableOffset = undecided < 0 ? offset + 1 : undecided
    return { producerId: marker.producerId, firstOffset, lastOffset: offset, lastStableOffset }
  }

  /** Fills an empty state with the entries of a snapshot. */
  restore(entries: Iterable<ProducerEntry>): void {
    const openEntries: ProducerEntry[] = []
    const idleEntries: ProducerEntry[] = []
    for (const entry of entries) {
      this.#hasTransactions ||= entry.coordinatorEpoch >= 0 || entry.txnFirstOffset >= 0
      if (entry.txnFirstOffset >= 0) openEntries.push(entry)
      else if (idleEntries.push(entry) === RESTORED_AT_ONCE) this.idle.add(idleEntries.splice(0))
    }
    this.idle.add(idleEntries)
    for (const entry of openEntries.sort((a, b) => a.txnFirstOffset - b.txnFirstOffset)) {
      this.#current.set(entry.producerId, entry)
      this.#open.set(entry.producerId, entry)
    }
  }

  /** Removes producers without an open transaction whose last write is older than `expirationMs`. Returns how many. */
  expire(nowMs: number, expirationMs: number, skips?: TimeSkips): number {
    const initialCount = this.size
    const isExpired = (lastActiveMs: number): boolean => ageMs(skips, lastActiveMs, nowMs) >= expirationMs
    this.#endGeneration()
    this.idle.expire(isExpired)
    for (const { producerId, txnFirstOffset, lastActiveMs } of this.#previous.values())
      if (txnFirstOffset < 0 && isExpired(lastActiveMs)) this.#previous.delete(producerId)
    this.expiredCount += initialCount - this.size
    return initialCount - this.size
  }

  #entryFor(producerId: number, epoch: number, nowMs: number): ProducerEntry {
    const entry = this.#current.get(producerId) ?? this.#activate(producerId, epoch, nowMs)
    if (entry.epoch !== epoch) {
      entry.epoch = epoch
      entry.forgetBatches()
    }
    entry.lastActiveMs = nowMs
    return entry
  }

  /** Moves a producer into the current generation, or adds it there. */
  #activate(producerId: number, epoch: number, nowMs: number): ProducerEntry {
    const knownEntry = this.#previous.get(producerId) ?? this.idle.take(producerId)
    this.#previous.delete(producerId)
    if (knownEntry === undefined && ++this.#newCount > GENERATION_SIZE) this.#endGeneration()
    const entry = knownEntry ?? new ProducerEntry(producerId, epoch, nowMs)
    this.#current.set(producerId, entry)
    return entry
  }

  #endGeneration(): void {
    const current = this.#current
    const previous = this.#previous
    const idleEntries: ProducerEntry[] = []
    for (const entry of previous.values()) {
      if (entry.txnFirstOffset < 0) idleEntries.push(entry)
      else current.set(entry.producerId, entry)
    }
    this.idle.add(idleEntries)
    previous.clear()
    this.#current = previous
    this.#previous = current
    this.#newCount = 0
  }
}

/** Returns the result of `check` if a batch that is not the next in sequence is a duplicate. Otherwise throws. */
function originalOffsetOf(batch: SequencedBatch, entry: ProducerEntry): number {
  const { baseSequence, isTransactional } = batch
  const lastSequence = lastSequenceIn(batch)
  const original = entry.hasForgotten(baseSequence, lastSequence) ? 0 : entry.findDuplicate(baseSequence, lastSequence)
  // A producer retries a batch only while its transaction is open. After an abort, librdkafka and KafkaJS give new
  // records the sequence numbers of the batches for which they have no response.
  if (original >= 0 && (!isTransactional || entry.isInOpenTransaction(original))) return entry.lastOffsetOf(original)
  if (isTransactional && entry.hasUsed(baseSequence)) throw reusedSequenceError(batch)
  throw outOfOrderError(batch, entry.nextSequence)
}

function lastSequenceIn(batch: SequencedBatch): number {
  return (batch.baseSequence + batch.lastOffsetDelta) % SEQUENCE_MODULUS
}

function staleEpochError(
  batch: Pick<SequencedBatch, 'producerId' | 'producerEpoch'>,
  entry: ProducerEntry
): AppendError {
  return new AppendError(
    'INVALID_PRODUCER_EPOCH',
    `producer ${batch.producerId}: epoch ${batch.producerEpoch} is older than ${entry.epoch}; the producer was fenced by a newer instance`
  )
}

function outOfOrderError(batch: SequencedBatch, expectedSequence: number): AppendError {
  return new AppendError(
    'OUT_OF_ORDER_SEQUENCE_NUMBER',
    `producer ${batch.producerId} epoch ${batch.producerEpoch}: sequence ${batch.baseSequence}, expected ${expectedSequence}`
  )
}

/** UNKNOWN_PRODUCER_ID makes librdkafka abort and bump its epoch. OUT_OF_ORDER_SEQUENCE_NUMBER would be fatal to it. */
function reusedSequenceError({ producerId, producerEpoch, baseSequence }: SequencedBatch): AppendError {
  return new AppendError(
    'UNKNOWN_PRODUCER_ID',
    `producer ${producerId} epoch ${producerEpoch}: sequence ${baseSequence} belongs to other records; abort the transaction and bump the epoch`
  )
}
