// Which remote logs the restore of a file backup keeps.
import { expect, test } from 'vitest'
import { MetadataState } from '../../src/metadata/image.ts'
import { remoteLogsOf } from '../../src/restore/restored-remote-logs.ts'

test('a restore does not need the remote segments of a deleted topic', () => {
  const state = new MetadataState()
  const bounds = { sequence: 1, leaderEpoch: 0, startOffset: 0, endOffset: 0 }
  for (const id of ['live', 'deleted']) {
    state.apply({ type: 'topic', name: id, id })
    state.apply({ type: 'remote-log', topicId: id, index: 0, ...bounds, added: [] })
  }
  state.apply({ type: 'topic-removed', topicId: 'deleted', retention: { deletedMs: 0, expiresMs: 1 } })
  expect(remoteLogsOf(state).map(({ topicId }) => topicId)).toEqual(['live'])
})
