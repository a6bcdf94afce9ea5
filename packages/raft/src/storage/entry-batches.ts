// Stores each Raft entry as a record batch: base offset is the index; leader epoch and base sequence are the term.
import { type Clock, ownBytes } from '@streambus/base'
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
import { Packr } from 'msgpackr/pack'
import { Unpackr } from 'msgpackr/unpack'
import type { Entry, Membership, Position } from '../core/entry.ts'

/** The record keys of no-op and membership entries. A command has a null key. */
const NO_OP_KEY = Buffer.from('leader')
const MEMBERSHIP_KEY = Buffer.from('membership')

interface EntryRecord {
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
}

/** An entry's index and term, and the byte range of its batch. */
export interface BatchPosition extends Position {
  readonly at: number
  readonly sizeBytes: number
}

export class EntryBatches {
  readonly #packr = new Packr({ useRecords: false, moreTypes: false })
  readonly #unpackr = new Unpackr({ useRecords: false, moreTypes: false })
  readonly #builder = new RecordBatchBuilder()
  readonly #clock: Clock

  constructor(clock: Clock) {
    this.#clock = clock
  }

  encode(entry: Entry): Buffer {
    this.#builder.reset()
    this.#builder.append({ ...this.#toRecord(entry), headers: [], timestamp: this.#clock.wallMs() })
    // The batch CRC does not cover the leader epoch, so the otherwise unused base sequence repeats the term.
    return this.#builder.build({ baseOffset: entry.index, leaderEpoch: entry.term, baseSequence: entry.term })
  }

  /**
   * Validates the batch that begins at `at`. Returns null if it is missing or corrupt. The index is the only field that
   * no checksum covers.
   */
  validateAt(bytes: Buffer, at: number): BatchPosition | null {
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
    let entry: Entry | null = null
    forEachRecord(bytes.subarray(at, at + sizeBytes), {}, ({ key, value }) => {
      entry = this.#fromRecord({ key, value }, { index, term })
    })
    if (entry === null) throw new Error(`entry ${index} has no record`)
    return entry
  }

  #toRecord(entry: Entry): EntryRecord {
    if (entry.kind === 'command') return { key: null, value: entry.command }
    if (entry.kind === 'leader') return { key: NO_OP_KEY, value: null }
    return { key: MEMBERSHIP_KEY, value: Buffer.from(this.#packr.pack(entry.membership)) }
  }

  /** Throws if the record is not a known kind of entry. */
  #fromRecord({ key, value }: EntryRecord, { index, term }: Position): Entry {
    // Copy the command, because the record is a view of a reused buffer.
    if (key === null) return { kind: 'command', command: ownBytes(value ?? Buffer.alloc(0)), index, term }
    if (NO_OP_KEY.equals(key)) return { kind: 'leader', index, term }
    if (!MEMBERSHIP_KEY.equals(key)) throw new Error(`entry ${index} is of an unknown kind`)
    const membership = this.#unpackr.unpack(Buffer.from(value ?? [])) as Membership
    return { kind: 'membership', membership, index, term }
  }
}
