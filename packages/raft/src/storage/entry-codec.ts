// Entries as records of a log: the offset is the index, the leader epoch is the term.
import { Packr } from 'msgpackr/pack'
import { Unpackr } from 'msgpackr/unpack'
import type { Entry, Membership, Position } from '../core/entry.ts'

/** The record keys of no-op and membership entries. A command has a null key. */
const LEADER = Buffer.from('leader')
const MEMBERSHIP = Buffer.from('membership')

export interface EntryRecord {
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
}

export class EntryCodec {
  readonly #packr = new Packr({ useRecords: false, moreTypes: false })
  readonly #unpackr = new Unpackr({ useRecords: false, moreTypes: false })

  toRecord(entry: Entry): EntryRecord {
    if (entry.kind === 'command') return { key: null, value: entry.command }
    if (entry.kind === 'leader') return { key: LEADER, value: null }
    return { key: MEMBERSHIP, value: Buffer.from(this.#packr.pack(entry.membership)) }
  }

  /** Throws if the record is not a known kind of entry. */
  fromRecord({ key, value }: EntryRecord, { index, term }: Position): Entry {
    // Copy the command, because the record is a view of a reused buffer.
    if (key === null) return { kind: 'command', command: Buffer.from(value ?? []), index, term }
    if (LEADER.equals(key)) return { kind: 'leader', index, term }
    if (!MEMBERSHIP.equals(key)) throw new Error(`entry ${index} is of an unknown kind`)
    const membership = this.#unpackr.unpack(Buffer.from(value ?? [])) as Membership
    return { kind: 'membership', membership, index, term }
  }
}
