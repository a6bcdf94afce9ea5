import { expect, test } from 'vitest'
import { MetadataState } from '../../src/metadata/image.ts'

test.for([
  { copy: 'backup', withRetained: false, isErased: true },
  { copy: 'snapshot', withRetained: true, isErased: false }
])('a retained topic counts as erased in a $copy: $isErased', ({ withRetained, isErased }) => {
  const [original, copy] = [new MetadataState(), new MetadataState()]
  original.applyAll([
    { type: 'cluster', clusterId: 'c' },
    { type: 'topic', name: 't', id: 'id' },
    { type: 'topic-removed', topicId: 'id', retention: { deletedMs: 1, expiresMs: 2 } }
  ])
  copy.applyAll(original.records({ withRetained }))
  expect(copy.wasDeleted('id')).toBe(isErased)
})
