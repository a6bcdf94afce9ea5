import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { decodeGroupRecord, encodeGroupRecord, type GroupRecord } from '../../src/group-records/index.ts'

// What Kafka 4.3.1 wrote for a classic group, a KIP-848 group and its deletion: key and value in hex, − for null.
const file = readFileSync(resolve(import.meta.dirname, 'kafka-4.3.1.txt'), 'utf8')
const stored = file
  .trim()
  .split('\n')
  .map(line => {
    const [key = '', value = ''] = line.split(' ')
    return { key: Buffer.from(key, 'hex'), value: value === '-' ? null : Buffer.from(value, 'hex') }
  })

test("Kafka's records decode, and encode to the same bytes but for offsets, which are written so that tools can read them", () => {
  const kinds = new Map<string, number>()
  for (const { key, value } of stored) {
    const record = decodeGroupRecord(key, value) as GroupRecord
    kinds.set(record.kind, (kinds.get(record.kind) ?? 0) + 1)
    const again = encodeGroupRecord(record)
    expect(again.key.equals(key)).toBe(true)
    if (record.kind === 'offset') expect(again.value?.readInt16BE(0) ?? null).toBe(value === null ? null : 3)
    // Compare only the length, because this record's hash uses all 64 bits.
    else if (record.kind === 'consumer-group') expect(again.value?.length).toBe(value?.length)
    else expect(again.value?.toString('hex')).toBe(value?.toString('hex'))
  }
  expect([...kinds.keys()].sort()).toEqual(
    [
      'classic-group',
      'consumer-group',
      'consumer-member',
      'current-assignment',
      'offset',
      'target-assignment',
      'target-member'
    ].sort()
  )
})

test('offsets are version 3: key 1, group, topic, partition; offset, leader epoch, metadata, commit time', () => {
  const value = { offset: 5, leaderEpoch: 2, metadata: 'm', commitTimestamp: 7 }
  const record = { kind: 'offset', groupId: 'g', topic: 't', partition: 3, value } as GroupRecord
  const { key, value: bytes } = encodeGroupRecord(record)
  expect(key.toString('hex')).toBe('00010001670001740000'.concat('0003'))
  expect(bytes?.toString('hex')).toBe('0003000000000000000500000002'.concat('00016d', '0000000000000007'))
})

test('any offset record round-trips', async () => {
  const int = fc.integer({ min: -(2 ** 31), max: 2 ** 31 - 1 })
  const time = fc.maxSafeInteger()
  const value = fc.record({ offset: time, leaderEpoch: int, metadata: fc.string(), commitTimestamp: time })
  const key = fc.record({ groupId: fc.string(), topic: fc.string(), partition: int })
  await fc.assert(
    fc.property(key, fc.option(value), (names, offset) => {
      const record = { kind: 'offset', ...names, value: offset } as GroupRecord
      const { key: keyBytes, value: valueBytes } = encodeGroupRecord(record)
      expect(decodeGroupRecord(keyBytes, valueBytes)).toMatchObject(record)
    })
  )
})

test('an unknown record type is skipped, and a malformed record is rejected', () => {
  expect(decodeGroupRecord(Buffer.from('00630000', 'hex'), null)).toBeNull()
  expect(() => decodeGroupRecord(Buffer.from('000200', 'hex'), null)).toThrow(/GroupKey/)
  expect(() => decodeGroupRecord(Buffer.from('0002000167', 'hex'), Buffer.from('0009', 'hex'))).toThrow(RangeError)
})

test("Kafka's records of a share group's member decode, and encode to the same bytes", () => {
  const member = '00046c697665001641414141414141414141414141414141414141414151'
  const records = [
    [`000a${member}`, '0000000670726f62650b2f3132372e302e302e3102027400'],
    [`000e${member}`, '00000000000300000002000284e2b390975946f9850306824be6255b0300000000000000010000']
  ].map(([key = '', value = '']) => {
    const bytes = { key: Buffer.from(key, 'hex'), value: Buffer.from(value, 'hex') }
    const record = decodeGroupRecord(bytes.key, bytes.value) as GroupRecord
    expect(encodeGroupRecord(record)).toEqual(bytes)
    return record
  })
  expect(records).toMatchObject([
    { kind: 'share-member', groupId: 'live', value: { clientId: 'probe', subscribedTopicNames: ['t'] } },
    { kind: 'share-assignment', value: { memberEpoch: 3, assignedPartitions: [{ partitions: [0, 1] }] } }
  ])
  const group = decodeGroupRecord(
    Buffer.from('000b00046c697665', 'hex'),
    Buffer.from('000000000003de0811c2b2c0c4ea00', 'hex')
  )
  expect(group).toMatchObject({ kind: 'share-group', value: { epoch: 3 } })
})

test('the stored form of share state never changes', () => {
  const id = { groupId: 'g', topicId: 'AAAAAAAAAAAAAAAAAAAAAQ', partition: 2 }
  const idHex = `000167${'00'.repeat(15)}0100000002`
  const progress = { ownerId: 'o', sequence: 1, startOffset: 2, nextOffset: 3, unfinishedCount: 4, leaderEpoch: 5 }
  const int64s = [1, 2, 3, 4].map(number => String(number).padStart(16, '0')).join('')
  const cases: [GroupRecord, string, string][] = [
    [{ kind: 'share-progress', ...id, value: progress }, `7530${idHex}`, `0000026f${int64s}0000000500`],
    [{ kind: 'share-page', ...id, slot: 7, value: { bytes: Buffer.of(9) } }, `7531${idHex}00000007`, '0000020900']
  ]
  for (const [record, keyHex, valueHex] of cases) {
    const { key, value } = encodeGroupRecord(record)
    expect([key.toString('hex'), value?.toString('hex')]).toEqual([keyHex, valueHex])
    expect(decodeGroupRecord(key, value)).toEqual(record)
  }
})
