import { expect, test } from 'vitest'
import { MetadataState } from '../../src/metadata/image.ts'
import { RecordCodec } from '../../src/metadata/records.ts'
import { planRestore } from '../../src/restore/restored-metadata.ts'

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
  const records = original.records({ withRetained })
  const request = { records: new RecordCodec().encodeAll(records), brokerIds: [1], seed: '' }
  copy.applyAll(withRetained ? records : planRestore(request).records)
  expect(copy.wasDeleted('id')).toBe(isErased)
  expect(copy.retained.offsetOwners).toEqual(new Map([['t', 'id']]))
})
