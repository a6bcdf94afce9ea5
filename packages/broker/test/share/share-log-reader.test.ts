// How a share partition handles corrupt, aborted and scattered batches.
import { withFile } from '@streambus/base'
import { errorByCode } from '@streambus/protocol'
import {
  ATTRIBUTES_AT,
  CONTROL_BIT,
  RECORDS_START,
  readBaseOffset,
  recompressBatch,
  walkBatches
} from '@streambus/protocol/records'
import { expect, test, vi } from 'vitest'
import { ShareLogReader, WindowCache } from '../../src/share/share-log-reader.ts'
import { batchOf } from '../replica/replication/replicas.ts'
import { firstOf, openShareFixture, plain, range } from './share-fixture.ts'

test.each([
  ['the control flag', ATTRIBUTES_AT + 1, CONTROL_BIT],
  ['the lowest bit of the base offset', 7, 1],
  ['a higher bit of the base offset', 6, 1],
  ['a record', RECORDS_START + 6, 1]
])('a flipped bit in %s stops delivery, and skips no record', async (_name, position, bit) => {
  const fixture = await openShareFixture()
  for (const _ of range(0, 3)) await fixture.add(plain(10))
  const { log } = fixture.plane.leader('t').replica
  const read = log.read.bind(log)
  const spy = vi.spyOn(log, 'read').mockImplementation(options => {
    const result = read(options)
    const buffer = result.buffer as Buffer
    walkBatches(buffer, at => {
      if (readBaseOffset(buffer, at) === 10) buffer.writeUInt8(buffer.readUInt8(at + position) ^ bit, at + position)
    })
    return result
  })
  const a = await fixture.member('a')
  expect(await a.fetch()).toEqual(range(0, 10))
  expect(errorByCode(firstOf(await a.send()).errorCode).name).toBe('KAFKA_STORAGE_ERROR')
  spy.mockRestore()
  expect(await a.fetch()).toEqual(range(10, 30))
})

test.each([1, 2])('a base offset below the read offset is a storage error, in the first of %i batches', async count => {
  const fixture = await openShareFixture()
  const a = await fixture.member('a')
  await fixture.add(plain(16))
  expect(await a.fetch()).toEqual(range(0, 16))
  const { log } = fixture.plane.leader('t').replica
  const read = log.read.bind(log)
  const spy = vi.spyOn(log, 'read').mockImplementation(options => {
    const result = read(options)
    result.buffer?.writeBigInt64BE(0n, 0)
    return result
  })
  for (const _ of range(0, count)) await fixture.add(plain(4))
  expect(errorByCode(firstOf(await a.send()).errorCode).name).toBe('KAFKA_STORAGE_ERROR')
  spy.mockRestore()
  expect(await a.fetch()).toEqual(range(16, 16 + 4 * count))
})

async function openWithOpenTransaction() {
  const fixture = await openShareFixture({ isReadCommitted: true })
  const leader = fixture.plane.leader('t')
  const producer = { producerId: 7, producerEpoch: 0 }
  await fixture.add(plain(64))
  await fixture.add(['aborted'], { ...producer, baseSequence: 0, isTransactional: true })
  await fixture.add(['after'])
  const abort = (): Promise<void> => {
    leader.commitLater(leader.appendMarker({ ...producer, isCommit: false, coordinatorEpoch: 0, timestamp: 1 }))
    return fixture.settle()
  }
  return { fixture, abort, a: await fixture.member('a'), log: leader.replica.log }
}

test('read_committed skips a cached batch whose transaction was aborted later', async () => {
  const { abort, a } = await openWithOpenTransaction()
  expect(await a.fetch()).toEqual(range(0, 64))
  await abort()
  expect(await a.fetch()).toEqual([65])
})

test('read_committed skips a cached batch whose transaction compaction has forgotten', async () => {
  const { abort, a, log } = await openWithOpenTransaction()
  await abort()
  expect(await a.fetch({ maxRecords: 64 })).toEqual(range(0, 64))
  vi.spyOn(log, 'abortedTransactions').mockReturnValue([])
  expect(await a.fetch()).toEqual([65])
})

test('one acquisition decompresses a bounded number of batches', async () => {
  const fixture = await openShareFixture({ isDelayEnabled: true })
  for (const _ of range(0, 24)) await fixture.add([{ delay: 1000 }, 'x'.repeat(1_000_000)], { codec: 'lz4' })
  const a = await fixture.member('a')
  for (let count = 0; count < 24;) count += (await a.fetch({ maxWaitMs: 100 })).length
  await fixture.advance(1000)
  expect((await a.fetch()).length).toSatisfy(count => count > 0 && count < 24)
})

/** Three batches of four records. The batch `index` gets base offset 0 in the file. */
async function openWithLowBaseOffset(index: number) {
  const fixture = await openShareFixture()
  for (const _ of range(0, 3)) await fixture.add(plain(4))
  const { replica } = fixture.plane.leader('t')
  const { path, sizeBytes } = replica.log.activeSegment
  withFile(fixture.plane.disk, path, {}, file => file.write([Buffer.alloc(8)], (index * sizeBytes) / 3))
  return new ShareLogReader(replica, new WindowCache())
}

test.each([1, 2])('batch %i is not taken for a gap if its base offset in the file is too low', async index => {
  const reader = await openWithLowBaseOffset(index)
  expect(() => reader.from(4 * index, false)).toThrow('overlap')
  expect(() => reader.find(4 * index + 1)).toThrow('overlap')
})

test('a search moves past offsets at the log end that no segment has', async () => {
  const fixture = await openShareFixture()
  await fixture.add(plain(4))
  const { replica } = fixture.plane.leader('t')
  const emptyRead = { buffer: null, late: null, bytes: 0, nextOffset: 0, release() {} }
  vi.spyOn(replica.log, 'read').mockReturnValue(emptyRead)
  expect(new ShareLogReader(replica, new WindowCache()).from(0, false)).toEqual({ first: null, nextOffset: 4 })
})

test('a batch above the cache limit stays cached only while it is being read', async () => {
  const fixture = await openShareFixture()
  const { replica } = fixture.plane.leader('t')
  const large = recompressBatch(batchOf('x'.repeat(17 * 1024 * 1024)), 'zstd', Number.MAX_SAFE_INTEGER)
  await fixture.plane
    .leader('t')
    .appendLarge(large, 12, async () => ({ checkedMaxTimestamp: 0, recompressed: undefined }))
  const reader = new ShareLogReader(replica, new WindowCache())
  const cached = reader.find(0)?.batch
  for (const _ of range(0, 4)) {
    await fixture.advance(4000)
    expect(reader.find(0)?.batch === cached).toBe(true)
  }
  await fixture.advance(5000)
  expect(reader.find(0)?.batch === cached).toBe(false)
  reader.clear()
})
