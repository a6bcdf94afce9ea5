// Decodes stored batches: the header into a reused object, and the varints of the records.
import * as header from '@streambus/protocol/records'

/** One batch header as it is on disk, read repeatedly into the same object while scanning a segment. */
export class StoredBatch {
  baseOffset = 0
  sizeBytes = 0
  leaderEpoch = 0
  magic = 0
  crc = 0
  attributes = 0
  lastOffsetDelta = 0
  maxTimestamp = 0
  producerId = 0
  producerEpoch = 0
  baseSequence = 0
  /** After compaction, the count may be below `lastOffsetDelta` + 1, or even 0. */
  recordCount = 0

  get lastOffset(): number {
    return this.baseOffset + this.lastOffsetDelta
  }

  get isTransactional(): boolean {
    return (this.attributes & header.TRANSACTIONAL_BIT) !== 0
  }

  get isControl(): boolean {
    return (this.attributes & header.CONTROL_BIT) !== 0
  }

  /** Whether the batch uses LogAppendTime, in which case every record has the timestamp `maxTimestamp`. */
  get isLogAppendTime(): boolean {
    return (this.attributes & header.LOG_APPEND_TIME_BIT) !== 0
  }

  /** Whether the header fields are in range. The records are not checked. */
  get isPlausible(): boolean {
    return (
      this.magic === header.MAGIC &&
      this.sizeBytes >= header.HEADER_BYTES &&
      this.baseOffset >= 0 &&
      this.lastOffsetDelta >= 0
    )
  }

  /** Decodes the header at `position`, where `bytes` must have at least HEADER_BYTES bytes. */
  read(bytes: Buffer, position: number): void {
    this.baseOffset = header.readBaseOffset(bytes, position)
    this.sizeBytes = header.readSizeInBytes(bytes, position)
    this.leaderEpoch = header.readLeaderEpoch(bytes, position)
    this.magic = header.readMagic(bytes, position)
    this.crc = header.readCrc(bytes, position)
    this.attributes = header.readAttributes(bytes, position)
    this.lastOffsetDelta = header.readLastOffsetDelta(bytes, position)
    this.maxTimestamp = header.readMaxTimestamp(bytes, position)
    this.producerId = header.readProducerId(bytes, position)
    this.producerEpoch = header.readProducerEpoch(bytes, position)
    this.baseSequence = header.readBaseSequence(bytes, position)
    this.recordCount = header.readRecordCount(bytes, position)
    // Compaction leaves the timestamp in the header of an emptied batch. Ignore it, because no record has it.
    if (this.recordCount === 0) this.maxTimestamp = -1
  }
}

/** The smallest record: one byte each for length, attributes, two deltas, key and value lengths, and header count. */
export const RECORD_BYTES_MIN = 7

/** Reads consecutive zigzag varints from records that were validated on append. Past the end, it returns 0. */
export class VarintCursor {
  position = 0
  readonly #bytes: Buffer

  constructor(bytes: Buffer, position = 0) {
    this.#bytes = bytes
    this.position = position
  }

  get isAtEnd(): boolean {
    return this.position >= this.#bytes.length
  }

  /** Reads the next varint. It uses floating-point instead of 32-bit arithmetic, to be exact within ±2^53. */
  varint(): number {
    let zigzagValue = 0
    let scale = 1
    for (let count = 0; count < 10; count++) {
      const byte = this.#bytes[this.position++] ?? 0
      zigzagValue += (byte & 0x7f) * scale
      if (byte < 0x80) break
      scale *= 128
    }
    return zigzagValue % 2 === 0 ? zigzagValue / 2 : -(zigzagValue + 1) / 2
  }
}
