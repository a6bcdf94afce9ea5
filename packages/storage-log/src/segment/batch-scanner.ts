// Scans the batch headers of a segment file in order, and compares CRCs on request.
import { crc32c, type DiskFile } from '@streambus/base'
import { CRC_START, HEADER_BYTES } from '@streambus/protocol/records'
import { StoredBatch } from './stored-batch.ts'

/** What the scanner found at `position`. `bad` means that the bytes there are not a whole batch. */
export type ScanStep = 'batch' | 'end' | 'bad'

/** The read size of a lookup, which scans at most one index interval. */
export const LOOKUP_CHUNK_BYTES = 4 * 1024
/** The read size for scanning a whole segment. */
export const SCAN_CHUNK_BYTES = 256 * 1024
const CRC_CHUNK_BYTES = 256 * 1024

/** Iterates over the batch headers of a segment file, reading `chunkBytes` at a time. */
export class BatchScanner {
  readonly batch = new StoredBatch()
  /** Where the current batch begins. */
  position: number
  readonly #file: DiskFile
  readonly #endPosition: number
  readonly #chunkBytesMax: number
  #chunk: Buffer
  #chunkStart = 0
  #chunkBytes = 0
  #nextPosition: number

  /**
   * With `growTo`, each read is four times as large as the last, up to that size. It suits scans that are usually
   * short.
   */
  constructor(file: DiskFile, options: { from: number; until: number; chunkBytes: number; growTo?: number }) {
    this.#file = file
    this.#endPosition = options.until
    this.#nextPosition = options.from
    this.position = options.from
    const chunkBytes = Math.min(options.chunkBytes, Math.max(HEADER_BYTES, options.until - options.from))
    this.#chunkBytesMax = options.growTo ?? options.chunkBytes
    this.#chunk = Buffer.allocUnsafe(chunkBytes)
  }

  next(): ScanStep {
    this.position = this.#nextPosition
    const remainingBytes = this.#endPosition - this.position
    if (remainingBytes === 0) return 'end'
    if (remainingBytes < HEADER_BYTES || !this.#load(this.position)) return 'bad'
    this.batch.read(this.#chunk, this.position - this.#chunkStart)
    if (!this.batch.isPlausible || this.batch.sizeBytes > remainingBytes) return 'bad'
    this.#nextPosition = this.position + this.batch.sizeBytes
    return 'batch'
  }

  /** The current batch's bytes, valid until `next`, or null if it is truncated. A buffered batch needs no read. */
  bytes(): Buffer | null {
    const start = this.position - this.#chunkStart
    const end = start + this.batch.sizeBytes
    if (end <= this.#chunkBytes) return this.#chunk.subarray(start, end)
    const bytes = Buffer.allocUnsafe(this.batch.sizeBytes)
    return this.#file.read(bytes, this.position) === bytes.length ? bytes : null
  }

  /** Reads the current batch as a whole and compares its CRC. */
  hasValidCrc(): boolean {
    let position = this.position + CRC_START
    const end = this.position + this.batch.sizeBytes
    const bytes = Buffer.allocUnsafe(Math.min(CRC_CHUNK_BYTES, end - position))
    let crc = 0
    while (position < end) {
      const part = bytes.subarray(0, Math.min(bytes.length, end - position))
      if (this.#file.read(part, position) !== part.length) return false
      crc = crc32c(part, crc)
      position += part.length
    }
    return crc === this.batch.crc
  }

  /** Makes the header at `position` available in the chunk. */
  #load(position: number): boolean {
    const positionInChunk = position - this.#chunkStart
    if (positionInChunk >= 0 && positionInChunk + HEADER_BYTES <= this.#chunkBytes) return true
    if (this.#chunkBytes > 0 && this.#chunk.length < this.#chunkBytesMax) {
      this.#chunk = Buffer.allocUnsafe(Math.min(this.#chunkBytesMax, this.#chunk.length * 4))
    }
    const length = Math.min(this.#chunk.length, this.#endPosition - position)
    this.#chunkStart = position
    this.#chunkBytes = this.#file.read(this.#chunk.subarray(0, length), position)
    return this.#chunkBytes >= HEADER_BYTES
  }
}
