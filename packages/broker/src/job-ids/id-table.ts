// A hash table from job ids to offsets, in typed arrays outside the JavaScript heap.
import type { KeyHash } from '@streambus/storage-log'

/** The table consists of shards that are resized one at a time, so that no resize blocks the event loop for long. */
const SHARD_COUNT = 64
const HASH_WORDS = 4
/** A shard is resized when this fraction of its slots is used, and is half full afterwards. */
const LOAD_MAX = 0.8
const SLOTS_MIN = 8
const EMPTY = -1

/** Stores a 128-bit hash in place of each id (`KeyHash` explains why that is safe). A slot takes 32 bytes. */
export class IdTable {
  readonly #hash: KeyHash
  readonly #shards = new Map<number, Shard>()

  constructor(hash: KeyHash) {
    this.#hash = hash
  }

  get size(): number {
    let size = 0
    for (const shard of this.#shards.values()) size += shard.size
    return size
  }

  /** The offset of `id`, or null if it is unknown or its time is before `oldestMs`. */
  get(id: Buffer, oldestMs: number): number | null {
    return this.#shards.get(this.#shardIndexOf(id))?.get(this.#hash.words, oldestMs) ?? null
  }

  /** If `id` is known, it keeps the higher offset and the later time. */
  put(id: Buffer, offset: number, timeMs: number): void {
    const index = this.#shardIndexOf(id)
    let shard = this.#shards.get(index)
    if (shard === undefined || shard.isFull) {
      shard = shard?.copySince(Number.NEGATIVE_INFINITY) ?? new Shard(0)
      this.#shards.set(index, shard)
    }
    shard.put(this.#hash.words, 0, offset, timeMs)
  }

  /** Frees the ids whose time is before `oldestMs`. Yields after each shard. */
  *expire(oldestMs: number): Generator<void, void> {
    for (const [index, shard] of this.#shards) {
      if (shard.oldestMs < oldestMs) this.#shards.set(index, shard.copySince(oldestMs))
      yield
    }
  }

  /** Leaves the hash of `id` in `#hash.words`. */
  #shardIndexOf(id: Buffer): number {
    this.#hash.update(id, 0, id.length)
    return (this.#hash.words[1] as number) % SHARD_COUNT
  }
}

/** Uses open addressing with linear probing. Entries are removed only by copying the others. */
class Shard {
  size = 0
  /** No entry has an earlier time. */
  oldestMs = Number.POSITIVE_INFINITY
  readonly #hashes: Uint32Array
  readonly #offsets: Float64Array
  readonly #timesMs: Float64Array

  constructor(entryCount: number) {
    const slotCount = Math.max(SLOTS_MIN, 2 * entryCount)
    this.#hashes = new Uint32Array(slotCount * HASH_WORDS)
    this.#offsets = new Float64Array(slotCount).fill(EMPTY)
    this.#timesMs = new Float64Array(slotCount)
  }

  get isFull(): boolean {
    return this.size >= this.#offsets.length * LOAD_MAX
  }

  get(hash: Uint32Array, oldestMs: number): number | null {
    const slot = this.#slotOf(hash, 0)
    return this.#isLive(slot, oldestMs) ? (this.#offsets[slot] as number) : null
  }

  /** The entry's hash starts at `words[at]`. */
  put(words: Uint32Array, at: number, offset: number, timeMs: number): void {
    const slot = this.#slotOf(words, at)
    if (this.#offsets[slot] === EMPTY) this.size++
    for (let word = 0; word < HASH_WORDS; word++) this.#hashes[slot * HASH_WORDS + word] = words[at + word] as number
    this.#offsets[slot] = Math.max(this.#offsets[slot] as number, offset)
    this.#timesMs[slot] = Math.max(this.#timesMs[slot] as number, timeMs)
    this.oldestMs = Math.min(this.oldestMs, timeMs)
  }

  copySince(oldestMs: number): Shard {
    const offsets = this.#offsets
    let liveCount = 0
    for (let slot = 0; slot < offsets.length; slot++) if (this.#isLive(slot, oldestMs)) liveCount++
    const copy = new Shard(liveCount)
    for (let slot = 0; slot < offsets.length; slot++) {
      if (!this.#isLive(slot, oldestMs)) continue
      copy.put(this.#hashes, slot * HASH_WORDS, offsets[slot] as number, this.#timesMs[slot] as number)
    }
    return copy
  }

  #isLive(slot: number, oldestMs: number): boolean {
    return this.#offsets[slot] !== EMPTY && (this.#timesMs[slot] as number) >= oldestMs
  }

  /** The slot that has the hash, or else the empty slot where it belongs. */
  #slotOf(words: Uint32Array, at: number): number {
    const slotCount = this.#offsets.length
    for (let slot = ((words[at] as number) >>> 1) % slotCount; ; slot = (slot + 1) % slotCount) {
      if (this.#offsets[slot] === EMPTY) return slot
      let word = 0
      while (word < HASH_WORDS && this.#hashes[slot * HASH_WORDS + word] === words[at + word]) word++
      if (word === HASH_WORDS) return slot
    }
  }
}
