import { produceApi } from '@streambus/protocol'
import { MemoryDisk } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { batchOf, openDataPlane } from '../data-plane.ts'

test('a deleted topic and its replicas are pending until their files are removed', async () => {
  const removed: (() => void)[] = []
  class WatchedDisk extends MemoryDisk {
    override removeDirectory(path: string): void {
      for (const each of removed) each()
      super.removeDirectory(path)
    }
  }
  const plane = await openDataPlane({ disk: new WatchedDisk() })
  await plane.createTopic('t')
  const { partitions, controller } = plane
  const seen: { readonly topics: number; readonly replicas: number }[] = []
  removed.push(() => void seen.push({ ...partitions.pendingDeletion }))
  await controller.deleteTopic(controller.image.topicByName('t')?.id ?? '')
  expect(seen[0]).toEqual({ topics: 1, replicas: 1 })
  expect(partitions.pendingDeletion).toEqual({ topics: 0, replicas: 0 })
})

test('files that are still in use keep their directory until they are closed', async () => {
  const disk = new MemoryDisk({ hidesOpenFiles: true })
  const plane = await openDataPlane({ disk })
  await plane.createTopic('t')
  const { partitions, controller, clock } = plane
  const endSync = disk.stallSyncs('/data/t-0')
  const topicData = [{ name: 't', partitionData: [{ index: 0, records: batchOf(['a'.repeat(40_000)]) }] }]
  plane.inject(produceApi, 9, { transactionalId: null, acks: -1, timeoutMs: 1000, topicData })
  await controller.deleteTopic(controller.image.topicByName('t')?.id ?? '')
  const left = () => disk.list('/data').filter(({ name }) => name.startsWith('t-0')).length
  expect([partitions.pendingDeletion, left()]).toEqual([{ topics: 1, replicas: 1 }, 1])
  clock.advance(10_000)
  expect(left()).toBe(1)
  endSync()
  clock.advance(10_000)
  expect([partitions.pendingDeletion, left()]).toEqual([{ topics: 0, replicas: 0 }, 0])
})

test('startup resumes an interrupted deletion', async () => {
  const disk = new MemoryDisk({ hidesOpenFiles: true })
  const plane = await openDataPlane({ disk })
  await plane.createTopic('t')
  const { partitions, controller } = plane
  disk.stallSyncs('/data/t-0')
  const topicData = [{ name: 't', partitionData: [{ index: 0, records: batchOf(['a'.repeat(40_000)]) }] }]
  plane.inject(produceApi, 9, { transactionalId: null, acks: -1, timeoutMs: 1000, topicData })
  await controller.deleteTopic(controller.image.topicByName('t')?.id ?? '')
  partitions.close(false)
  disk.kill()
  const again = await openDataPlane({ disk })
  Array.from(again.partitions.cleanUpDirectories(again.controller.image))
  expect(disk.list('/data').filter(({ name }) => name.startsWith('t-0'))).toEqual([])
})
