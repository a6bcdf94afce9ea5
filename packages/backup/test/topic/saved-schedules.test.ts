import { JOB_ID_HEADER, SCHEDULE_GROUP_HEADER } from '@streambus/protocol'
import type { QueueRecord } from '@streambus/protocol/group-records'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { expect, test } from 'vitest'
import { withAddedOccurrences } from '../../src/topic/saved-schedules.ts'
import type { SourceLog } from '../../src/topic/source.ts'

function logWith(groupId: string, name: string, ms: number): SourceLog {
  const builder = new RecordBatchBuilder()
  const headers = [
    { key: JOB_ID_HEADER, value: Buffer.from(`${name}@${new Date(ms).toISOString()}`) },
    { key: SCHEDULE_GROUP_HEADER, value: Buffer.from(groupId) }
  ]
  builder.append({ key: null, value: null, headers, timestamp: ms })
  async function* read() {
    yield builder.build()
  }
  return { startOffset: 0, endOffset: 1, read } as unknown as SourceLog
}

test.each([
  ['g', 'a@b', 3_000, { collectedMs: 3_000, dueMs: [], partition: -1 }],
  ['g', 'a@b', 1_000, { collectedMs: 2_500, dueMs: [2_000], partition: 0 }],
  ['g', 'a', 3_000, { collectedMs: 2_500, dueMs: [1_000, 2_000], partition: 0 }],
  ['other', 'a@b', 3_000, { collectedMs: 2_500, dueMs: [1_000, 2_000], partition: 0 }]
])('a saved occurrence of group %s and schedule %s at %i ms', async (groupId, name, ms, expected) => {
  const value = { collectedMs: 2_500, dueMs: [1_000, 2_000], partition: 0 }
  const schedule = { kind: 'schedule', groupId: 'g', name: 'a@b', value } as unknown as QueueRecord
  expect(await withAddedOccurrences('g', [schedule], [logWith(groupId, name, ms)])).toMatchObject([{ value: expected }])
})
