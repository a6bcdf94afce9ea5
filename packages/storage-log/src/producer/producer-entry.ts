// The state of one producer in a log: its epoch, its latest batches and its open transaction.

/** The number of recent batches cached per producer. As in Kafka, it equals the limit of in-flight requests. */
const CACHED_BATCHES = 5
const FIELDS_PER_BATCH = 4
export const SEQUENCE_MODULUS = 2 ** 31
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
  /** The length of the producer's latest gapless range of sequence numbers, for detecting old duplicates. */
  consecutiveSequences = 0
  /** A ring buffer of recent batches, with four numbers each: last sequence, last offset, offset delta, timestamp. */
  readonly #batches: number[] = []
  #oldestIndex = 0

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
    const first = this.#sequencesSince(firstSequence)
    const last = this.#sequencesSince(lastSequence)
    const isOlder = last > this.#sequencesSince(this.firstSequenceOf(0))
    // A range that extends past the last sequence has new records, and is not a duplicate.
    return isOlder && first >= last && first < this.consecutiveSequences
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
    this.consecutiveSequences = 0
  }

  // Caches an appended batch. The fields are separate parameters to avoid an allocation per append.
  addBatch(lastSequence: number, lastOffset: number, offsetDelta: number, timestampMs: number): void {
    this.lastTimestampMs = timestampMs
    const isNext = this.batchCount > 0 && this.#sequencesSince(lastSequence) === SEQUENCE_MODULUS - offsetDelta - 1
    this.consecutiveSequences = Math.min(
      (isNext ? this.consecutiveSequences : 0) + offsetDelta + 1,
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
