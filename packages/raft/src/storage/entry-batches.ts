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
    // The batch CRC does not cover the leader epoch, so the otherwise unused base sequence repeats the term.
    return this.#builder.build({ baseOffset: entry.index, leaderEpoch: entry.term, baseSequence: entry.term })
  }

  /**
   * Validates the batch that begins at `at`. Returns null if it is missing or corrupt. The index is the only field that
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

  /** Decodes a batch. Throws if it does not hold a known kind of entry. */
  entryOf(bytes: Buffer, { at, sizeBytes, index, term }: BatchPosition): Entry {
    let found: Entry | null = null
    forEachRecord(bytes.subarray(at, at + sizeBytes), {}, ({ key, value }) => {
      found = this.#codec.fromRecord({ key, value }, { index, term })
    })
    if (found === null) throw new Error(`entry ${index} has no record`)
    return found
  }
}
