import {
  CRC_AT,
  computeCrc,
  RecordBatchBuilder,
  readCrc,
  readLeaderEpoch,
  readProducerId
} from '@streambus/protocol/records'
import { AppendError } from '@streambus/storage-log'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { prepareImport } from '../../../src/replica/mirrored/imported-batches.ts'

function batchAt(baseOffset: number, valueBytes = 5): Buffer {
  const builder = new RecordBatchBuilder().append({ key: null, value: Buffer.alloc(valueBytes, 'value'), timestamp: 1 })
  return builder.build({ baseOffset, leaderEpoch: 9, producerId: 5, producerEpoch: 0, baseSequence: 0 })
}

function isIntact(batch: Buffer): boolean {
  return readCrc(batch, 0) === computeCrc(batch, 0, batch.length)
}

test('a new batch gets the local epoch and an imported producer id, which a second import keeps', () => {
  const batch = prepareImport(Buffer.concat([batchAt(0), batchAt(1)]), 1, 2)
  expect([readLeaderEpoch(batch, 0), readProducerId(batch, 0), isIntact(batch)]).toEqual([2, 2 ** 52 + 5, true])
  expect(prepareImport(Buffer.from(batch), 0, 2)).toEqual(batch)
})

test('a batch of any size keeps a valid CRC', async () => {
  await fc.assert(fc.property(fc.nat(2 ** 21), valueBytes => isIntact(prepareImport(batchAt(0, valueBytes), 0, 0))))
})

test('an incomplete batch and a huge gap are rejected', () => {
  expect(() => prepareImport(batchAt(0).subarray(0, -1), 0, 0)).toThrow(AppendError)
  expect(() => prepareImport(batchAt(2 ** 50), 0, 0)).toThrow(AppendError)
})

test('a corrupt batch does not get a valid CRC', async () => {
  const positions = fc.integer({ min: CRC_AT, max: batchAt(0).length - 1 })
  const property = fc.property(positions, fc.integer({ min: 1, max: 255 }), (position, mask) => {
    const batch = batchAt(0)
    batch.writeUInt8(batch.readUInt8(position) ^ mask, position)
    prepareImport(batch, 0, 0)
    expect(isIntact(batch)).toBe(false)
  })
  await fc.assert(property)
})
