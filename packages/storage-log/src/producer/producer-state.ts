// Tracks the sequences, epochs and transactions of producers, and rejects batches that are out of order.
import { ageMs, type TimeSkips } from '@streambus/base'
import { AppendError } from '../errors.ts'
import type { ProducerTransaction } from '../log-options.ts'
import type { AbortedTransaction } from '../lookup/transaction-index.ts'

/** The number of recent batches cached per producer. As in Kafka, it equals the limit of in-flight requests. */
const CACHED_BATCHES = 5
const FIELDS_PER_BATCH = 4
const SEQUENCE_MODULUS = 2 ** 31
/** Sequence numbers wrap around, so a sequence that is more than this far behind looks like a future sequence. */
const CONSECUTIVE_SEQUENCES_MAX = SEQUENCE_MODULUS / 2

/** The state of one producer id in a log (KIP-98). */
export class ProducerEntry {
  readonly producerId: number
  epoch: number
  coordinatorEpoch = -1
  /** First offset of the open transaction, or −1. */
  txnFirstOffset = -1
  /** Offset of the producer's last marker since the log was opened, or −1. */
  markerOffset = -1
  /** Wall time of the last write, for expiry; record timestamps may be years older. */
  lastActiveMs: number
  /** Timestamp of the last batch or marker. */
  lastTimestampMs = -1
  /** A ring buffer of recent batches, with four numbers each: last sequence, last offset, offset delta, timestamp. */
  readonly #batches: number[] = []
  #oldestIndex = 0
  /** The length of the producer's latest gapless range of sequence numbers, for detecting old duplicates. */
  #consecutiveSequences = 0

  constructor(producerId: number, epoch: number, nowMs: number) {
    this.producerId = producerId
    this.epoch = epoch
    this.lastActiveMs = nowMs
  }

  get batchCount(): number {
    return this.#batches.length / FIELDS_PER_BATCH
  }

  /** The producer's last sequence, or −1 if it has written nothing in its epoch. */
  get lastSequence(): number {
    return this.batchCount === 0 ? -1 : this.lastSequenceOf(this.batchCount - 1)
  }

  /** The last offset of the producer's last batch, or −1 if it has written nothing in its epoch. */
  get lastOffset(): number {
    return this.batchCount === 0 ? -1 : this.lastOffsetOf(this.batchCount - 1)
  }

  /** The base sequence of the producer's next batch in its epoch. */
  get nextSequence(): number {
    return (this.lastSequence + 1) % SEQUENCE_MODULUS
  }

  /** The last sequence of the cached batch with index `batch`, where 0 is the oldest. */
  lastSequenceOf(batch: number): number {
    return this.#batches[this.#slot(batch)] as number
  }

  lastOffsetOf(batch: number): number {
    return this.#batches[this.#slot(batch) + 1] as number
  }

  offsetDeltaOf(batch: number): number {
    return this.#batches[this.#slot(batch) + 2] as number
  }

  timestampOf(batch: number): number {
    return this.#batches[this.#slot(batch) + 3] as number
  }

  firstSequenceOf(batch: number): number {
    return (this.lastSequenceOf(batch) - this.offsetDeltaOf(batch) + SEQUENCE_MODULUS) % SEQUENCE_MODULUS
  }

  /** The index of the cached batch with exactly this sequence range, or −1. */
  findDuplicate(firstSequence: number, lastSequence: number): number {
    for (let batch = this.batchCount - 1; batch >= 0; batch--) {
      if (this.lastSequenceOf(batch) === lastSequence && this.firstSequenceOf(batch) === firstSequence) return batch
    }
    return -1
  }

  /** Whether this sequence range duplicates a batch in the log that is older than the cached batches. */
  hasForgotten(firstSequence: number, lastSequence: number): boolean {
    if (this.batchCount === 0) return false
    const [first, last] = [this.#sequencesSince(firstSequence), this.#sequencesSince(lastSequence)]
    const isOlder = last > this.#sequencesSince(this.firstSequenceOf(0))
    // A range that extends past the last sequence has new records, and is not a duplicate.
    return isOlder && first >= last && first < this.#consecutiveSequences
  }

  /** Whether the producer has already used this sequence number in its epoch. */
  hasUsed(sequence: number): boolean {
    return this.batchCount > 0 && this.#sequencesSince(sequence) < CONSECUTIVE_SEQUENCES_MAX
  }

  /** Whether the cached batch with index `batch` belongs to the open transaction. */
  isInOpenTransaction(batch: number): boolean {
    return this.txnFirstOffset >= 0 && this.lastOffsetOf(batch) >= this.txnFirstOffset
  }

  forgetBatches(): void {
    this.#batches.length = 0
    this.#oldestIndex = 0
    this.#consecutiveSequences = 0
  }

  // Caches an appended batch. The fields are separate parameters to avoid an allocation per append.
  addBatch(lastSequence: number, lastOffset: number, offsetDelta: number, timestampMs: number): void {
    this.lastTimestampMs = timestampMs
    const isNext = this.batchCount > 0 && this.#sequencesSince(lastSequence) === SEQUENCE_MODULUS - offsetDelta - 1
    this.#consecutiveSequences = Math.min(
      (isNext ? this.#consecutiveSequences : 0) + offsetDelta + 1,
      CONSECUTIVE_SEQUENCES_MAX
    )
    if (this.#batches.length < CACHED_BATCHES * FIELDS_PER_BATCH) {
      this.#batches.push(lastSequence, lastOffset, offsetDelta, timestampMs)
      return
    }
    const slot = this.#oldestIndex * FIELDS_PER_BATCH
    this.#batches[slot] = lastSequence
    this.#batches[slot + 1] = lastOffset
    this.#batches[slot + 2] = offsetDelta
    this.#batches[slot + 3] = timestampMs
    this.#oldestIndex = (this.#oldestIndex + 1) % CACHED_BATCHES
  }

  #sequencesSince(sequence: number): number {
    return (this.lastSequence - sequence + SEQUENCE_MODULUS) % SEQUENCE_MODULUS
  }

  #slot(batch: number): number {
    return ((this.#oldestIndex + batch) % CACHED_BATCHES) * FIELDS_PER_BATCH
  }
}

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
  readonly #producers = new Map<number, ProducerEntry>()
  /** Producers with an open transaction, the oldest first. */
  readonly #open = new Map<number, ProducerEntry>()
  #hasTransactions = false

  /** Whether any producer, including an expired one, has begun or ended a transaction. */
  get hasTransactions(): boolean {
    return this.#hasTransactions
  }

  get size(): number {
    return this.#producers.size
  }

  values(): IterableIterator<ProducerEntry> {
    return this.#producers.values()
  }

  /** Producers with an open transaction, the oldest first. */
  open(): IterableIterator<ProducerEntry> {
    return this.#open.values()
  }

  get(producerId: number): ProducerEntry | undefined {
    return this.#producers.get(producerId)
  }

  transactionOf(producerId: number): ProducerTransaction {
    const entry = this.#producers.get(producerId)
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
    const entry = this.#producers.get(batch.producerId)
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
    const entry = this.#producers.get(batch.producerId)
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
    const entry = this.#producers.get(producerId)
    if (entry !== undefined && producerEpoch < entry.epoch) throw staleEpochError(batch, entry)
    if (entry !== undefined && entry.txnFirstOffset >= 0 && producerEpoch === entry.epoch) return
    if (admission === (entry?.markerOffset ?? -1)) return
    throw new AppendError('INVALID_TXN_STATE', `producer ${producerId} has no transaction open for this partition`)
  }

  /** Throws AppendError for a marker from a fenced coordinator or producer. */
  checkMarker({ producerId, producerEpoch, coordinatorEpoch }: TransactionMarker): void {
    const entry = this.#producers.get(producerId)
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

  /** Returns the entry to fill from a snapshot. Several snapshot entries of one producer share it. */
  restore(producerId: number, epoch: number, nowMs: number): ProducerEntry {
    return this.#entryFor(producerId, epoch, nowMs)
  }

  /** Rebuilds the list of open transactions. Call it after the last `restore`. */
  reopenTransactions(): void {
    const open = [...this.#producers.values()].filter(({ txnFirstOffset }) => txnFirstOffset >= 0)
    open.sort((a, b) => a.txnFirstOffset - b.txnFirstOffset)
    for (const entry of open) this.#open.set(entry.producerId, entry)
    const hasMarkers = [...this.#producers.values()].some(({ coordinatorEpoch }) => coordinatorEpoch >= 0)
    this.#hasTransactions ||= hasMarkers || open.length > 0
  }

  /** Removes producers without an open transaction whose last write is older than `expirationMs`. Returns how many. */
  expire(nowMs: number, expirationMs: number, skips?: TimeSkips): number {
    const initialCount = this.#producers.size
    for (const entry of this.#producers.values()) {
      if (entry.txnFirstOffset < 0 && ageMs(skips, entry.lastActiveMs, nowMs) >= expirationMs)
        this.#producers.delete(entry.producerId)
    }
    return initialCount - this.#producers.size
  }

  #entryFor(producerId: number, epoch: number, nowMs: number): ProducerEntry {
    let entry = this.#producers.get(producerId)
    if (entry === undefined) {
      entry = new ProducerEntry(producerId, epoch, nowMs)
      this.#producers.set(producerId, entry)
    } else if (entry.epoch !== epoch) {
      entry.epoch = epoch
      entry.forgetBatches()
    }
    entry.lastActiveMs = nowMs
    return entry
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
