// Keeps the most recent small writes to all segments in one ring buffer. The journal, the followers and the consumers
// read them within milliseconds, and copying a small batch is cheaper than a system call.
import { scaledBytes } from '@streambus/base'

const CAPACITY_BYTES = 1024 * 1024
/** Copying a larger write into the cache costs about as much as it saves. */
const WRITE_BYTES_MAX = 8 * 1024
/** A read that spans more writes than this is cheaper as one system call. */
const ENTRIES_PER_READ_MAX = 16
/** The entry header: the address of the file's previous entry, the position in the file, and the data length. */
const HEADER_BYTES = 20

/** The address that stands for no entry. */
export const NOT_CACHED = Number.NEGATIVE_INFINITY

/**
 * A write-through cache. The entries of a file form a list from the newest to the oldest, and the file stores only the
 * address of the newest. Addresses never wrap around, so an address shows whether its entry has been overwritten.
 */
export class TailCache {
  readonly #ring: Uint8Array
  readonly #view: DataView
  #endAddress = 0

  constructor(capacityBytes: number = scaledBytes(CAPACITY_BYTES)) {
    this.#ring = new Uint8Array(capacityBytes)
    this.#view = new DataView(this.#ring.buffer)
  }

  /** Records a write to the file whose newest entry is `newest`. Returns the address that replaces `newest`. */
  add(newest: number, parts: readonly Uint8Array[], position: number): number {
    const capacityBytes = this.#ring.length
    let length = 0
    for (const part of parts) length += part.length
    const entryBytes = HEADER_BYTES + length
    if (length > WRITE_BYTES_MAX || entryBytes > capacityBytes) return NOT_CACHED
    const previous = this.#endPositionOf(newest) === position ? newest : NOT_CACHED
    // An entry is contiguous, so skip the rest of the ring if it does not fit there.
    const restBytes = capacityBytes - (this.#endAddress % capacityBytes)
    const address = this.#endAddress + (entryBytes > restBytes ? restBytes : 0)
    this.#endAddress = address + entryBytes
    let index = address % capacityBytes
    this.#view.setFloat64(index, previous)
    this.#view.setFloat64(index + 8, position)
    this.#view.setUint32(index + 16, length)
    for (const part of parts) {
      this.#ring.set(part, index + HEADER_BYTES)
      index += part.length
    }
    return address
  }

  /** Fills `target` from the file's `position`. Returns false if a part is not cached; `target` may have changed. */
  read(newest: number, target: Uint8Array, position: number): boolean {
    const endPosition = position + target.length
    if (endPosition > this.#endPositionOf(newest)) return false
    let address = newest
    for (let count = 0; count < ENTRIES_PER_READ_MAX && this.#has(address); count++) {
      const index = address % this.#ring.length
      const entryPosition = this.#view.getFloat64(index + 8)
      const from = Math.max(entryPosition, position)
      const until = Math.min(entryPosition + this.#view.getUint32(index + 16), endPosition)
      const shift = index + HEADER_BYTES - entryPosition
      if (from < until) target.set(this.#ring.subarray(from + shift, until + shift), from - position)
      if (from === position) return true
      address = this.#view.getFloat64(index)
    }
    return false
  }

  #has(address: number): boolean {
    return address >= this.#endAddress - this.#ring.length
  }

  /** The position in its file at which an entry ends, or −1 if the entry has been overwritten. */
  #endPositionOf(address: number): number {
    if (!this.#has(address)) return -1
    const index = address % this.#ring.length
    return this.#view.getFloat64(index + 8) + this.#view.getUint32(index + 16)
  }
}
