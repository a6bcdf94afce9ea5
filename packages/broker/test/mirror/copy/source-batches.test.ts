import { asRecordBatches, RecordBatchBuilder, stampOffsetAndEpoch } from '@streambus/protocol/records'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { legacyMessages } from '../../../../../tests/sim/kit/legacy-messages.ts'
import { fillerBefore, isContradiction, selectBatches } from '../../../src/mirror/copy/source-batches.ts'
import { sourceEpochAt, withEpochStarts } from '../../../src/mirror/copy/source-epochs.ts'
import { prepareImport } from '../../../src/replica/mirrored/imported-batches.ts'

function batchAt(offset: number, epoch = 0, value = 'a'): Buffer {
  const builder = new RecordBatchBuilder().append({ key: null, value: Buffer.from(value), timestamp: 1 })
  const batch = builder.build({ producerId: 7, producerEpoch: 0, baseSequence: 0 })
  stampOffsetAndEpoch(batch, 0, offset, epoch)
  return batch
}

test('a response of any length yields its whole new batches, with their gaps and epochs', async () => {
  const steps = fc.array(fc.tuple(fc.constantFrom(1, 1, 1, 3), fc.nat(1)), { maxLength: 10 })
  await fc.assert(
    fc.property(steps, fc.nat(700), fc.nat(4), (increments, length, logEndOffset) => {
      let [offset, epoch] = [-1, 0]
      const log = increments.map(([offsets, epochs]) => [(offset += offsets), (epoch += epochs)] as const)
      const bytesOf = (batches: typeof log): Buffer => Buffer.concat(batches.map(each => batchAt(...each)))
      const wanted = log.slice(0, Math.floor(length / batchAt(0).length)).filter(([at]) => at >= logEndOffset)
      const { bytes, hasGap, epochStarts } = selectBatches(bytesOf(log).subarray(0, length), logEndOffset)
      expect(bytes).toEqual(bytesOf(wanted))
      expect(hasGap).toBe(wanted.some(([at], i) => at !== logEndOffset + i))
      const epochs = withEpochStarts([], epochStarts, 0)
      expect(wanted.map(([at]) => [at, sourceEpochAt(epochs, at, 0)])).toEqual(wanted)
    })
  )
})

test("a replica's batches keep their source epoch when a leader with a shorter log stores another", () => {
  const first = withEpochStarts([], [{ epoch: 5, offset: 0 }], 1)
  expect(withEpochStarts(first, [{ epoch: 5, offset: 100 }], 2)).toBe(first)
  const epochs = withEpochStarts(first, [{ epoch: 6, offset: 105 }], 2)
  expect([1, 2].map(localEpoch => sourceEpochAt(epochs, 109, localEpoch))).toEqual([5, 6])
})

test('a converted message contradicts the copy by its records, not by its bounds or its compressed bytes', () => {
  const converted = (codec: 'gzip' | 'lz4', offsets: readonly number[], value = 'a'): Buffer => {
    const records = offsets.map(offset => ({ offset, timestamp: 1, key: null, value: Buffer.from(value) }))
    return asRecordBatches(legacyMessages(1, codec, records), 0)
  }
  const copied = converted('gzip', [3, 4, 5])
  const harmless = [converted('lz4', [3, 4, 5]), converted('gzip', [4, 5]), converted('gzip', [5, 6])]
  expect(harmless.filter(batch => isContradiction(copied, batch))).toEqual([])
  expect(isContradiction(copied, converted('gzip', [5], 'b'))).toBe(true)
})

test('only an intact batch with other records contradicts the copy', () => {
  const copied = prepareImport(batchAt(3), 3, 9)
  const harmless = [batchAt(3), batchAt(4, 0, 'b'), fillerBefore(4), batchAt(3).fill(9, 66)]
  expect(harmless.filter(batch => isContradiction(copied, batch))).toEqual([])
  expect(isContradiction(copied, batchAt(3, 0, 'b'))).toBe(true)
})
