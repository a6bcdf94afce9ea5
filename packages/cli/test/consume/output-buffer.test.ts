import { PassThrough } from 'node:stream'
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { readBuffered } from '../../../../tools/read-buffered.ts'
import { OutputBuffer } from '../../src/output/records.ts'
import { Sink } from '../../src/sink.ts'

const piece = fc.oneof(
  fc.uint8Array({ maxLength: 40 }),
  fc.integer({ min: 100_000, max: 600_000 }).map(length => new Uint8Array(length).fill(length % 251))
)

it('writes all bytes in order, for any sizes and flushes', async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(piece, fc.boolean()), { maxLength: 20 }), pieces => {
      const stream = new PassThrough({ highWaterMark: 1 << 30 })
      const output = new OutputBuffer(new Sink(stream))
      for (const [bytes, mustFlush] of pieces) {
        const given = Buffer.from(bytes)
        output.bytes(given)
        given.fill(0)
        output.byte(10)
        if (mustFlush) output.flush()
      }
      output.bytes(null)
      output.flush()
      const expected = Buffer.concat(pieces.flatMap(([bytes]) => [bytes, Uint8Array.of(10)]))
      expect(expected.equals(readBuffered(stream))).toBe(true)
    }),
    { numRuns: 50 }
  )
})
