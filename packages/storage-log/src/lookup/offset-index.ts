// The sparse index of a segment that maps offsets to file positions (.index).
const ENTRY_BYTES = 8
const INITIAL_CAPACITY = 16
const NO_PAIRS = new Int32Array(0)

/**
 * Sparse map from offsets to file positions of one segment, held in memory and written out when the segment closes.
 *
 * File `<base offset>.index`, Kafka's format, big-endian: int32 (last offset of a batch − base offset), int32 position
 * where that batch begins. Both increase strictly. There is no checksum: the file is a cache, every entry that is used
 * is compared with the batch it points to, and on a mismatch the segment is scanned and the index rebuilt.
 */
export class OffsetIndex {
  #count = 0
  /** Pairs of relative offset and position. The array is allocated on demand. */
  #pairs = NO_PAIRS

  get count(): number {
    return this.#count
  }

  get sizeBytes(): number {
    return this.#count * ENTRY_BYTES
  }

  relativeOffset(entry: number): number {
    return this.#pairs[entry * 2] as number
  }

  position(entry: number): number {
    return this.#pairs[entry * 2 + 1] as number
  }

  append(relativeOffset: number, position: number): void {
    const slot = this.#count * 2
    if (slot === this.#pairs.length) this.#pairs = growArray(this.#pairs, slot)
    this.#pairs[slot] = relativeOffset
    this.#pairs[slot + 1] = position
    this.#count++
  }

  /** The last entry with an offset ≤ `relativeOffset`; −1 when there is none. */
  floorByOffset(relativeOffset: number): number {
    return this.#floor(relativeOffset, 0)
  }

  /** The last entry with a position ≤ `position`; −1 when there is none. */
  floorByPosition(position: number): number {
    return this.#floor(position, 1)
  }

  /** Drops every entry whose batch begins at or after `position`. */
  truncateToPosition(position: number): void {
    while (this.#count > 0 && this.position(this.#count - 1) >= position) this.#count--
  }

  clear(): void {
    this.#count = 0
  }

  /** Encodes the entries from `firstEntry` on in the file format. */
  encode(firstEntry = 0): Buffer {
    const bytes = Buffer.allocUnsafe((this.#count - firstEntry) * ENTRY_BYTES)
    for (let i = firstEntry * 2; i < this.#count * 2; i++)
      bytes.writeInt32BE(this.#pairs[i] as number, i * 4 - firstEntry * ENTRY_BYTES)
    return bytes
  }

  /**
   * Loads the entries up to the first that is invalid for a segment of `segmentBytes`, so that the valid prefix of a
   * torn file is still used.
   */
  decode(bytes: Buffer, segmentBytes: number): void {
    const pairs = new Int32Array(Math.floor(bytes.length / ENTRY_BYTES) * 2)
    let usedSlots = 0
    for (; usedSlots < pairs.length; usedSlots += 2) {
      const offset = bytes.readInt32BE(usedSlots * 4)
      const position = bytes.readInt32BE(usedSlots * 4 + 4)
      const isIncreasing =
        usedSlots === 0 || (offset > (pairs[usedSlots - 2] as number) && position > (pairs[usedSlots - 1] as number))
      if (!isIncreasing || offset < 0 || position < 0 || position >= segmentBytes) break
      pairs[usedSlots] = offset
      pairs[usedSlots + 1] = position
    }
    this.#pairs = pairs
    this.#count = usedSlots / 2
  }

  #floor(target: number, column: 0 | 1): number {
    let low = 0
    let high = this.#count
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.#pairs[middle * 2 + column] as number) <= target) low = middle + 1
      else high = middle
    }
    return low - 1
  }
}

function growArray(pairs: Int32Array<ArrayBuffer>, usedSlots: number): Int32Array<ArrayBuffer> {
  const largerArray = new Int32Array(Math.max(INITIAL_CAPACITY, usedSlots * 2))
  largerArray.set(pairs)
  return largerArray
}
