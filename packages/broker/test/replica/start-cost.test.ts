/** Thousands of partitions need no fsyncs of their own at startup. */
import { produceApi } from '@streambus/protocol'
import { MemoryDisk } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { batchOf, type DataPlane, openDataPlane } from '../data-plane.ts'

const COUNT = 50

async function produce(plane: DataPlane, index: number): Promise<void> {
  const topicData = [{ name: 't', partitionData: [{ index, records: batchOf(['a']) }] }]
  plane.inject(produceApi, 9, { transactionalId: null, acks: -1, timeoutMs: 1000, topicData })
  await plane.settle()
}

test('a start after a crash begins new leader epochs without an fsync for each partition', async () => {
  const disk = new MemoryDisk()
  const plane = await openDataPlane({ disk })
  await plane.createTopic('t', COUNT)
  for (let index = 0; index < COUNT; index++) await produce(plane, index)
  plane.directory.saveCheckpoints(
    [...plane.partitions.all()].map(({ topic, index, log }) => {
      const { recoveryPoint, logStartOffset } = log
      return { topic, partition: index, recoveryPoint, logStartOffset }
    })
  )
  disk.kill()
  const { sync, syncDirectory } = { ...disk.counts }
  const again = await openDataPlane({ disk })
  expect(disk.counts.sync - sync + disk.counts.syncDirectory - syncDirectory).toBeLessThan(COUNT)
  const first = () => again.partitions.find('t', 0)?.log
  expect([first()?.latestEpoch, first()?.endOffsetForEpoch(0)]).toEqual([1, { epoch: 0, endOffset: 1 }])
  await produce(again, 0)
  disk.crash()
  const third = await openDataPlane({ disk })
  const { log } = third.partitions.find('t', 0) ?? {}
  expect([log?.endOffsetForEpoch(1), log?.latestEpoch]).toEqual([{ epoch: 1, endOffset: 2 }, 2])
})

test('the first records of thousands of partitions cause no fsync on the event loop', async () => {
  const disk = new MemoryDisk()
  const plane = await openDataPlane({ disk })
  await plane.createTopic('t', COUNT)
  const produceAll = async (to: DataPlane): Promise<number> => {
    const before = disk.counts.syncDirectory
    for (let index = 0; index < COUNT; index++) await produce(to, index)
    return disk.counts.syncDirectory - before
  }
  // The directory entries of the journal files are fsynced off the event loop.
  expect(await produceAll(plane)).toBe(2)
  for (const { log } of plane.partitions.all()) log.saveCaches()
  disk.kill()
  const again = await openDataPlane({ disk })
  expect(again.partitions.find('t', 0)?.log.latestEpoch).toBe(1)
  expect(await produceAll(again)).toBe(0)
})
