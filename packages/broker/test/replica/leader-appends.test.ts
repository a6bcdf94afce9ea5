// When a leader commits an append, and how it handles one that fails.
import { RecordBatchBuilder, recompressBatch } from '@streambus/protocol/records'
import { AppendError } from '@streambus/storage-log'
import { expect, test } from 'vitest'
import { batchOf, Leadership, newReplica, settle } from './replication/replicas.ts'

const API_VERSION = 9

test.each([
  ['os', 1],
  ['synced', 0]
] as const)(
  'flush.policy=%s commits %i of 1 batches before the fsync, and records one latency',
  async (flushPolicy, count) => {
    const { replica } = newReplica(undefined, { flushPolicy })
    let latencyCount = 0
    Object.assign(replica, { reporter: { ...replica.reporter, committed: () => latencyCount++ } })
    const leadership = new Leadership(replica, 1)
    leadership.commitLater(leadership.appendInternal(batchOf('a')))
    expect([replica.highWatermark, latencyCount]).toEqual([count, count])
    await settle()
    expect([replica.highWatermark, latencyCount]).toEqual([1, 1])
  }
)

test('a sequence gap does not count as a disk failure', () => {
  const leadership = new Leadership(newReplica().replica, 1)
  const produce = (baseSequence: number): void => {
    const builder = new RecordBatchBuilder().append({ value: Buffer.from('a'), timestamp: 1_000 })
    leadership.appendFromClient(builder.build({ producerId: 7, producerEpoch: 0, baseSequence }), API_VERSION)
  }
  produce(0)
  expect(() => produce(5)).toThrow(AppendError)
  expect(leadership.isAppendFailing).toBe(false)
})

test('a large batch is not appended if the leadership ends during its validation', async () => {
  const { replica } = newReplica()
  const leadership = new Leadership(replica, 1)
  const appending = leadership.appendLarge(recompressBatch(batchOf('a'), 'gzip', 1_000), API_VERSION)
  leadership.end('NOT_LEADER_OR_FOLLOWER')
  expect([await appending, replica.log.logEndOffset]).toEqual(['NOT_LEADER_OR_FOLLOWER', 0])
})
