import { buffer } from 'node:stream/consumers'
import { createZstdCompress } from 'node:zlib'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { expectedGzipBytes, firstZstdFrame } from '../../src/compression/expected-size.ts'
import { lz4Decompress } from '../../src/compression/lz4.ts'
import { javascriptLz4 } from '../../src/compression/lz4-block.ts'
import { nativeSnappy } from '../../src/compression/snappy.ts'
import { zstdFrames } from '../../src/compression/zlib.ts'
import { CorruptCompressedData, compress, DecompressedTooLarge, decompress } from '../../src/records/index.ts'
import { anyInput, largeInput } from './inputs.ts'

const expectedZstdBytes = (bytes: Buffer) => firstZstdFrame(bytes).expectedBytes

const SIZE = 34_000_000
const INPUT = (): Buffer => Buffer.alloc(SIZE, largeInput(1000))

describe.each(['gzip', 'snappy', 'lz4', 'zstd'] as const)('%s', codec => {
  test('a large output is complete, and its limit is exact', () => {
    const input = INPUT()
    const compressed = compress(codec, input)
    for (const limit of [SIZE, 2 ** 30]) {
      const output = decompress(codec, compressed, limit)
      expect(output.equals(input)).toBe(true)
      expect(output.buffer.byteLength).toBeLessThan(SIZE + 256 * 1024)
    }
    expect(() => decompress(codec, compressed, SIZE - 1)).toThrow(DecompressedTooLarge)
    expect(() => decompress(codec, compressed.subarray(0, -9), SIZE)).toThrow(CorruptCompressedData)
  })

  test('an output of 8 MiB gets a buffer that glibc maps separately', () => {
    const input = Buffer.alloc(8 * 1024 * 1024, 'abc')
    const output = decompress(codec, compress(codec, input), SIZE)
    expect(output.equals(input)).toBe(true)
    expect(output.buffer.byteLength).toBe(32 * 1024 * 1024)
  })
})

test('a large LZ4 frame allocates no buffer for each block', () => {
  const blocks = { ...javascriptLz4(), decompress: () => expect.unreachable() }
  expect(lz4Decompress(compress('lz4', INPUT()), SIZE, blocks)).toHaveLength(SIZE)
})

test('a large raw snappy block, as librdkafka writes it, is complete', () => {
  const input = INPUT()
  const block = nativeSnappy().compress(input)
  expect(decompress('snappy', block, SIZE).equals(input)).toBe(true)
  expect(() => decompress('snappy', block.subarray(0, -9), SIZE)).toThrow(CorruptCompressedData)
})

test('the expected size is exact for gzip, and at most a block too high for zstd', async () => {
  await fc.assert(
    fc.property(anyInput, input => {
      expect(expectedGzipBytes(compress('gzip', input))).toBe(input.length)
      const excess = expectedZstdBytes(compress('zstd', input)) - input.length
      expect(excess).toSatisfy(bytes => bytes >= 0 && bytes < 128 * 1024)
    })
  )
})

test('a gzip trailer cannot declare more than its member can hold', () => {
  expect(expectedGzipBytes(Buffer.alloc(20, 0xff))).toBe(20 * 1032)
})

test('zstd frames of many small blocks get no large buffer', async () => {
  const stream = createZstdCompress()
  const frame = buffer(stream)
  for (let i = 0; i < 100; i++) {
    stream.write(`record ${i} `.repeat(20))
    await new Promise<void>(resolve => stream.flush(resolve))
  }
  stream.end()
  const bytes = await frame
  expect(expectedZstdBytes(bytes)).toBeGreaterThan(8 * 1024 * 1024)
  expect(decompress('zstd', bytes, 2 ** 30).buffer.byteLength).toBeLessThan(1024 * 1024)
})

test('zstd data is complete only at the end of a frame, whatever Node reports', () => {
  const { zstdCompressSync, constants } = process.getBuiltinModule('node:zlib')
  const frames = [
    Buffer.from('5a2a4d180100000007', 'hex'),
    zstdCompressSync('a'.repeat(300_000), { params: { [constants.ZSTD_c_checksumFlag]: 1 } }),
    zstdCompressSync('some text')
  ]
  const bytes = Buffer.concat(frames)
  const ends = frames.map((_, index) => Buffer.concat(frames.slice(0, index + 1)).length)
  expect([...zstdFrames(bytes)]).toEqual(frames)
  for (let length = 0; length < bytes.length; length++)
    if (!ends.includes(length)) expect(() => [...zstdFrames(bytes.subarray(0, length))]).toThrow('unexpected end')
})
