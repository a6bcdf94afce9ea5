// The cache and read-ahead of remote segments, against a store with 50 ms of latency.
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { ManualClock } from '@streambus/testkit'
import { type ByteRange, SegmentObjectBuilder, type StoreError, segmentKey } from '@streambus/tiered-storage'
import { expect, test } from 'vitest'
import { RemoteMiss, type RemoteRange } from '../../src/replica/remote-tier.ts'
import { RemoteReader } from '../../src/tiered/remote-reader.ts'

const MIB = 1024 * 1024
const LATENCY_MS = 50
const LIMITS = { bytesMax: MIB, minOneBatch: true }
/** Four batches fill a chunk. */
const VALUE = Buffer.alloc(MIB / 4 - 100)

interface Shape {
  readonly segments: number
  /** The number of single-record batches per segment. */
  readonly batches: number
  readonly value?: Buffer
  readonly timestampOf?: (offset: number) => number
  readonly epochOf?: (offset: number) => number
}

class Bench {
  readonly clock = new ManualClock()
  readonly objects = new Map<string, Buffer>()
  readonly gets: ByteRange[] = []
  readonly failures: StoreError[] = []
  readonly reader: RemoteReader
  peakBytes = 0

  constructor(bytesMax = 128 * MIB, bytesPerSecond = Number.POSITIVE_INFINITY) {
    const get = async (key: string, range: ByteRange): Promise<Buffer> => {
      this.gets.push(range)
      this.peakBytes = Math.max(this.peakBytes, this.reader.cachedBytes)
      await new Promise<void>(resolve => void this.clock.after(LATENCY_MS, resolve))
      return (this.objects.get(key) as Buffer).subarray(range.start, range.start + range.length)
    }
    this.reader = new RemoteReader({
      stores: { readFrom: (_origin, read) => read({ get } as never) },
      reporter: { cacheRead() {}, downloadFailed: (_partition, _key, error) => void this.failures.push(error) },
      clock: this.clock,
      bytesMax,
      bytesPerSecond: () => bytesPerSecond
    })
  }

  get downloadedBytes(): number {
    return this.gets.reduce((sum, { length }) => sum + length, 0)
  }

  partition(shape: Shape, index = 0): RemoteRange {
    const { batches, value = VALUE, timestampOf = offset => offset, epochOf = () => 0 } = shape
    const id = { topicId: 'AAAAAAAAAAAAAAAAAAAAAQ', index }
    const segments = Array.from({ length: shape.segments }, (_, sequence) => {
      const builder = new SegmentObjectBuilder(id, sequence * batches)
      for (let offset = sequence * batches; offset < (sequence + 1) * batches; offset++) {
        const records = new RecordBatchBuilder().append({ key: null, value, timestamp: timestampOf(offset) })
        builder.add(records.build({ baseOffset: offset, leaderEpoch: epochOf(offset) }))
      }
      const { parts, summary } = builder.finish([])
      const segment = { ...summary, sequence, nonce: 0 }
      this.objects.set(segmentKey(id, segment), Buffer.concat(parts))
      return segment
    })
    return { topic: 't', ...id, segments, startOffset: 0, endOffset: shape.segments * batches }
  }

  async pass(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += LATENCY_MS) {
      await new Promise(setImmediate)
      this.clock.advance(LATENCY_MS)
    }
    await new Promise(setImmediate)
  }

  /** Polls, as a client that never waits. Throws the failure that the reader reports. */
  async loaded<T>(attempt: () => T): Promise<T> {
    for (let polls = 0; polls < 1_000; polls++) {
      const result = orMiss(attempt)
      if (!(result instanceof RemoteMiss)) return result
      if (result.failure !== null) throw result.failure
      await this.pass(LATENCY_MS)
    }
    throw new Error('no progress')
  }

  /** Reads the ranges concurrently to their ends, each at most `burst` times per round trip. Returns the time. */
  async readAll(ranges: readonly RemoteRange[], burst = Number.POSITIVE_INFINITY, limits = LIMITS): Promise<number> {
    const startMs = this.clock.monotonicMs()
    const left = ranges.map(range => ({ ...range }))
    while (left.some(range => range.startOffset < range.endOffset)) {
      for (const range of left) {
        for (let count = 0; count < burst && range.startOffset < range.endOffset; count++) {
          const read = orMiss(() => this.reader.read(range, limits))
          if (read instanceof RemoteMiss) break
          expect(Number(read.batches.readBigInt64BE(0))).toBe(range.startOffset)
          range.startOffset = read.nextOffset
        }
      }
      await this.pass(LATENCY_MS)
      expect(this.clock.monotonicMs() - startMs).toBeLessThan(60_000)
    }
    return this.clock.monotonicMs() - startMs
  }
}

function orMiss<T>(attempt: () => T): T | RemoteMiss {
  try {
    return attempt()
  } catch (error) {
    if (error instanceof RemoteMiss) return error
    throw error
  }
}

const bytesOf = (ranges: readonly RemoteRange[]): number =>
  ranges.flatMap(({ segments }) => segments).reduce((sum, each) => sum + each.sizeBytes + each.indexBytes, 0)

test('a sequential reader gets large parallel requests across segments, and each byte once', async () => {
  const bench = new Bench()
  const range = bench.partition({ segments: 4, batches: 64 })
  expect((await bench.readAll([range])) / LATENCY_MS).toBeLessThanOrEqual(8)
  expect(bench.downloadedBytes).toBe(bytesOf([range]))
  expect(bench.gets.length).toBeLessThan(24)
  await bench.pass(41_000)
  expect([bench.reader.cachedBytes, bench.clock.timerCount]).toEqual([0, 0])
})

test('many cold readers stay within the limit and do not evict unread data (KAFKA-19763)', async () => {
  const bench = new Bench(4 * MIB)
  const ranges = Array.from({ length: 16 }, (_, index) => bench.partition({ segments: 1, batches: 8 }, index))
  await bench.readAll(ranges, 1, { bytesMax: 1, minOneBatch: true })
  expect(bench.peakBytes).toBeLessThanOrEqual(4 * MIB)
  expect(bench.downloadedBytes).toBe(bytesOf(ranges))
})

test('readers that have left, and a batch larger than the cache, do not block the others', async () => {
  const bench = new Bench(4 * MIB)
  const abandoned = bench.partition({ segments: 1, batches: 32 }, 1)
  await bench.loaded(() => bench.reader.timestampNear(abandoned))
  for (let startOffset = 0; startOffset < 32; startOffset += 4)
    orMiss(() => bench.reader.prepare({ ...abandoned, startOffset }))
  const large = bench.partition({ segments: 1, batches: 2, value: Buffer.alloc(5 * MIB) })
  expect(await bench.readAll([large])).toBeLessThan(20_000)
})

test('a corrupt chunk is never served, backs off, spares its neighbors, and is read after a repair', async () => {
  const bench = new Bench()
  const range = bench.partition({ segments: 1, batches: 32 })
  const [object] = bench.objects.values()
  const flip = (): number => (object as Buffer).writeUInt8((object as Buffer).readUInt8(5.5 * MIB) ^ 1, 5.5 * MIB)
  flip()
  await bench.readAll([{ ...range, endOffset: 20 }])
  await bench.readAll([{ ...range, startOffset: 24 }])
  const read = () => bench.reader.read({ ...range, startOffset: 20 }, LIMITS)
  await expect(bench.loaded(read)).rejects.toThrow('CRC mismatch in offsets 20 to 23')
  for (let polls = 0; polls < 200; polls++) {
    expect(read).toThrow('CRC mismatch')
    await bench.pass(LATENCY_MS)
  }
  expect(bench.failures.length).toBeLessThan(10)
  flip()
  await bench.pass(5_000)
  orMiss(read)
  await bench.pass(LATENCY_MS)
  expect(read().nextOffset).toBe(24)
})

test('a failed read-ahead request withholds only its corrupt chunk', async () => {
  const bench = new Bench()
  const range = bench.partition({ segments: 1, batches: 32 })
  for (const object of bench.objects.values()) object.fill(1, 4.5 * MIB, 4.5 * MIB + 9)
  let startOffset = 0
  const readOn = async (): Promise<never> => {
    for (;;) startOffset = (await bench.loaded(() => bench.reader.read({ ...range, startOffset }, LIMITS))).nextOffset
  }
  await expect(readOn()).rejects.toThrow('CRC mismatch')
  expect(startOffset).toBe(16)
})

test('downloads keep to the rate limit', async () => {
  const bench = new Bench(128 * MIB, 2 * MIB)
  const tookMs = await bench.readAll([bench.partition({ segments: 1, batches: 48 })])
  expect(tookMs).toBeGreaterThan(3_000)
  expect(tookMs).toBeLessThan(6_000)
})

test('searches ignore deleted and truncated offsets, and download only their candidates', async () => {
  const bench = new Bench()
  const value = Buffer.alloc(1)
  const timestampOf = (offset: number): number => ({ 1: 900, 45: 500, 77: 500, 98: 800 })[offset] ?? offset
  const whole = bench.partition({ segments: 10, batches: 10, value, timestampOf })
  const range = { ...whole, startOffset: 2, endOffset: 97 }
  const { reader } = bench
  expect(await bench.loaded(() => reader.findTimestamp(range, 300))).toMatchObject({ offset: 45, timestamp: 500 })
  expect(bench.gets).toHaveLength(4)
  expect(await bench.loaded(() => reader.findMaxTimestamp(range, 0))).toMatchObject({ offset: 45, timestamp: 500 })
  expect(reader.findMaxTimestamp(range, 501)).toBeNull()
  expect(reader.findTimestamp(range, 501)).toBeNull()
  expect(reader.read({ ...range, startOffset: 95 }, LIMITS).nextOffset).toBe(97)
})

test('an epoch ends where the next one that has records begins', async () => {
  const bench = new Bench()
  const epochOf = (offset: number): number => (offset >= 35 ? 6 : offset >= 12 ? 2 : 1)
  const value = Buffer.alloc(1)
  const whole = bench.partition({ segments: 4, batches: 10, value, epochOf })
  const endOf = (epoch: number) => bench.loaded(() => bench.reader.epochEnd(whole, epoch))
  expect([await endOf(0), await endOf(1), await endOf(3), await endOf(6)]).toEqual([
    { epoch: 0, endOffset: 0 },
    { epoch: 1, endOffset: 12 },
    { epoch: 2, endOffset: 35 },
    null
  ])
})

test('stop wakes the waiting readers and leaves no timer', async () => {
  const bench = new Bench()
  const range = bench.partition({ segments: 1, batches: 1 })
  let wakes = 0
  const miss = orMiss(() => bench.reader.prepare(range)) as RemoteMiss
  miss.notify({ wake: () => void wakes++ })
  bench.reader.stop()
  await bench.pass(LATENCY_MS)
  expect([wakes, bench.clock.timerCount, bench.reader.cachedBytes]).toEqual([1, 0, 0])
  expect(() => bench.reader.prepare(range)).toThrow('stopping')
})

test('what was read ahead for a reader that has stopped does not keep the next one from reading ahead', async () => {
  const bench = new Bench(16 * MIB)
  const [stopped, next] = [0, 1].map(index => bench.partition({ segments: 1, batches: 128 }, index))
  for (let startOffset = 0; startOffset < 16; startOffset += 4)
    await bench.loaded(() => bench.reader.read({ ...(stopped as RemoteRange), startOffset }, LIMITS))
  await bench.pass(2_000)
  expect((await bench.readAll([next as RemoteRange])) / LATENCY_MS).toBeLessThan(16)
})
