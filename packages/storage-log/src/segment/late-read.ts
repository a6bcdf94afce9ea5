// The part of a large read that stays in the segment file and is read in chunks as it is sent.
import type { ByteSource } from '@streambus/base'
import type { ReadBufferPool, ReadResult } from '../log-options.ts'
import type { LentFile } from './segment-file.ts'

/** The chunk size of a deferred read that has no initial chunk. */
export const PIECE_BYTES = 64 * 1024

export interface ReadHost {
  readonly pool: ReadBufferPool
  /** Runs and times one deferred read, and handles its errors. `read` returns the number of bytes read. */
  readLater(read: () => number): void
}

export interface LateReadOptions {
  /** The segment file, borrowed until this read is released. */
  readonly file: LentFile
  readonly position: number
  readonly bytes: number
  readonly nextOffset: number
  readonly host: ReadHost
  /** The bytes already read at `position`: the first chunk, or only the first batch header. */
  readonly begun: Buffer
  /** The pooled buffer that holds `head`, or null if `head` is only a header. */
  readonly whole: Buffer | null
}

/** A read result of known length that streams its batches from the file, one chunk at a time, through one buffer. */
export class LateRead implements ReadResult, ByteSource {
  readonly buffer: Buffer
  readonly bytes: number
  readonly nextOffset: number
  readonly late = this
  readonly #options: LateReadOptions
  #whole: Buffer | null
  #given = 0
  #isReleased = false

  constructor(options: LateReadOptions) {
    this.#options = options
    this.buffer = options.begun
    this.bytes = options.bytes
    this.nextOffset = options.nextOffset
    this.#whole = options.whole
  }

  get length(): number {
    return this.bytes
  }

  get isLastUser(): boolean {
    return !this.#isReleased && this.#options.file.isKept
  }

  next(): Buffer {
    const { whole, begun } = this.#options
    const piece = this.#given === 0 && whole !== null ? begun : this.#read()
    this.#given += piece.length
    return piece
  }

  release(): void {
    if (this.#isReleased) return
    this.#isReleased = true
    if (this.#whole !== null) this.#options.host.pool.give(this.#whole)
    this.#whole = null
    this.#options.file.giveBack()
  }

  #read(): Buffer {
    const { file, position, host } = this.#options
    this.#whole ??= host.pool.take(PIECE_BYTES)
    const piece = this.#whole.subarray(0, Math.min(this.#whole.length, this.bytes - this.#given))
    host.readLater(() => {
      file.readLent(piece, position + this.#given)
      return piece.length
    })
    return piece
  }
}
