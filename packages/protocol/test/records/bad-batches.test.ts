import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import {
  type BatchRules,
  compress,
  InvalidRecordError,
  RecordBatchBuilder,
  readRecords,
  validateBatch
} from '../../src/records/index.ts'
import {
  batchAround,
  batchOf,
  CODECS,
  changed,
  goodBatch,
  NOW_MS,
  RULES,
  record,
  rejectionOf,
  validate
} from './batches.ts'

function expectRejection(batch: Buffer, errorName: string, rules: Partial<BatchRules> = {}): void {
  const before = Buffer.from(batch)
  const rejection = rejectionOf(batch, rules)
  expect(rejection.error.name).toBe(errorName)
  expect(rejection.message.length).toBeGreaterThan(20)
  expect(batch).toEqual(before)
}

const patch = (change: (copy: Buffer) => void): Buffer => changed(goodBatch(), change)

describe('invalid framing', () => {
  test.each([0, 1, 11, 12, 60])('%i bytes', size => {
    expectRejection(goodBatch().subarray(0, size), 'INVALID_RECORD')
  })

  test('a length that is negative, too small or beyond the bytes', () => {
    for (const length of [-1, -(2 ** 31), 0, 48, 49, 2 ** 31 - 1, goodBatch().length - 11]) {
      expectRejection(
        patch(copy => copy.writeInt32BE(length, 8)),
        length === 49 ? 'INVALID_RECORD' : 'CORRUPT_MESSAGE'
      )
    }
  })

  test('two batches, or anything after the first', () => {
    expectRejection(Buffer.concat([goodBatch(), goodBatch()]), 'INVALID_RECORD')
    expectRejection(Buffer.concat([goodBatch(), Buffer.alloc(1)]), 'INVALID_RECORD')
  })

  test.each([
    [0, 'INVALID_RECORD'],
    [1, 'INVALID_RECORD'],
    [3, 'CORRUPT_MESSAGE'],
    [127, 'CORRUPT_MESSAGE'],
    [-1, 'CORRUPT_MESSAGE']
  ])('message format %i', (magic, errorName) => {
    expectRejection(
      patch(copy => copy.writeInt8(magic, 16)),
      errorName
    )
  })
})

describe('limits', () => {
  test('max.message.bytes is the largest batch allowed', () => {
    const batch = goodBatch()
    expect(validate(batch, { maxMessageBytes: batch.length }).recordCount).toBe(3)
    expectRejection(batch, 'MESSAGE_TOO_LARGE', { maxMessageBytes: batch.length - 1 })
  })

  test.each(['gzip', 'snappy', 'lz4', 'zstd'] as const)('%s may not grow beyond the limit', codec => {
    const records = [record({ value: Buffer.alloc(100_000) })]
    const plain = batchOf(records).length - 61
    const batch = batchOf(records, { codec })
    expect(validate(batch, { decompressedBytesMax: plain }).recordCount).toBe(1)
    expectRejection(batch, 'MESSAGE_TOO_LARGE', { decompressedBytesMax: plain - 1 })
  })
})

describe('the CRC', () => {
  test('is verified before the other fields are used', () => {
    const batch = goodBatch()
    batch[60] = 9
    expectRejection(batch, 'CORRUPT_MESSAGE')
  })

  test('any flipped bit that it covers is found', () => {
    const batch = goodBatch()
    for (let bit = 21 * 8; bit < batch.length * 8; bit++) {
      const copy = Buffer.from(batch)
      copy[bit >>> 3] = (copy[bit >>> 3] as number) ^ (1 << (bit & 7))
      expectRejection(copy, 'CORRUPT_MESSAGE')
    }
  })
})

describe('header fields', () => {
  test('a base offset other than 0', () => {
    for (const offset of [1n, -1n, 2n ** 63n - 1n]) {
      expectRejection(
        patch(copy => copy.writeBigInt64BE(offset, 0)),
        'INVALID_RECORD'
      )
    }
  })

  test('record count 0, −1, 2^31 − 1, or not last offset delta + 1', () => {
    const wrong = [
      ...[0, -1, 2 ** 31 - 1, 2, 4].map(count => patch(copy => copy.writeInt32BE(count, 57))),
      ...[7, 1, -1].map(delta => patch(copy => copy.writeInt32BE(delta, 23)))
    ]
    for (const batch of wrong) {
      expectRejection(batch, 'INVALID_RECORD')
      expectRejection(batch, 'INVALID_RECORD', { checkRecords: false })
    }
  })

  test('counts that agree with each other but not with the records', () => {
    for (const count of [1, 2, 4, 2 ** 31 - 1]) {
      for (const codec of CODECS) {
        const batch = changed(goodBatch({ codec }), copy => {
          copy.writeInt32BE(count - 1, 23)
          copy.writeInt32BE(count, 57)
        })
        expectRejection(batch, 'INVALID_RECORD')
      }
    }
  })

  test.each([5, 6, 7])('codec %i', codec => {
    expectRejection(
      patch(copy => copy.writeInt16BE(codec, 21)),
      'UNSUPPORTED_COMPRESSION_TYPE'
    )
  })

  test('control batches, delete horizons and LogAppendTime are not for producers', () => {
    expectRejection(goodBatch({ isControl: true }), 'INVALID_RECORD')
    expectRejection(
      patch(copy => copy.writeInt16BE(0x40, 21)),
      'INVALID_RECORD'
    )
    expectRejection(
      patch(copy => copy.writeInt16BE(0x08, 21)),
      'INVALID_TIMESTAMP'
    )
    expectRejection(
      patch(copy => copy.writeInt16BE(0x08, 21)),
      'INVALID_TIMESTAMP',
      { timestampType: 'LogAppendTime' }
    )
  })

  test('a producer id needs an epoch and a sequence, a transaction needs a producer id', () => {
    expectRejection(goodBatch({ producerId: 5, producerEpoch: 0 }), 'INVALID_RECORD')
    expectRejection(goodBatch({ producerId: 5, baseSequence: 0 }), 'INVALID_RECORD')
    expectRejection(goodBatch({ producerId: -2, producerEpoch: 0, baseSequence: 0 }), 'INVALID_RECORD')
    expectRejection(
      patch(copy => copy.writeBigInt64BE(2n ** 62n, 43)),
      'INVALID_RECORD'
    )
    expectRejection(goodBatch({ isTransactional: true }), 'INVALID_RECORD')
  })

  test('timestamps outside the safe integer range', () => {
    for (const at of [27, 35]) {
      for (const timestamp of [2n ** 63n - 1n, -(2n ** 63n), 2n ** 53n, -(2n ** 53n)]) {
        const batch = patch(copy => copy.writeBigInt64BE(timestamp, at))
        expectRejection(batch, 'INVALID_TIMESTAMP')
        expectRejection(batch, 'INVALID_TIMESTAMP', { timestampType: 'LogAppendTime' })
      }
    }
  })
})

describe('compressed records', () => {
  const CODED = ['gzip', 'snappy', 'lz4', 'zstd'] as const

  test.each(CODED)('%s: bombs', codec => {
    const bomb = compress(codec, Buffer.alloc(64 * 1024 * 1024))
    const batch = changed(Buffer.concat([goodBatch({ codec }).subarray(0, 61), bomb]), copy => {
      copy.writeInt32BE(copy.length - 12, 8)
    })
    expectRejection(batch, 'MESSAGE_TOO_LARGE', { maxMessageBytes: 2 ** 30 })
  })

  test.each(CODED)('%s: empty, truncated, or with leading or trailing garbage', codec => {
    const good = goodBatch({ codec })
    const records = good.subarray(61)
    const broken = [
      Buffer.alloc(0),
      records.subarray(0, -1),
      Buffer.concat([records, Buffer.from('garbage')]),
      Buffer.concat([Buffer.from('garbage'), records])
    ]
    for (const bytes of broken) {
      const batch = changed(Buffer.concat([good.subarray(0, 61), bytes]), copy =>
        copy.writeInt32BE(copy.length - 12, 8)
      )
      expectRejection(batch, 'CORRUPT_MESSAGE')
    }
  })

  test.each(CODED)('%s: doubly compressed records are invalid', codec => {
    const good = goodBatch({ codec })
    const twice = compress(codec, good.subarray(61))
    const batch = changed(Buffer.concat([good.subarray(0, 61), twice]), copy => copy.writeInt32BE(copy.length - 12, 8))
    expectRejection(batch, 'INVALID_RECORD')
  })
})

describe('records', () => {
  // length, attributes, timestamp delta, offset delta, key, value, header count
  const one = (hex: string): Buffer => batchAround(Buffer.from(hex.replaceAll(' ', ''), 'hex'), 1)

  test('the smallest one is accepted', () => {
    expect(validate(one('0c 00 00 00 01 01 00')).recordCount).toBe(1)
  })

  test('attributes, which mean nothing, are stored as they are', () => {
    expect(validate(one('0c 01 00 00 01 01 00')).recordCount).toBe(1)
  })

  test.each([
    ['a length beyond the batch', '0e 00 00 00 01 01 00'],
    ['a negative length', '01 00 00 00 01 01 00'],
    ['a length of 2^31 − 1', 'feffffff0f 00 00 00 01 01 00'],
    ['a length too small for its fields', '0a 00 00 00 01 01 00'],
    ['a length too large for its fields', '0e 00 00 00 01 01 00 00'],
    ['bytes after the last record', '0c 00 00 00 01 01 00 00'],
    ['an offset delta that is not its position', '0c 00 00 02 01 01 00'],
    ['a negative offset delta', '0c 00 00 01 01 01 00'],
    ['a key length of −2', '0c 00 00 00 03 01 00'],
    ['a key beyond the record', '0c 00 00 00 08 01 00'],
    ['a key length of 2^31 − 1', '14 00 00 00 feffffff0f 01 00'],
    ['a value length of −2', '0c 00 00 00 01 03 00'],
    ['a value beyond the record', '0c 00 00 00 01 04 00'],
    ['a negative header count', '0c 00 00 00 01 01 01'],
    ['2^31 − 1 headers', '14 00 00 00 01 01 feffffff0f'],
    ['a header that is not there', '0c 00 00 00 01 01 02'],
    ['a null header key', '10 00 00 00 01 01 02 01 01'],
    ['a header key beyond the record', '10 00 00 00 01 01 02 08 01'],
    ['a header value beyond the record', '10 00 00 00 01 01 02 00 08'],
    ['a header value length of −2', '10 00 00 00 01 01 02 00 03'],
    ['a varint of six bytes', '16 00 00 808080808000 01 01 00'],
    ['a varlong of eleven bytes', '20 00 8080808080808080808000 00 01 01 00'],
    ['nothing but its length', '0c']
  ])('%s', (_name, hex) => {
    const rejection = rejectionOf(one(hex))
    expect(rejection.error.name).toBe('INVALID_RECORD')
  })

  test('the record at fault is named', () => {
    const builder = new RecordBatchBuilder()
    for (let i = 0; i < 5; i++) builder.append(record())
    const batch = builder.build()
    const third = 61 + ((batch.length - 61) / 5) * 3
    const rejection = rejectionOf(changed(batch, copy => copy.writeUInt8(0x7f, third + 4)))
    expect(rejection.recordErrors).toEqual([{ index: 3, message: expect.stringContaining('record 3: ') }])
  })

  test('a timestamp far outside the safe integer range', () => {
    // delta 2^63 − 1 and −2^63
    for (const delta of ['feffffffffffffffff01', 'ffffffffffffffffff01']) {
      const rejection = rejectionOf(one(`1e 00 ${delta} 00 01 01 00`))
      expect(rejection.error.name).toBe('INVALID_TIMESTAMP')
    }
  })
})

describe('random corruption', () => {
  const rules = [
    RULES,
    { ...RULES, timestampType: 'LogAppendTime' as const },
    { ...RULES, checkRecords: false, isCompacted: true }
  ]

  test('is accepted or rejected, and causes no other error', async () => {
    const flips = fc.array(fc.record({ at: fc.nat(10_000), value: fc.nat(255) }), { minLength: 1, maxLength: 5 })
    const kept = fc.record({ from: fc.nat(3), to: fc.nat(60) })
    await fc.assert(
      fc.property(
        fc.constantFrom(...CODECS),
        flips,
        kept,
        fc.tuple(fc.boolean(), fc.constantFrom(...rules)),
        (codec, bytes, cut, [isCrcRight, rule]) => {
          const good = batchOf(
            [record(), record({ value: Buffer.from('value '.repeat(90)) }), record({ timestamp: NOW_MS - 9 })],
            { codec }
          )
          const corrupted = Buffer.from(cut.from === 0 ? good.subarray(0, good.length - cut.to) : good)
          for (const { at, value } of bytes) corrupted[at % corrupted.length] = value
          if (isCrcRight && corrupted.length >= 61) {
            corrupted.writeInt32BE(corrupted.length - 12, 8)
            changed(corrupted, () => {}).copy(corrupted)
          }
          try {
            validateBatch(corrupted, 0, corrupted.length, rule)
          } catch (error) {
            if (!(error instanceof InvalidRecordError)) throw error
          }
        }
      ),
      { numRuns: 4000 }
    )
  })

  test('a batch that is accepted can be read', async () => {
    const flips = fc.array(fc.record({ at: fc.nat(10_000), value: fc.nat(255) }), { minLength: 1, maxLength: 3 })
    await fc.assert(
      fc.property(flips, bytes => {
        const corrupted = goodBatch()
        for (const { at, value } of bytes) corrupted[61 + (at % (corrupted.length - 61))] = value
        const batch = changed(corrupted, () => {})
        const isRejected = (() => {
          try {
            return validate(batch) === null
          } catch (error) {
            return error instanceof InvalidRecordError
          }
        })()
        if (!isRejected) expect(readRecords(batch)).toHaveLength(3)
      }),
      { numRuns: 3000 }
    )
  })
})
