import { expect, test } from 'vitest'
import { MetadataState } from '../../src/metadata/image.ts'
import { RecordCodec } from '../../src/metadata/records.ts'

test("a promoted topic in an earlier release's snapshot marks a former standby permanently", () => {
  const promotion = { atMs: 0, isForced: false, endsMirror: true, endOffsets: [], groups: [] }
  const mirror = { link: 'main', sourceTopicId: 's', state: 'promoted', failure: null, promotion } as const
  const [state, codec] = [new MetadataState(), new RecordCodec()]
  state.restore([
    { type: 'cluster', clusterId: 'c' },
    { type: 'topic', name: 'orders', id: 't' },
    { type: 'mirror-topic', topicId: 't', mirror }
  ])
  state.apply({ type: 'topic-removed', topicId: 't' })
  state.restore(codec.decodeAll(codec.encodeAll(state.records())))
  expect(state.mirrors.wasStandby).toBe(true)
  state.restore([{ type: 'cluster', clusterId: 'c' }])
  expect(state.mirrors.wasStandby).toBe(false)
})
