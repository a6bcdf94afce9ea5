import { OFFSETS_TOPIC, ZERO_UUID } from '@streambus/protocol'
import { encodeGroupRecord, hiddenNameOf } from '@streambus/protocol/group-records'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { expect, test } from 'vitest'
import { excludedStartOffsets } from '../src/restore/excluded-logs.ts'
import type { SavedCluster, SavedLog } from '../src/restore/saved-cluster.ts'

test.for([
  { ownerId: 'undeleted', expected: 7 },
  { ownerId: 'another', expected: 2 }
])('an excluded log starts at $expected with a hidden offset of the topic $ownerId', async ({ ownerId, expected }) => {
  const value = { offset: 7, leaderEpoch: 0, metadata: '', commitTimestamp: 0, expireTimestamp: -1, topicId: ZERO_UUID }
  const record = encodeGroupRecord({ kind: 'offset', groupId: 'g', topic: hiddenNameOf(ownerId), partition: 0, value })
  const batch = new RecordBatchBuilder().append({ ...record, timestamp: 0 }).build({})
  const log = { topic: 't', topicId: 'undeleted', index: 0, endOffset: 2, isExcluded: true } as SavedLog
  const saved: Pick<SavedCluster, 'logs' | 'open'> = {
    logs: [log, { ...log, topic: OFFSETS_TOPIC, isExcluded: false }],
    open: () => async (_, visitor) => visitor.onBatches(batch)
  }
  const offsets = await excludedStartOffsets({ saved: saved as SavedCluster, onBytes() {} })
  expect(offsets.get(log)).toBe(expected)
})
