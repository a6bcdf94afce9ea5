import { SeededPrng } from '@streambus/testkit'
import * as fc from 'fast-check'
import { Packr } from 'msgpackr/pack'
import { expect, test } from 'vitest'
import { type Candidate, placeReplicas } from '../../src/controller/placement.ts'
import { type MetadataRecord, RecordCodec, UnknownMetadataRecord } from '../../src/metadata/records.ts'
import { randomUuid } from '../../src/metadata/uuid.ts'

const text = fc.string()
const number = fc.integer({ min: -1, max: Number.MAX_SAFE_INTEGER })
const nodes = fc.array(fc.nat(), { maxLength: 4 })
const record: fc.Arbitrary<MetadataRecord> = fc.oneof(
  fc.record({ type: fc.constant('cluster' as const), clusterId: text }),
  fc.record({
    type: fc.constant('broker' as const),
    nodeId: number,
    host: text,
    port: number,
    rack: fc.option(text, { nil: null }),
    isClean: fc.boolean()
  }),
  fc.record({ type: fc.constant('topic' as const), name: text, id: text }),
  fc.record({
    type: fc.constant('partition' as const),
    topicId: text,
    index: number,
    leader: number,
    leaderEpoch: number,
    partitionEpoch: number,
    replicas: nodes,
    isr: nodes
  }),
  fc.record({ type: fc.constant('topic-removed' as const), topicId: text }),
  fc.record({
    type: fc.constant('config' as const),
    resource: fc.constantFrom('topic' as const, 'broker' as const),
    name: text,
    key: text,
    value: fc.option(text, { nil: null })
  }),
  fc.record({ type: fc.constant('producer-ids' as const), next: number })
)

test('all records survive the log', async () => {
  await fc.assert(
    fc.property(fc.array(record), originals => {
      const codec = new RecordCodec()
      expect(codec.decodeAll(codec.encodeAll(originals))).toEqual(originals)
    })
  )
})

test('numbers beyond 32 bits were stored as doubles, and maps with a long header; they stay readable', () => {
  const stored = Buffer.from('de0003a17600a474797065ac70726f64756365722d696473a46e657874cb4270000000000000', 'hex')
  expect(new RecordCodec().decode(stored)).toEqual({ type: 'producer-ids', next: 2 ** 40 })
})

test('a snapshot chunk is an array of the same maps', () => {
  const stored = Buffer.from('91de0003a17600a474797065ac70726f64756365722d696473a46e65787405', 'hex')
  expect(new RecordCodec().decodeAll(stored)).toEqual([{ type: 'producer-ids', next: 5 }])
})

test.each([
  ['another version', { v: 1, type: 'topic' }, 'metadata record topic v1: this program knows v0'],
  ['another type', { v: 0, type: 'share' }, 'metadata record share v0: this program knows v0'],
  ['a type that every object has', { v: 0, type: 'constructor' }, 'metadata record constructor v0'],
  ['no type', { v: 0 }, 'is not a map with a version and a type'],
  ['no map', 5, 'is not a map with a version and a type'],
  ['nothing', null, 'is not a map with a version and a type']
])('%s is rejected, not guessed', (_, value, message) => {
  const bytes = new Packr({ useRecords: false }).pack(value)
  expect(() => new RecordCodec().decode(bytes)).toThrow(UnknownMetadataRecord)
  expect(() => new RecordCodec().decode(bytes)).toThrow(message)
})

test('a value that is not a list of records is rejected', () => {
  expect(() => new RecordCodec().decodeAll(new Packr().pack({ v: 0 }))).toThrow('metadata records are not an array')
})

test('ids are never zero, never begin with a dash, and do not repeat', () => {
  const prng = new SeededPrng(1)
  const ids = Array.from({ length: 5_000 }, () => randomUuid(prng))
  expect(new Set(ids).size).toBe(ids.length)
  for (const id of ids) expect(id).toMatch(/^[A-Za-z0-9_][A-Za-z0-9_-]{21}$/)
  // The first two draws are rejected: zeros give the reserved zero id, and 0xf8 gives an id that starts with '-'.
  const draws = [new Uint8Array(16), new Uint8Array(16).fill(0xf8), new Uint8Array(16).fill(1)]
  const bytes = (): Uint8Array => draws.shift() ?? new Uint8Array(16).fill(2)
  expect(randomUuid({ u32: () => 0, bytes })).toBe(Buffer.alloc(16, 1).toString('base64url'))
})

test("replicas are spread over the racks, and one broker's leaderships fail over to all others", () => {
  const brokers = [1, 2, 3, 4, 5, 6].map(nodeId => ({ nodeId, rack: nodeId <= 3 ? 'a' : 'b' }))
  const placed = placeReplicas({ brokers, start: 0, count: 60, replicationFactor: 3 })
  const racksOf = (replicas: number[]) => new Set(replicas.map(id => (id <= 3 ? 'a' : 'b')))
  for (const replicas of placed) expect(racksOf(replicas).size).toBe(2)
  const nextLeaders = new Set(placed.filter(([leader]) => leader === 1).map(([, next]) => next))
  expect(nextLeaders).toEqual(new Set([4, 5, 6]))
})

test('a broker that is down gets a follower only if no other broker, or none in another rack, is left', () => {
  const at = (nodeId: number, rack: string | null = null) => ({ nodeId, rack })
  const place = (brokers: Candidate[], away: Candidate[]) =>
    placeReplicas({ brokers, away, start: 0, count: 4, replicationFactor: 3 }).map(replicas =>
      replicas.toSorted((a, b) => a - b).join('')
    )
  expect(new Set(place([at(1), at(2), at(3)], [at(4)]))).toEqual(new Set(['123']))
  expect(new Set(place([at(1), at(2)], [at(3), at(4)]))).toEqual(new Set(['123', '124']))
  const [a, b, c] = [at(1, 'a'), at(2, 'b'), at(3, 'b')]
  expect(new Set(place([a, b, c], [at(4, 'c')]))).toEqual(new Set(['124', '134']))
  expect(() => place([at(1)], [at(2)])).toThrow('for all replicas')
})

test('every partition gets different brokers, and leaders are spread evenly', async () => {
  await fc.assert(
    fc.property(
      fc.uniqueArray(fc.nat(), { minLength: 1, maxLength: 6 }),
      fc.nat(20),
      fc.nat(30),
      fc.nat(5),
      (brokerIds, start, count, extra) => {
        const replicationFactor = 1 + (extra % brokerIds.length)
        const brokers = brokerIds.map(nodeId => ({ nodeId, rack: null }))
        const placed = placeReplicas({ brokers, start, count, replicationFactor })
        expect(placed).toHaveLength(count)
        const leaders = new Map(brokerIds.map(id => [id, 0]))
        for (const replicas of placed) {
          expect(new Set(replicas).size).toBe(replicationFactor)
          const [leader] = replicas as [number]
          leaders.set(leader, (leaders.get(leader) ?? 0) + 1)
        }
        expect(Math.max(...leaders.values()) - Math.min(...leaders.values())).toBeLessThanOrEqual(1)
      }
    )
  )
})
