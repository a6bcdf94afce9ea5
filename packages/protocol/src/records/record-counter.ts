// Counts the records in batches that arrive in pieces.
import { HEADER_BYTES, readRecordCount, readSizeInBytes } from './batch-header.ts'

/** Like `countRecords`, for batches that arrive in chunks. A batch is counted when its header is complete. */
export class RecordCounter {
  readonly #header = Buffer.allocUnsafe(HEADER_BYTES)
  #headerBytes = 0
  /** Remaining bytes of the current batch after its header. */
  #bytesToSkip = 0

  /** Records of the batches whose header ends in `piece`. */
  add(piece: Buffer): number {
    let count = 0
    let at = 0
    while (at < piece.length) {
      if (this.#bytesToSkip > 0) {
        const skipped = Math.min(this.#bytesToSkip, piece.length - at)
        this.#bytesToSkip -= skipped
        at += skipped
        continue
      }
      const copied = piece.copy(this.#header, this.#headerBytes, at)
      this.#headerBytes += copied
      at += copied
      if (this.#headerBytes < HEADER_BYTES) break
      this.#headerBytes = 0
      this.#bytesToSkip = Math.max(0, readSizeInBytes(this.#header, 0) - HEADER_BYTES)
      count += readRecordCount(this.#header, 0)
    }
    return count
  }
}
