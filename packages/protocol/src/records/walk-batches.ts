// Finds the positions and sizes of the batches in a buffer, and counts their records.
import { HEADER_BYTES, readRecordCount, readSizeInBytes } from './batch-header.ts'

/**
 * Calls `visit` with the position and size of every whole batch in `buffer`, in order, until it returns false. A batch
 * that is truncated ends the walk, as it may at the end of a fetch response. Looks at lengths only: it does not verify
 * batches. Returns the position after the last batch visited.
 */
export function walkBatches(buffer: Buffer, visit: (at: number, sizeBytes: number) => boolean | void): number {
  let position = 0
  while (position + HEADER_BYTES <= buffer.length) {
    const sizeBytes = readSizeInBytes(buffer, position)
    if (sizeBytes < HEADER_BYTES || position + sizeBytes > buffer.length) break
    const shouldContinue = visit(position, sizeBytes)
    position += sizeBytes
    if (shouldContinue === false) break
  }
  return position
}

/** Sums the record counts in the headers of the complete batches in `buffer`. */
export function countRecords(buffer: Buffer): number {
  let count = 0
  let position = 0
  // Avoids the callback of `walkBatches`, because this runs for every Fetch response.
  while (position + HEADER_BYTES <= buffer.length) {
    const sizeBytes = readSizeInBytes(buffer, position)
    if (sizeBytes < HEADER_BYTES || position + sizeBytes > buffer.length) break
    count += readRecordCount(buffer, position)
    position += sizeBytes
  }
  return count
}

/** Like `countRecords`, for batches that arrive in chunks. A batch is counted when its header is complete. */
export class RecordCounter {
  readonly #header = Buffer.allocUnsafe(HEADER_BYTES)
  #headerBytes = 0
  /** Remaining bytes of the current batch after its header. */
  #bytesToSkip = 0

  /** Returns the total record count of the batches whose header ends in `chunk`. */
  add(chunk: Buffer): number {
    let count = 0
    let position = 0
    while (position < chunk.length) {
      if (this.#bytesToSkip > 0) {
        const skippedBytes = Math.min(this.#bytesToSkip, chunk.length - position)
        this.#bytesToSkip -= skippedBytes
        position += skippedBytes
        continue
      }
      const copiedBytes = chunk.copy(this.#header, this.#headerBytes, position)
      this.#headerBytes += copiedBytes
      position += copiedBytes
      if (this.#headerBytes < HEADER_BYTES) break
      this.#headerBytes = 0
      this.#bytesToSkip = Math.max(0, readSizeInBytes(this.#header, 0) - HEADER_BYTES)
      count += readRecordCount(this.#header, 0)
    }
    return count
  }
}
