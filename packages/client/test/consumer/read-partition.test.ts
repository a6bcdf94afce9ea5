// `readPartition` against a leader that returns no batch although the log has not ended.
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { ManualClock } from '@streambus/testkit'
import type { ClusterClient } from '@streambus/wire-client'
import { expect, test } from 'vitest'
import { readPartition } from '../../src/index.ts'

const READ = { topic: 'orders', partition: 0, offset: 0 }
const FETCHES_MAX = 5_000

/** The leader has one record, and returns it after `delayMs`. Time passes only while the client sleeps. */
function clientOfSlowLeader(delayMs: number): ClusterClient {
  const builder = new RecordBatchBuilder()
  builder.append({ key: null, value: Buffer.from('one'), timestamp: 0 })
  const batch = builder.build()
  const time = new ManualClock()
  const readyMs = time.monotonicMs() + delayMs
  let fetches = 0
  const send = async () => {
    if (++fetches > FETCHES_MAX) throw new Error('the client fetches in a busy loop')
    const records = time.monotonicMs() < readyMs ? null : batch
    return { errorCode: 0, responses: [{ partitions: [{ errorCode: 0, highWatermark: 1, records }] }] }
  }
  const after = (ms: number, run: () => void): void => {
    time.after(ms, run)
    time.advance(ms)
  }
  return {
    clock: { monotonicMs: () => time.monotonicMs(), after },
    retry: (run: () => Promise<unknown>) => run(),
    leader: async () => ({ connection: { requireVersion: () => 12, send }, topicId: '' })
  } as unknown as ClusterClient
}

test('backs off while the leader downloads a remote segment', async () => {
  const records = await readPartition(clientOfSlowLeader(50_000), READ)
  expect(records.map(({ value }) => String(value))).toEqual(['one'])
})

test('fails if the leader never returns the next batch', async () => {
  await expect(readPartition(clientOfSlowLeader(Infinity), READ)).rejects.toThrow(
    'partition 0 of orders at offset 0: the leader returns no records although the end offset is 1'
  )
})
