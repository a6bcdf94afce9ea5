import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { Entry, Membership, Position } from '../../src/core/entry.ts'
import type { ApplicationMessage, NodeMessage } from '../../src/node/interfaces.ts'
import { BadMessage, MessageCodec } from '../../src/transport/message-codec.ts'

const count = fc.nat(2 ** 40)
const position: fc.Arbitrary<Position> = fc.record({ index: count, term: count })
const bytes = fc.uint8Array({ maxLength: 50 }).map(value => Buffer.from(value))
const members = fc.array(fc.record({ id: fc.string(), address: fc.string() }), { maxLength: 3 })
const membership: fc.Arbitrary<Membership> = fc.record({ voters: members, learners: members })

function entriesAfter({ index }: Position): fc.Arbitrary<Entry[]> {
  const content = fc.oneof(
    fc.record({ kind: fc.constant('command' as const), command: bytes }),
    fc.record({ kind: fc.constant('leader' as const) }),
    fc.record({ kind: fc.constant('membership' as const), membership })
  )
  const entries = fc.array(fc.tuple(content, count), { maxLength: 4 })
  return entries.map(all => all.map(([entry, term], i) => ({ ...entry, index: index + 1 + i, term })))
}

const append = position.chain(previous =>
  fc.record({
    kind: fc.constant('append' as const),
    previous: fc.constant(previous),
    commitIndex: count,
    entries: entriesAfter(previous)
  })
)

const body = fc.oneof(
  append,
  fc.record({ kind: fc.constant('pre-vote' as const), last: position }),
  fc.record({ kind: fc.constant('pre-vote-result' as const), askedInTerm: count, isGranted: fc.boolean() }),
  fc.record({ kind: fc.constant('vote' as const), last: position, isTransfer: fc.boolean() }),
  fc.record({ kind: fc.constant('vote-result' as const), isGranted: fc.boolean() }),
  fc.record({ kind: fc.constant('commit' as const), commitIndex: count }),
  fc.record({
    kind: fc.constant('append-result' as const),
    outcome: fc.constantFrom('accepted' as const, 'refused' as const),
    at: position,
    previousIndex: count,
    isRecovering: fc.boolean()
  }),
  fc.record({ kind: fc.constant('heartbeat' as const), commitIndex: count, round: count }),
  fc.record({ kind: fc.constant('heartbeat-result' as const), round: count }),
  fc.record({
    kind: fc.constant('snapshot-offer' as const),
    snapshot: fc.tuple(position, membership).map(([at, who]) => ({ ...at, membership: who }))
  }),
  fc.record({ kind: fc.constant('timeout-now' as const) })
)

const program = fc.record({ kind: fc.constant('program' as const), bytes })
const message: fc.Arbitrary<NodeMessage | ApplicationMessage> = fc.oneof(
  { weight: 9, arbitrary: fc.record({ from: fc.string(), to: fc.string(), term: count, body }) },
  fc.record({ from: fc.string(), to: fc.string(), term: fc.constant(0), body: program })
)

test('every message arrives as it was sent', async () => {
  const codec = new MessageCodec()
  await fc.assert(
    fc.property(message, sent => {
      expect(codec.decode(codec.encode(sent))).toEqual(sent)
    })
  )
})

test('messages of a snapshot transfer have no term', () => {
  const codec = new MessageCodec()
  const snapshot = { index: 7, term: 2 }
  const piece = { kind: 'snapshot-piece', snapshot, piece: 1, pieceCount: 3, bytes: Buffer.from('x') } as const
  for (const sent of [piece, { kind: 'snapshot-request', snapshot, piece: 1 } as const]) {
    expect(codec.decode(codec.encode({ from: 'a', to: 'b', body: sent }))).toMatchObject({ from: 'a', body: sent })
  }
})

test('invalid bytes throw BadMessage, and the next message is decoded', async () => {
  const codec = new MessageCodec()
  const decode = (what: Uint8Array): unknown => {
    try {
      return codec.decode(what)
    } catch (error) {
      expect(error).toBeInstanceOf(BadMessage)
      return null
    }
  }
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), what => void decode(what)),
    { numRuns: 2_000 }
  )
  await fc.assert(
    fc.property(message, fc.nat(200), fc.nat(255), (sent, at, byte) => {
      const spoiled = Buffer.from(codec.encode(sent))
      spoiled[at % spoiled.length] = byte
      decode(spoiled)
      decode(spoiled.subarray(0, at % spoiled.length))
      expect(codec.decode(codec.encode(sent))).toEqual(sent)
    })
  )
})
