// A batch whose records can be picked by position and sent as a smaller batch.

import { DECOMPRESSED_BYTES_MAX } from '../compression/codec.ts'
import { recompressBatch } from './batch-builder.ts'
import * as header from './batch-header.ts'
import { RecordCursor } from './record-cursor.ts'

export class IndexedBatch {
  /** The offset of each record, ascending. Compaction leaves gaps. */
  readonly offsets: number[] = []
  readonly #originalBatch: Buffer
  readonly #uncompressed: Buffer
  /** Where each record starts, and where the last one ends. */
  readonly #recordBoundaries = [header.RECORDS_START]

  /** The caller must verify the CRC, as `select` computes a new one. Throws MalformedRecords or InvalidRecordError. */
  constructor(batch: Buffer) {
    const count = header.readRecordCount(batch, 0)
    const baseOffset = header.readBaseOffset(batch, 0)
    this.#originalBatch = batch
    this.#uncompressed = count === 0 ? batch : recompressBatch(batch, 'none', DECOMPRESSED_BYTES_MAX)
    const cursor = new RecordCursor(this.#uncompressed, header.RECORDS_START, this.#uncompressed.length)
    for (cursor.index = 0; cursor.index < count; cursor.index++) {
      const length = cursor.varint()
      const end = cursor.at + length
      if (length < 0 || end > cursor.end) cursor.fail(`length ${length} is beyond the end of the batch`)
      cursor.byte()
      cursor.varlong()
      this.offsets.push(baseOffset + cursor.varint())
      this.#recordBoundaries.push(end)
      cursor.at = end
    }
  }

  /** The whole batch without compression. */
  get uncompressed(): Buffer {
    return this.#uncompressed
  }

  /** The memory that this object uses in addition to the original batch. */
  get extraBytes(): number {
    return (this.#uncompressed === this.#originalBatch ? 0 : this.#uncompressed.length) + 16 * this.offsets.length
  }

  /** The uncompressed size of one record. */
  sizeOf(position: number): number {
    return (this.#recordBoundaries[position + 1] as number) - (this.#recordBoundaries[position] as number)
  }

  /**
   * The batch with only the records at these ascending positions, as compaction would leave it: offsets and timestamps
   * do not change. Only a whole batch stays compressed.
   */
  select(positions: readonly number[]): Buffer {
    if (positions.length === this.offsets.length) return this.#originalBatch
    const source = this.#uncompressed
    const batch = Buffer.allocUnsafe(positions.reduce((sum, index) => sum + this.sizeOf(index), header.HEADER_BYTES))
    let length = source.copy(batch, 0, 0, header.HEADER_BYTES)
    for (const index of positions)
      length += source.copy(batch, length, this.#recordBoundaries[index], this.#recordBoundaries[index + 1])
    batch.writeInt32BE(length - header.PREFIX_BYTES, header.LENGTH_AT)
    batch.writeInt32BE(positions.length, header.RECORD_COUNT_AT)
    header.recomputeCrc(batch, 0, length)
    return batch
  }
}
