// Entries as record batches, one each: the base offset is the index, leader epoch and base sequence are the term.
import type { Clock } from '@streambus/base'
import {
  computeCrc,
  forEachRecord,
  HEADER_BYTES,
  MAGIC,
  RecordBatchBuilder,
  readBaseOffset,
  readBaseSequence,
  readCrc,
  readLeaderEpoch,
  readMagic,
  readSizeInBytes
} from '@streambus/protocol/records'
import type { Entry, Position } from '../core/entry.ts'
import { EntryCodec } from './entry-codec.ts'

/** An entry's position, and the location of its batch. */
export interface BatchPosition extends Position {
  readonly at: number
  readonly sizeBytes: number
}

export class EntryBatches {
  readonly #codec = new EntryCodec()
  readonly #builder = new RecordBatchBuilder()
  readonly #clock: Clock

  constructor(clock: Clock) {
    this.#clock = clock
  }

  encode(entry: Entry): Buffer {
    this.#builder.reset()
    this.#builder.append({ ...this.#codec.toRecord(entry), headers: [], timestamp: this.#clock.wallMs() })
    // The checksum of a batch leaves out its leader epoch, and the sequence of a producer is free here.
    return this.#builder.build({ baseOffset: entry.index, leaderEpoch: entry.term, baseSequence: entry.term })
  }

  /**
   * The batch that begins at `at`; null when there is none, or not as it was written. Its index is the only thing that
   * no checksum covers.
   */
  lookAt(bytes: Buffer, at: number): BatchPosition | null {
    if (at + HEADER_BYTES > bytes.length || readMagic(bytes, at) !== MAGIC) return null
    const sizeBytes = readSizeInBytes(bytes, at)
    if (sizeBytes < HEADER_BYTES || at + sizeBytes > bytes.length) return null
    const term = readLeaderEpoch(bytes, at)
    if (readBaseSequence(bytes, at) !== term) return null
    if (computeCrc(bytes, at, at + sizeBytes) !== readCrc(bytes, at)) return null
    return { index: readBaseOffset(bytes, at), term, at, sizeBytes }
  }

  /** Throws on an entry that no version has written. */
  entryOf(bytes: Buffer, { at, sizeBytes, index, term }: BatchPosition): Entry {
    let found: Entry | null = null
    forEachRecord(bytes.subarray(at, at + sizeBytes), {}, ({ key, value }) => {
      found = this.#codec.fromRecord({ key, value }, { index, term })
    })
    if (found === null) throw new Error(`entry ${index} has no record`)
    return found
  }
}
