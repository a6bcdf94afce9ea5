// The time index of a segment: maps timestamps to offsets, in Kafka's `.timeindex` format.
const ENTRY_BYTES = 12
const INITIAL_CAPACITY = 8
const NO_TIMESTAMPS = new Float64Array(0)
const NO_OFFSETS = new Int32Array(0)

/**
 * Sparse map from timestamps to offsets of one segment, held in memory and written out when the segment closes.
 *
 * File `<base offset>.timeindex`, Kafka's format, big-endian: int64 timestamp in ms, int32 (offset − base offset). An
 * entry (T, O) means that the batch that ends in O has the maximum timestamp T, and no record up to O has a later one.
 * Timestamps and offsets increase. A cache without checksum, like the offset index.
 */
export class TimeIndex {
  #count = 0
  #timestamps = NO_TIMESTAMPS
  #relativeOffsets = NO_OFFSETS

  get count(): number {
    return this.#count
  }

  get sizeBytes(): number {
    return this.#count * ENTRY_BYTES
  }

  timestamp(entry: number): number {
    return this.#timestamps[entry] as number
  }

  relativeOffset(entry: number): number {
    return this.#relativeOffsets[entry] as number
  }

  /** Ignores a timestamp that is not above the last entry's. */
  maybeAppend(timestamp: number, relativeOffset: number): void {
    if (timestamp < 0) return
    if (this.#count > 0 && timestamp <= this.timestamp(this.#count - 1)) return
    if (this.#count === this.#timestamps.length) this.#grow()
    this.#timestamps[this.#count] = timestamp
    this.#relativeOffsets[this.#count] = relativeOffset
    this.#count++
  }

  /** The last entry with a timestamp < `timestamp`; −1 when there is none. */
  lower(timestamp: number): number {
    let low = 0
    let high = this.#count
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.timestamp(middle) < timestamp) low = middle + 1
      else high = middle
    }
    return low - 1
  }

  /** The largest indexed timestamp before `relativeOffset`, or −1 if there is none. */
  maximumBefore(relativeOffset: number): number {
    let entry = this.#count - 1
    while (entry >= 0 && this.relativeOffset(entry) >= relativeOffset) entry--
    return entry < 0 ? -1 : this.timestamp(entry)
  }

  /** Drops the entries at or after `relativeOffset`. */
  truncateToOffset(relativeOffset: number): void {
    while (this.#count > 0 && this.relativeOffset(this.#count - 1) >= relativeOffset) this.#count--
  }

  clear(): void {
    this.#count = 0
  }

  /** Encodes the entries from `firstEntry` on in the file format. */
  encode(firstEntry = 0): Buffer {
    const bytes = Buffer.allocUnsafe((this.#count - firstEntry) * ENTRY_BYTES)
    for (let i = firstEntry; i < this.#count; i++) {
      bytes.writeBigInt64BE(BigInt(this.timestamp(i)), (i - firstEntry) * ENTRY_BYTES)
      bytes.writeInt32BE(this.relativeOffset(i), (i - firstEntry) * ENTRY_BYTES + 8)
    }
    return bytes
  }

  /** Loads the entries up to the first that is invalid or out of order. */
  decode(bytes: Buffer): void {
    const count = Math.floor(bytes.length / ENTRY_BYTES)
    const timestamps = new Float64Array(count)
    const relativeOffsets = new Int32Array(count)
    let validCount = 0
    for (; validCount < count; validCount++) {
      // Read the timestamp as two 32-bit halves, because a BigInt per entry would take ten times as long.
      const position = validCount * ENTRY_BYTES
      const timestamp = bytes.readInt32BE(position) * 2 ** 32 + bytes.readUInt32BE(position + 4)
      const offset = bytes.readInt32BE(validCount * ENTRY_BYTES + 8)
      const isIncreasing =
        validCount === 0 ||
        (timestamp > (timestamps[validCount - 1] as number) && offset > (relativeOffsets[validCount - 1] as number))
      if (!isIncreasing || timestamp < 0 || offset < 0 || !Number.isSafeInteger(timestamp)) break
      timestamps[validCount] = timestamp
      relativeOffsets[validCount] = offset
    }
    this.#timestamps = timestamps
    this.#relativeOffsets = relativeOffsets
    this.#count = validCount
  }

  #grow(): void {
    const capacity = Math.max(INITIAL_CAPACITY, this.#count * 2)
    const timestamps = new Float64Array(capacity)
    const relativeOffsets = new Int32Array(capacity)
    timestamps.set(this.#timestamps)
    relativeOffsets.set(this.#relativeOffsets)
    this.#timestamps = timestamps
    this.#relativeOffsets = relativeOffsets
  }
}
