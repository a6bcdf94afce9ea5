import { RecordBatchBuilder } from '@streambus/protocol/records'
import { expect, test } from 'vitest'
import { walkAcquired } from '../../src/share/acquired-records.ts'

function batch(baseOffset: number, count: number): Buffer {
  const builder = new RecordBatchBuilder()
  for (let index = 0; index < count; index++) builder.append({ key: null, value: null, headers: [], timestamp: 0 })
  const bytes = Buffer.from(builder.build({ codec: 'none' }))
  bytes.writeBigInt64BE(BigInt(baseOffset))
  return bytes
}

function visits(batches: Buffer[], ...ranges: [first: number, last: number, count: number][]): string[] {
  const seen: string[] = []
  const acquiredRecords = ranges.map(([firstOffset, lastOffset, deliveryCount]) => {
    return { firstOffset, lastOffset, deliveryCount, isSuspect: false }
  })
  walkAcquired(
    { records: Buffer.concat(batches), acquiredRecords },
    {
      record: ({ offset }, deliveryCount) => seen.push(`${offset} #${deliveryCount}`),
      gap: (first, last) => seen.push(`gap ${first}-${last}`),
      unreadable: (first, last) => seen.push(`unreadable ${first}-${last}`)
    }
  )
  return seen
}

test('skips records that were not acquired, and reports acquired offsets without a record', () => {
  expect(visits([batch(2, 4), batch(1000, 2)], [0, 2, 3], [4, 1000, 1], [1005, 1006, 2])).toEqual([
    'gap 0-1',
    '2 #3',
    '4 #1',
    '5 #1',
    'gap 6-999',
    '1000 #1',
    'gap 1005-1006'
  ])
})

test('a corrupt batch is never a gap, and does not fail the batches after it', () => {
  const corrupt = batch(1, 2)
  corrupt.writeUInt8(0xff, corrupt.length - 1)
  expect(visits([batch(0, 1), corrupt, batch(3, 1)], [0, 4, 1])).toEqual(['0 #1', 'unreadable 1-2', '3 #1', 'gap 4-4'])
  expect(visits([corrupt], [1, 4, 1])).toEqual(['unreadable 1-4'])
})
