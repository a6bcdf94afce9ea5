// Encodes messages as msgpack arrays, and validates every field when decoding.
import { ownBytes } from '@streambus/base'
import { Packr } from 'msgpackr/pack'
import { Unpackr } from 'msgpackr/unpack'
import type { Entry, Member, Membership, Position, SnapshotInfo } from '../core/entry.ts'
import type { Body } from '../core/messages.ts'
import type { ApplicationMessage, NodeMessage, TransferMessage } from '../node/interfaces.ts'

type AnyBody = Body | TransferMessage['body'] | ApplicationMessage['body']

/** A kind's index in this list is its code on the wire, so new kinds must be appended. */
const MESSAGE_KINDS = [
  'pre-vote',
  'pre-vote-result',
  'vote',
  'vote-result',
  'append',
  'commit',
  'append-result',
  'heartbeat',
  'heartbeat-result',
  'snapshot-offer',
  'timeout-now',
  'snapshot-request',
  'snapshot-piece',
  'program'
] as const satisfies readonly AnyBody['kind'][]

export class BadMessage extends Error {
  override readonly name = 'BadMessage'
}

export class MessageCodec {
  readonly #packr = new Packr({ useRecords: false, moreTypes: false })
  readonly #unpackr = new Unpackr({ useRecords: false, moreTypes: false })

  encode(message: NodeMessage | ApplicationMessage): Buffer {
    const term = 'term' in message ? message.term : 0
    return this.#packr.pack([
      MESSAGE_KINDS.indexOf(message.body.kind),
      message.from,
      message.to,
      term,
      ...fieldsOf(message.body)
    ])
  }

  /** Decodes a message into values that share no memory with `bytes`. Throws BadMessage. */
  decode(bytes: Uint8Array): NodeMessage | ApplicationMessage {
    let values: unknown
    try {
      values = this.#unpackr.unpack(bytes)
    } catch (error) {
      throw new BadMessage(`a message is not msgpack: ${(error as Error).message}`)
    }
    const fields = new FieldReader(values)
    const kind = MESSAGE_KINDS[fields.count()]
    if (kind === undefined) throw new BadMessage('a message is of an unknown kind')
    const from = fields.text()
    const to = fields.text()
    const term = fields.count()
    const body = readBody(kind, fields)
    fields.end()
    return { from, to, term, body } as NodeMessage | ApplicationMessage
  }
}

function fieldsOf(body: AnyBody): unknown[] {
  switch (body.kind) {
    case 'pre-vote':
      return positionFields(body.last)
    case 'pre-vote-result':
      return [body.askedInTerm, body.isGranted]
    case 'vote':
      return [...positionFields(body.last), body.isTransfer]
    case 'vote-result':
      return [body.isGranted]
    case 'append':
      return [...positionFields(body.previous), body.commitIndex, body.entries.map(entryFields)]
    case 'commit':
      return [body.commitIndex]
    case 'append-result':
      return [body.outcome === 'accepted', ...positionFields(body.at), body.previousIndex, body.isRecovering]
    case 'heartbeat':
      return [body.commitIndex, body.round]
    case 'heartbeat-result':
      return [body.round]
    case 'snapshot-offer':
      return [...positionFields(body.snapshot), ...membershipFields(body.snapshot.membership)]
    case 'timeout-now':
      return []
    case 'snapshot-request':
      return [...positionFields(body.snapshot), body.piece]
    case 'snapshot-piece':
      return [...positionFields(body.snapshot), body.piece, body.pieceCount, body.bytes]
    case 'program':
      return [body.bytes]
  }
}

function readBody(kind: AnyBody['kind'], fields: FieldReader): AnyBody {
  switch (kind) {
    case 'pre-vote':
      return { kind, last: fields.position() }
    case 'pre-vote-result':
      return { kind, askedInTerm: fields.count(), isGranted: fields.flag() }
    case 'vote':
      return { kind, last: fields.position(), isTransfer: fields.flag() }
    case 'vote-result':
      return { kind, isGranted: fields.flag() }
    case 'append':
      return readAppend(fields)
    case 'commit':
      return { kind, commitIndex: fields.count() }
    case 'append-result': {
      const outcome = fields.flag() ? 'accepted' : 'refused'
      return { kind, outcome, at: fields.position(), previousIndex: fields.count(), isRecovering: fields.flag() }
    }
    case 'heartbeat':
      return { kind, commitIndex: fields.count(), round: fields.count() }
    case 'heartbeat-result':
      return { kind, round: fields.count() }
    case 'snapshot-offer':
      return { kind, snapshot: readSnapshot(fields) }
    case 'timeout-now':
      return { kind }
    case 'snapshot-request':
      return { kind, snapshot: fields.position(), piece: fields.count() }
    case 'snapshot-piece':
      return {
        kind,
        snapshot: fields.position(),
        piece: fields.count(),
        pieceCount: fields.count(),
        bytes: fields.bytes()
      }
    case 'program':
      return { kind, bytes: fields.bytes() }
  }
}

/** Decodes AppendEntries. Entry indexes are not sent, because they are consecutive after `previous`. */
function readAppend(fields: FieldReader): AnyBody {
  const previous = fields.position()
  const commitIndex = fields.count()
  const entries = fields.list().map((entry, i) => readEntry(new FieldReader(entry), previous.index + 1 + i))
  return { kind: 'append', previous, commitIndex, entries }
}

function positionFields({ index, term }: Position): number[] {
  return [index, term]
}

function membershipFields({ voters, learners }: Membership): unknown[] {
  return [voters, learners].map(members => members.map(({ id, address }) => [id, address]))
}

/** An entry's wire fields: its term, followed by a command's bytes or a membership's voters and learners. */
function entryFields(entry: Entry): unknown[] {
  if (entry.kind === 'command') return [entry.term, entry.command]
  return entry.kind === 'leader' ? [entry.term] : [entry.term, ...membershipFields(entry.membership)]
}

function readEntry(fields: FieldReader, index: number): Entry {
  const term = fields.count()
  const kind = (['leader', 'command', 'membership'] as const)[fields.left]
  if (kind === 'leader') return { kind, index, term }
  if (kind === 'command') return { kind, index, term, command: ownBytes(fields.bytes()) }
  if (kind === 'membership') return { kind, index, term, membership: readMembership(fields) }
  throw new BadMessage('an entry is of an unknown kind')
}

function readSnapshot(fields: FieldReader): SnapshotInfo {
  return { ...fields.position(), membership: readMembership(fields) }
}

function readMembership(fields: FieldReader): Membership {
  return { voters: readMembers(fields), learners: readMembers(fields) }
}

function readMembers(fields: FieldReader): Member[] {
  return fields.list().map(member => {
    const memberFields = new FieldReader(member)
    return { id: memberFields.text(), address: memberFields.text() }
  })
}

/** Reads the fields of a message in order, and validates the type of each. */
class FieldReader {
  readonly #values: readonly unknown[]
  #fieldIndex = 0

  constructor(values: unknown) {
    if (!Array.isArray(values)) throw new BadMessage('a message is not a list of fields')
    this.#values = values
  }

  get left(): number {
    return this.#values.length - this.#fieldIndex
  }

  count(): number {
    const value = this.#values[this.#fieldIndex++]
    if (!Number.isSafeInteger(value) || (value as number) < 0) throw new BadMessage(`${String(value)} is not a count`)
    return value as number
  }

  flag(): boolean {
    return this.#readField('boolean') as boolean
  }

  text(): string {
    return this.#readField('string') as string
  }

  /** Returns a copy of the field's bytes. */
  bytes(): Buffer {
    const value = this.#values[this.#fieldIndex++]
    if (!(value instanceof Uint8Array)) throw new BadMessage('a field is not a byte array')
    return Buffer.from(value)
  }

  list(): readonly unknown[] {
    const value = this.#values[this.#fieldIndex++]
    if (!Array.isArray(value)) throw new BadMessage('a field is not a list')
    return value
  }

  position(): Position {
    return { index: this.count(), term: this.count() }
  }

  end(): void {
    if (this.left !== 0) throw new BadMessage('a message has more fields than its kind')
  }

  #readField(type: 'boolean' | 'string'): unknown {
    const value = this.#values[this.#fieldIndex++]
    if (typeof value !== type) throw new BadMessage(`a field is not a ${type}`)
    return value
  }
}
