// Maps record keys to their last offsets in a fixed amount of memory, for compaction.
import { type HashSeed, KeyHash } from './key-hash.ts'

/** 16 bytes of hash and 8 of offset, as in Kafka. */
const KEY_MAP_ENTRY_BYTES = 24
/** Linear probing becomes slow above this load factor. */
const LOAD_FACTOR = 0.9

/**
 * Kafka's offset map: the last offset of every key in a log's dirty section, in a fixed amount of memory. It uses open
 * addressing with linear probing, and stores only a 128-bit hash of each key (`KeyHash` explains why that is safe).
 * When the map is full, the round ends before the batch that did not fit.
 */
export class KeyMap {
  readonly capacity: number
  readonly #slotCount: number
  readonly #hash: KeyHash
  /** The key hashes, four words per slot. */
  readonly #hashWords: Uint32Array<ArrayBuffer>
  /** The offset of each slot's key plus 1, so that 0 marks an empty slot. */
  readonly #offsets: Float64Array<ArrayBuffer>
  #size = 0

  /** Allocates `bytes` of memory, at least 48. `seed` must be new for every round. */
  constructor(bytes: number, seed: HashSeed) {
    this.#slotCount = Math.floor(bytes / KEY_MAP_ENTRY_BYTES)
    this.capacity = Math.floor(this.#slotCount * LOAD_FACTOR)
    if (!(this.capacity >= 1)) {
      throw new RangeError(
        `a key map of ${bytes} bytes holds no key; give it at least ${KEY_MAP_ENTRY_BYTES * 2} bytes`
      )
    }
    this.#hash = new KeyHash(seed)
    this.#hashWords = new Uint32Array(this.#slotCount * 4)
    this.#offsets = new Float64Array(this.#slotCount)
  }

  get size(): number {
    return this.#size
  }

  get bytes(): number {
    return this.#slotCount * KEY_MAP_ENTRY_BYTES
  }

  /** Frees the memory immediately, because an idle thread runs no GC. The map cannot be used afterwards. */
  release(): void {
    this.#hashWords.buffer.transfer(0)
    this.#offsets.buffer.transfer(0)
  }

  /** Records a key's offset; offsets must increase. Returns false if the key is new and the map is full. */
  put(bytes: Buffer, from: number, to: number, offset: number): boolean {
    const slot = this.#slotOf(bytes, from, to)
    if (this.#offsets[slot] === 0) {
      if (this.#size >= this.capacity) return false
      this.#hashWords.set(this.#hash.words, slot * 4)
      this.#size++
    }
    this.#offsets[slot] = offset + 1
    return true
  }

  /** Returns the key's last offset, or −1 if the key is not in the map. */
  get(bytes: Buffer, from: number, to: number): number {
    return (this.#offsets[this.#slotOf(bytes, from, to)] as number) - 1
  }

  /** Returns the slot that holds the key, or the empty slot in which to insert it. */
  #slotOf(bytes: Buffer, from: number, to: number): number {
    this.#hash.update(bytes, from, to)
    const hash = this.#hash.words
    const words = this.#hashWords
    let slot = Math.floor(((hash[0] as number) / 2 ** 32) * this.#slotCount)
    // The loop terminates, because the load factor leaves some slots empty.
    while (this.#offsets[slot] !== 0) {
      const at = slot * 4
      const isKey =
        words[at] === hash[0] && words[at + 1] === hash[1] && words[at + 2] === hash[2] && words[at + 3] === hash[3]
      if (isKey) return slot
      slot = slot + 1 === this.#slotCount ? 0 : slot + 1
    }
    return slot
  }
}
