// The files of deleted topics: what they cost a later deletion, and how they give way to live topics.
import type { DiskSpace } from '@streambus/base'
import { createTopicsApi, deleteTopicsApi } from '@streambus/protocol'
import { ManualClock, MemoryDisk, startBroker, type TestBroker } from '@streambus/testkit'
import { Connection, parseBootstrap } from '@streambus/wire-client'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'

const MIB = 1 << 20
let disk: MemoryDisk
let clock: ManualClock
let broker: TestBroker
let connection: Connection

beforeEach(async () => {
  disk = new MemoryDisk()
  clock = new ManualClock()
  broker = await startBroker({ disk, clock, config: { 'delete.topic.retention.ms': '3600000' } })
  const [address] = parseBootstrap(broker.bootstrap)
  if (address === undefined) throw new Error('no address')
  connection = await Connection.open({ address, clientId: 'test' })
})

afterEach(async () => {
  connection.destroy()
  await broker.stop()
})

async function createAndDelete(name: string, { numPartitions = 1, bytes = 0 } = {}): Promise<void> {
  await connection.send(createTopicsApi, {
    topics: [{ name, numPartitions, replicationFactor: 1, assignments: [], configs: [] }]
  })
  const file = disk.open(`/data/${name}-0/padding`, { create: true })
  file.write([Buffer.alloc(bytes)], 0)
  file.close()
  await connection.send(deleteTopicsApi, { topicNames: [name], timeoutMs: 1000 }, { version: 5 })
}

/** The topic of each retained directory. */
function retained(): string[] {
  return disk.list('/data').flatMap(({ name }) => /^(\w+)-.*-retained$/.exec(name)?.[1] ?? [])
}

/** The reported space stays the same, as while large files are freed. It is low below 165 MiB, urgent below 100. */
function checkSpace(availableMib: number, inodes: DiskSpace['inodes'] = null): void {
  const space = { device: 'd', totalBytes: 1000 * MIB, availableBytes: availableMib * MIB, inodes }
  vi.spyOn(disk, 'space').mockReturnValue(space)
  broker.broker.parts?.diskWatch.checkSpaceNow()
}

test('only the first deletion lists the log directory', async () => {
  await createAndDelete('first')
  const list = vi.spyOn(disk, 'list')
  await createAndDelete('second')
  expect(list).not.toHaveBeenCalledWith('/data')
  expect(retained()).toEqual(['first', 'second'])
})

test('a check evicts only as much as is missing, even if the space is freed later', async () => {
  for (const name of ['older', 'newer']) await createAndDelete(name, { bytes: 2 * MIB })
  checkSpace(164)
  expect(retained()).toEqual(['newer'])
})

test('on a nearly full disk, a large topic is evicted before many older small ones', async () => {
  for (let count = 0; count < 25; count++) await createAndDelete('small')
  await createAndDelete('large', { bytes: 2 * MIB })
  checkSpace(99)
  expect(retained()).not.toContain('large')
})

test('a topic with many partitions is evicted in several turns of the event loop', async () => {
  await createAndDelete('wide', { numPartitions: 50 })
  checkSpace(164)
  expect(retained()).toHaveLength(30)
  clock.advance(100)
  expect(retained()).toEqual([])
})

test.for([false, true])('a deletion blocks for at most one directory fsync (after a disk error: %s)', async fails => {
  const { controller, partitions } = broker.broker.parts ?? expect.fail('the broker is down')
  const topics = [{ name: 'wide', numPartitions: 100, replicationFactor: 1, assignments: [], configs: [] }]
  await connection.send(createTopicsApi, { topics })
  await broker.produce(
    'wide',
    Array.from({ length: 100 }, () => 'x')
  )
  const deleteTopic = (): Promise<unknown> => controller.deleteTopic(controller.image.topicByName('wide')?.id ?? '')
  if (fails) {
    const repair = disk.failAlways('rename', { code: 'EIO', path: 'wide-' })
    await deleteTopic()
    repair()
  }
  const fsyncs = vi.spyOn(disk, 'syncDirectory').mock.calls
  if (fails) partitions.retryOffline()
  else void deleteTopic()
  await expect.poll(retained).not.toEqual([])
  clock.advance(0)
  for (let count = 0; count < 10; count++) partitions.retryOffline()
  expect(retained()).toHaveLength(100)
  expect(fsyncs.length).toBeLessThanOrEqual(1)
})

test('a shortage of inodes evicts too', async () => {
  await createAndDelete('t')
  checkSpace(900, { total: 1000, free: 500 })
  expect(retained()).toEqual(['t'])
  checkSpace(900, { total: 1000, free: 100 })
  expect(retained()).toEqual([])
})

test('a reset of the testkit purges deleted topics', async () => {
  await createAndDelete('t')
  await broker.reset()
  expect(retained()).toEqual([])
})
