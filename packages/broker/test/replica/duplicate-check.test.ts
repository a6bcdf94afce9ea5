import { DiskError } from '@streambus/base'
import { RECORDS_START } from '@streambus/protocol/records'
import { LogCorrupt, SegmentOffline } from '@streambus/storage-log'
import { expect, test, vi } from 'vitest'
import { batchOf, type DataPlaneOptions, openDataPlane } from '../data-plane.ts'

async function setup(isTransactional = false, options: DataPlaneOptions = {}) {
  const plane = await openDataPlane(options)
  await plane.createTopic('t')
  const leader = plane.leader('t')
  const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0, isTransactional }
  function append(values: readonly string[], timestamp: number, codec: 'none' | 'gzip' = 'none'): string {
    try {
      const { isDuplicate } = leader.appendFromClient(batchOf(values, { ...producer, codec }, timestamp), 9, -1)
      return isDuplicate ? 'duplicate' : 'appended'
    } catch (error) {
      return (error as { errorName: string }).errorName
    }
  }
  expect(append(['a', 'b'], 1)).toBe('appended')
  return { plane, leader, append }
}

test('a retry keeps its records or its timestamps', async () => {
  const { append } = await setup()
  const retries = [append(['a', 'b'], 1), append(['a', 'b'], 2, 'gzip'), append(['x', 'y'], 1)]
  expect(retries).toEqual(['duplicate', 'duplicate', 'duplicate'])
})

test("with LogAppendTime, the producer's timestamps identify a retry", async () => {
  const { plane, append } = await setup(false, { settings: { messageTimestampType: 'LogAppendTime' } })
  plane.clock.advance(100)
  const attempts = [append(['x', 'y'], 1), append(['a', 'b'], 2), append(['a', 'c'], 2)]
  expect(attempts).toEqual(['duplicate', 'duplicate', 'OUT_OF_ORDER_SEQUENCE_NUMBER'])
})

test.each([
  [false, 'OUT_OF_ORDER_SEQUENCE_NUMBER'],
  [true, 'UNKNOWN_PRODUCER_ID']
])('other records with the same sequence numbers are rejected (transactional: %s)', async (isTransactional, error) => {
  const { append } = await setup(isTransactional)
  expect([append(['a', 'c'], 2), append(['a', 'c'], 2, 'gzip')]).toEqual([error, error])
})

test('a batch whose original is deleted is a duplicate', async () => {
  const { plane, leader, append } = await setup()
  leader.replica.log.requestSync()
  await plane.settle()
  expect(leader.deleteRecordsBefore(2)).toBe(2)
  expect(append(['a', 'c'], 2)).toBe('duplicate')
})

test.each([
  ['length', RECORDS_START],
  ['value', RECORDS_START + 6]
])('a batch whose original has a corrupt record %s is a duplicate', async (_, position) => {
  const { leader, append } = await setup()
  const { log } = leader.replica
  const read = log.read.bind(log)
  vi.spyOn(log, 'read').mockImplementation(options => {
    const result = read(options)
    result.buffer?.writeUInt8(0x7e, position)
    return result
  })
  expect(append(['a', 'b'], 2)).toBe('duplicate')
})

const EMFILE = new DiskError({ code: 'EMFILE', operation: 'open', path: '0.log' })

test.each([EMFILE, new SegmentOffline('0.log', EMFILE)])('a batch must be retried after a $name', async error => {
  const { leader, append } = await setup()
  const read = vi.spyOn(leader.replica.log, 'read').mockImplementation(() => {
    throw error
  })
  const attempts = () => [append(['a', 'c'], 2), append(['a', 'b'], 2)]
  expect(attempts()).toEqual(['KAFKA_STORAGE_ERROR', 'KAFKA_STORAGE_ERROR'])
  read.mockRestore()
  expect(attempts()).toEqual(['OUT_OF_ORDER_SEQUENCE_NUMBER', 'duplicate'])
})

test('a segment that is offline because it is corrupt does not block retries', async () => {
  const { leader, append } = await setup()
  const corruption = new LogCorrupt({ path: '0.log', position: 0, reason: 'a wrong length', quarantined: null })
  vi.spyOn(leader.replica.log, 'read').mockImplementation(() => {
    throw new SegmentOffline('0.log', corruption)
  })
  expect(append(['a', 'b'], 2)).toBe('duplicate')
})
