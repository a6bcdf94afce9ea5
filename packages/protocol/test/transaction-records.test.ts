import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { decodeTransactionRecord, encodeTransactionRecord } from '../src/transaction-records.ts'

const id = fc.maxSafeInteger()
const value = fc.record({
  producerId: id,
  previousProducerId: id,
  nextProducerId: id,
  producerEpoch: fc.integer({ min: -1, max: 32767 }),
  transactionTimeoutMs: fc.nat(),
  transactionStatus: fc.integer({ min: 0, max: 7 }),
  transactionPartitions: fc.option(
    fc.array(fc.record({ topic: fc.string(), partitionIds: fc.array(fc.nat({ max: 2 ** 31 - 1 })) }))
  ),
  transactionLastUpdateTimestampMs: id,
  transactionStartTimestampMs: id,
  clientTransactionVersion: fc.integer({ min: 0, max: 2 })
})

test('any transaction record round-trips', async () => {
  await fc.assert(
    fc.property(fc.string(), fc.option(value), (transactionalId, state) => {
      const { key, value: bytes } = encodeTransactionRecord({ transactionalId, value: state })
      expect(decodeTransactionRecord(key, bytes)).toEqual({ transactionalId, value: state })
    })
  )
})

test('a Kafka 3 record without tagged fields is decoded', () => {
  // Id "tx", producer 7 in epoch 1, timeout 60,000 ms, ongoing with t-0, both times 9.
  const key = Buffer.from('000000027478', 'hex')
  const stored = '0000 0000000000000007 0001 0000ea60 01 00000001 0001 74 00000001 00000000'.replaceAll(' ', '')
  const times = '00000000000000090000000000000009'
  expect(decodeTransactionRecord(key, Buffer.from(stored + times, 'hex'))?.value).toMatchObject({
    producerId: 7,
    previousProducerId: -1,
    producerEpoch: 1,
    transactionTimeoutMs: 60_000,
    transactionStatus: 1,
    transactionPartitions: [{ topic: 't', partitionIds: [0] }],
    transactionStartTimestampMs: 9
  })
  expect(decodeTransactionRecord(key, null)).toEqual({ transactionalId: 'tx', value: null })
  expect(decodeTransactionRecord(Buffer.from('000100', 'hex'), null)).toBe(null)
})
