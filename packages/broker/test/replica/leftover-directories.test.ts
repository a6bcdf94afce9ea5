import { MemoryDisk } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { DELETED_TOPICS_MAX, MetadataState } from '../../src/metadata/image.ts'
import type { MetadataRecord } from '../../src/metadata/records.ts'
import { openDataPlane } from '../data-plane.ts'

function moved(before: MetadataState): MetadataRecord[] {
  const partitions = before.records().filter(record => record.type === 'partition')
  return partitions.map(record => ({ ...record, replicas: [2], isr: [2], leader: 2 }))
}

function deleted(before: MetadataState): MetadataRecord[] {
  return Array.from(before.topics(), ({ id }) => ({ type: 'topic-removed', topicId: id }))
}

test.for([deleted, moved])('a partition that is open may be dropped during the startup: %o', async change => {
  const disk = new MemoryDisk()
  const plane = await openDataPlane({ disk })
  await plane.createTopic('t')
  const image = new MetadataState()
  image.restore((plane.controller.image as MetadataState).records())
  image.applyAll(change(image))
  Array.from(plane.partitions.cleanUpDirectories(image))
  expect(disk.exists('/data/t-0')).toBe(true)
  plane.partitions.apply(image, ['t'])
  expect(disk.list('/data').filter(({ name }) => name.startsWith('t-0'))).toEqual([])
})

test('a snapshot keeps the ids of the most recently deleted topics', () => {
  const image = new MetadataState()
  image.apply({ type: 'cluster', clusterId: 'c' })
  for (let id = 0; id <= DELETED_TOPICS_MAX; id++) {
    image.apply({ type: 'topic', name: 't', id: String(id) })
    image.apply({ type: 'topic-removed', topicId: String(id) })
  }
  const restored = new MetadataState()
  restored.restore(image.records())
  const ids = ['0', '1', String(DELETED_TOPICS_MAX), 'unknown']
  expect(ids.map(id => restored.wasDeleted(id))).toEqual([false, true, true, false])
})
