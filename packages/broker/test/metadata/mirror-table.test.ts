import { expect, test } from 'vitest'
import { MetadataState } from '../../src/metadata/image.ts'
import { DELETED_LINKS_MAX, linkRemoval, MirrorTable } from '../../src/metadata/mirror-table.ts'
import { RecordCodec } from '../../src/metadata/records.ts'
import type { MirrorLink } from '../../src/rpc/mirror/link-shapes.ts'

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

test('a snapshot keeps the latest deleted mirrors, and their moved groups', () => {
  const [table, restored] = [new MirrorTable(), new MirrorTable()]
  const group = { movedMs: 0, laterTopics: [], sourceOffsetSum: null }
  const names = Array.from({ length: DELETED_LINKS_MAX + 1 }, (_, index) => `mirror-${index}`)
  for (const name of [...names, 'promoted']) {
    table.apply({ type: 'mirror-link', name, link: { name, isPromoted: name === 'promoted' } as MirrorLink })
    table.apply(linkRemoval(name))
    table.apply({ type: 'mirror-group', link: name, groupId: 'app', group })
  }
  for (const record of table.records()) restored.apply(record)
  expect(restored).toEqual(table)
  expect([[...restored.deletedLinks.keys()], restored.links.size]).toEqual([names.slice(1), 0])
})
