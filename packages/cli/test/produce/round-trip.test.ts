/** `produce --format json` restores the records that `consume --json` prints. */

import { PassThrough } from 'node:stream'
import { BatchWriter, walkRecords } from '@streambus/client'
import { type BatchRecord, RecordBatchBuilder, readRecords } from '@streambus/protocol/records'
import { ManualClock } from '@streambus/testkit'
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { readBuffered } from '../../../../tools/read-buffered.ts'
import { jsonPrinter, OutputBuffer } from '../../src/output/records.ts'
import { lineRecords } from '../../src/produce/line-records.ts'
import { TextLines } from '../../src/produce/text-lines.ts'
import { Sink } from '../../src/sink.ts'

const bytes = fc.oneof(
  fc.constant(null),
  fc.uint8Array({ maxLength: 40 }).map(array => Buffer.from(array)),
  fc.string({ unit: 'binary' }).map(text => Buffer.from(text)),
  fc.constantFrom('', '\uFEFF', 'a\r\n', '\u2028', '__proto__').map(text => Buffer.from(text))
)
const header = fc.record({ key: fc.string({ unit: 'grapheme' }), value: bytes })
const record = fc.record({
  key: bytes,
  value: bytes,
  headers: fc.array(header, { maxLength: 4 }),
  timestamp: fc.oneof(fc.constant(-1), fc.integer({ min: 0, max: 8.64e15 }))
})

function print(batch: Buffer, partition: number): Buffer {
  const stream = new PassThrough({ highWaterMark: 1 << 30 })
  const output = new OutputBuffer(new Sink(stream))
  const printRecord = jsonPrinter(output, 't')
  walkRecords(batch, each => {
    printRecord(each, partition)
    return true
  })
  output.flush()
  return readBuffered(stream)
}

function plain(records: readonly BatchRecord[]): unknown[] {
  return records.map(({ key, value, headers, timestamp }) => ({ key, value, headers, timestamp }))
}

it('keys, values, headers, nulls, times and partitions go through JSON unchanged', async () => {
  await fc.assert(
    fc.property(
      fc.array(record, { minLength: 1, maxLength: 20 }),
      fc.nat({ max: 100 }),
      fc.integer({ min: 1, max: 200 }),
      (records, partition, chunkBytes) => {
        const builder = new RecordBatchBuilder()
        for (const each of records) builder.append(each)
        const text = print(builder.build(), partition)
        const writer = new BatchWriter({ codec: 'none', identity: null, headers: [], clock: new ManualClock() })
        const partitions = new Set<number | null | undefined>()
        const notice = (message: string): never => expect.fail(message)
        const rules = { format: 'json', key: null, separator: null, nullText: null, notice } as const
        const lines = lineRecords(rules, (key, value, extras) => {
          writer.append(key, value, extras)
          partitions.add(extras?.partition)
        })
        const input = new TextLines({ take: (...line) => lines.take(...line), notice, isBinary: false })
        for (let at = 0; at < text.length; at += chunkBytes) input.push(text.subarray(at, at + chunkBytes))
        input.end()
        expect(plain(readRecords(writer.seal().bytes))).toEqual(plain(readRecords(builder.build())))
        expect([...partitions]).toEqual([partition])
      }
    )
  )
})
