import { RecordBatchBuilder } from '@streambus/protocol/records'
import { Ballast, Log, OffsetOutOfRange, SILENT_LOG_REPORTER } from '@streambus/storage-log'
import { ManualClock, MemoryDisk } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { Leadership } from '../../src/replica/leadership.ts'
import { DirectoryState } from '../../src/replica/log-dirs/directory-state.ts'
import { SILENT_PARTITION_REPORTER } from '../../src/replica/partition-reporter.ts'
import { Replica } from '../../src/replica/replica.ts'
import { TOPIC_DEFAULTS } from '../bare-broker.ts'

// Each test is named after the deliberately injected bug in tests/mutation/mutants that it detects.

/** A partition with the `synced` flush policy, on a disk whose fsyncs the test completes explicitly. */
function setup() {
  const disk = new MemoryDisk({ syncs: 'manual' })
  disk.makeDirectory('/data')
  const clock = new ManualClock()
  const log = Log.open({
    disk,
    directory: '/data/orders-0',
    config: TOPIC_DEFAULTS.log,
    clock,
    reporter: SILENT_LOG_REPORTER,
    cleanStart: false,
    onFatal: error => {
      throw error
    }
  })
  const replica = new Replica({
    topic: 'orders',
    topicId: 'id',
    index: 0,
    log,
    settings: TOPIC_DEFAULTS,
    clock,
    reporter: SILENT_PARTITION_REPORTER.forTopic('t'),
    directory: new DirectoryState('/data', new Ballast(disk, '/data'))
  })
  const leader = new Leadership(replica, 0)
  const answered: number[] = []
  const produce = (): void => {
    const bytes = new RecordBatchBuilder().append({ key: null, value: Buffer.from('v'), timestamp: 1 }).build()
    const appended = leader.appendFromClient(bytes, 11)
    const committed = (): void => void answered.push(appended.lastOffset)
    leader.whenCommitted(appended, 1000, { committed, failed() {} })
  }
  return { disk, replica, leader, answered, produce }
}

test('planted: a written batch is committed at once under the synced policy', () => {
  const { disk, answered, produce } = setup()
  produce()
  expect(answered).toEqual([])
  disk.completeSyncs()
  expect(answered).toEqual([0])
})

test('planted: writes are acknowledged up to the log end under the synced policy', () => {
  const { disk, answered, produce } = setup()
  produce()
  produce()
  disk.completeSyncs(1)
  expect(answered).toEqual([0])
  disk.completeSyncs(1)
  expect(answered).toEqual([0, 1])
})

test('planted: the high watermark is the log end under the synced policy', () => {
  const { disk, replica, leader, produce } = setup()
  produce()
  produce()
  disk.completeSyncs(1)
  expect([
    replica.highWatermark,
    leader.read({ fromOffset: 1, bytesMax: 1000, minOneBatch: true }, 'uncommitted').buffer
  ]).toEqual([1, null])
})

test('planted: the high watermark falls when the flush policy changes', () => {
  const { disk, replica, produce } = setup()
  replica.updateSettings({ ...TOPIC_DEFAULTS, flushPolicy: 'os' })
  produce()
  replica.log.requestSync()
  produce()
  expect([replica.highWatermark, disk.pendingSyncs]).toEqual([2, 1])
  replica.updateSettings(TOPIC_DEFAULTS)
  // The fsync in flight covers only the first batch.
  disk.completeSyncs(1)
  expect(replica.highWatermark).toBe(2)
})

test('planted: records above the high watermark can be deleted', () => {
  const { disk, replica, leader, produce } = setup()
  produce()
  expect(() => leader.deleteRecordsBefore(1)).toThrow(OffsetOutOfRange)
  expect(replica.log.logStartOffset).toBe(0)
  disk.completeSyncs()
  expect(leader.deleteRecordsBefore(1)).toBe(1)
})

const PRODUCER = { producerId: 7, producerEpoch: 0 }
const MARKER = { ...PRODUCER, isCommit: false, coordinatorEpoch: 0, timestamp: 1 }

function transactional(baseSequence = 0): Buffer {
  const builder = new RecordBatchBuilder().append({ key: null, value: Buffer.from('v'), timestamp: 1 })
  return builder.build({ ...PRODUCER, baseSequence, isTransactional: true })
}

test('planted: a transaction counts as decided before its marker is committed', () => {
  const { disk, replica, leader } = setup()
  leader.commitLater(leader.appendFromClient(transactional(), 11, -1))
  disk.completeSyncs()
  leader.commitLater(leader.appendMarker(MARKER))
  expect([replica.highWatermark, replica.lastStableOffset]).toEqual([1, 0])
  disk.completeSyncs()
  expect(replica.lastStableOffset).toBe(2)
})

test('planted: a batch begins a transaction that has ended since its coordinator verified it', () => {
  const { replica, leader } = setup()
  const { admission } = replica.log.transactionOf(PRODUCER.producerId)
  leader.appendMarker(MARKER)
  expect(() => leader.appendFromClient(transactional(), 11, admission)).toThrow('no transaction open')
})

test('planted: a late copy of a marker ends the next transaction', () => {
  const { replica, leader } = setup()
  leader.appendFromClient(transactional(), 12, -1)
  expect(() => leader.appendMarker({ ...MARKER, endsEpoch: true })).toThrow('epoch 0 has not ended')
  expect(replica.log.transactionOf(PRODUCER.producerId).firstOffset).toBe(0)
})
