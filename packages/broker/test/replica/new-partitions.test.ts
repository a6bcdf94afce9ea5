import { produceApi } from '@streambus/protocol'
import { MemoryDisk } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { batchOf, type DataPlane, openDataPlane } from '../data-plane.ts'

async function produce(plane: DataPlane, count: number, index = 0): Promise<void> {
  const records = batchOf(Array.from({ length: count }, () => 'a'))
  const topicData = [{ name: 't', partitionData: [{ index, records }] }]
  plane.inject(produceApi, 9, { transactionalId: null, acks: -1, timeoutMs: 1000, topicData })
  await plane.settle()
}

function checkpoint({ directory, partitions }: DataPlane): void {
  const rows = [...partitions.all()].map(({ topic, index, log }) => {
    const { recoveryPoint, logStartOffset } = log
    return { topic, partition: index, recoveryPoint, logStartOffset }
  })
  directory.saveCheckpoints(rows)
}

test('a topic that is created again has nothing of the old one, also after a crash', async () => {
  const disk = new MemoryDisk()
  const plane = await openDataPlane({ disk })
  await plane.createTopic('t')
  await produce(plane, 5)
  plane.leader('t').deleteRecordsBefore(2)
  checkpoint(plane)
  const deletion = plane.controller.deleteTopic(plane.controller.image.topicByName('t')?.id ?? '')
  await plane.settle()
  await deletion
  await plane.createTopic('t')
  await produce(plane, 3)
  disk.kill()
  const again = await openDataPlane({ disk })
  const log = again.partitions.find('t', 0)?.log
  expect([log?.logStartOffset, log?.logEndOffset]).toEqual([0, 3])
})

test('thousands of new partitions are fsynced concurrently, off the event loop', async () => {
  const disk = new MemoryDisk({ syncs: 'manual' })
  const plane = await openDataPlane({ disk })
  const { sync, syncDirectory } = { ...disk.counts }
  const newTopic = { name: 't', partitionCount: 50, replicationFactor: 1, assignments: null, configs: new Map() }
  let isCreated = false
  void plane.controller.createTopics([newTopic], { validateOnly: false }).then(() => (isCreated = true))
  const pending: number[] = []
  while (!isCreated) {
    await new Promise(setImmediate)
    pending.push(disk.pendingSyncs)
    // Only the fsyncs that were completed here have run.
    disk.completeSyncs()
  }
  expect(Math.max(...pending)).toBe(8)
  expect(pending.reduce((sum, count) => sum + count, 0)).toBe(
    disk.counts.sync - sync + disk.counts.syncDirectory - syncDirectory
  )
  // One fsync for each partition's file and directory, one for the log directory, and one for the metadata.
  expect(disk.counts.sync - sync + disk.counts.syncDirectory - syncDirectory).toBe(102)
  await produce(plane, 1, 49)
  disk.crash()
  expect(disk.list('/data').filter(({ name }) => name.startsWith('t-')).length).toBe(50)
})

test.each(['sync', 'syncDirectory', 'rename', 'write', 'open'] as const)(
  'a partition whose files cannot be created (%s) is created if the next attempt succeeds',
  async operation => {
    const disk = new MemoryDisk()
    const plane = await openDataPlane({ disk })
    disk.failNext(operation, { code: 'ENOSPC', path: 't-0' })
    await plane.createTopic('t', 2)
    await produce(plane, 3)
    disk.crash()
    const again = await openDataPlane({ disk })
    expect(again.partitions.find('t', 0)?.log.logEndOffset).toBe(3)
    expect(disk.list('/data').filter(({ name }) => name.startsWith('t-')).length).toBe(2)
  }
)
