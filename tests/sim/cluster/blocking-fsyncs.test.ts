// Checks which fsyncs a loaded broker makes on its event loop.
import type { Disk } from '@streambus/base'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { expect, test } from 'vitest'
import { undelete } from '../../faults/safety/deleted-topics.ts'
import { withSimCluster } from './scripted.ts'

/** Calls `onFsync` with the path of each blocking fsync of a directory, or of a file that is opened from now on. */
function watchBlockingFsyncs(disk: Disk, onFsync: (path: string) => void): void {
  const open = disk.open.bind(disk)
  const syncDirectory = disk.syncDirectory.bind(disk)
  disk.syncDirectory = path => {
    onFsync(path)
    syncDirectory(path)
  }
  disk.open = (path, options) => {
    const file = open(path, options)
    const syncNow = file.syncNow.bind(file)
    file.syncNow = () => {
      onFsync(path)
      syncNow()
    }
    return file
  }
}

function replicaDirectories(disk: Disk): string[] {
  return disk.list('/data').flatMap(({ name }) => (name.startsWith('orders-0') ? name : []))
}

const settings = { 'log.flush.offset.checkpoint.interval.ms': '500', 'log.retention.check.interval.ms': '700' }

test('segment rolls, checkpoints, retention and a leader change do not fsync on the event loop', () =>
  withSimCluster({ brokers: 3, settings }, async cluster => {
    const configs = { 'segment.bytes': '8000', 'retention.bytes': '8000' }
    const topic = await cluster.admin.createTopic({ name: 'orders', assignment: [[1, 2, 3]], configs })
    const partition = { topic, index: 0 }
    const produce = async (count: number): Promise<void> => {
      for (let i = 0; i < count; i++) {
        await cluster.produce(partition, ['x'.repeat(700)])
        await cluster.sleep(100)
      }
    }
    await produce(8)
    const fsyncs = [] as string[]
    for (const id of [2, 3]) {
      watchBlockingFsyncs(cluster.machine(id).disk, path => {
        const { stack = '' } = new Error(path)
        // A Raft vote must be durable before it is sent.
        if (!stack.includes('vote-file')) fsyncs.push(stack)
      })
    }
    await produce(34)
    await cluster.stop('graceful', 1)
    await produce(34)
    expect(fsyncs).toEqual([])
    for (const id of [2, 3]) {
      const { disk } = cluster.machine(id)
      expect(disk.exists('/data/orders-0/00000000000000000000.log')).toBe(false)
      expect(disk.exists('/data/replication-offset-checkpoint')).toBe(true)
    }
  }))

test('a reassignment creates and deletes its replicas without an fsync on the event loop', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const topic = await cluster.admin.createTopic({
      name: 'orders',
      assignment: [
        [1, 2],
        [3, 2]
      ]
    })
    // A broker's first write creates its journal.
    for (const index of [0, 1]) await cluster.produce({ topic, index }, ['a'])
    const stacks: unknown[] = []
    for (const id of cluster.ids)
      watchBlockingFsyncs(cluster.machine(id).disk, path => stacks.push(new Error(path).stack))
    await cluster.admin.reassign({ topic, index: 0 }, [3, 2])
    await cluster.until(() => replicaDirectories(cluster.machine(1).disk)[0] ?? null)
    await cluster.produce({ topic, index: 0 }, ['b'])
    expect(replicaDirectories(cluster.machine(3).disk)).toEqual(['orders-0'])
    expect(stacks).toEqual([])
  }))

/** Delays the asynchronous fsyncs of the log directory until the returned function is called. */
function holdDirectoryFsyncs(disk: Disk): () => void {
  const { promise, resolve } = Promise.withResolvers<void>()
  const sync = disk.syncDirectorySoon.bind(disk)
  disk.syncDirectorySoon = (path, done) =>
    path === '/data' ? void promise.then(() => sync(path, done)) : sync(path, done)
  return resolve
}

test('the files of a reassigned replica stay until the rename of its directory is durable', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const topic = await cluster.admin.createTopic({ name: 'orders', assignment: [[1, 3]] })
    await cluster.produce({ topic, index: 0 }, ['a'])
    const { disk } = cluster.machine(3)
    const release = holdDirectoryFsyncs(disk)
    await cluster.admin.reassign({ topic, index: 0 }, [1, 2])
    await cluster.sleep(1_000)
    expect(disk.exists(`/data/orders-0.${topic.id}-delete/00000000000000000000.log`)).toBe(true)
    release()
    await cluster.until(() => replicaDirectories(disk)[0] ?? null)
  }))

test('a reassignment that is reverted while its new replica is created leaves no directory', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const topic = await cluster.admin.createTopic({ name: 'orders', assignment: [[1, 2]] })
    const { disk } = cluster.machine(3)
    const release = holdDirectoryFsyncs(disk)
    const requests = [cluster.admin.reassign({ topic, index: 0 }, [1, 3])]
    await cluster.sleep(500)
    requests.push(cluster.admin.reassign({ topic, index: 0 }, [1, 2]))
    await cluster.sleep(500)
    expect(replicaDirectories(disk)).toEqual(['orders-0'])
    release()
    await Promise.all(requests)
    await cluster.until(() => replicaDirectories(disk)[0] ?? null)
  }))

test('a reassignment that is reverted during the fsync of another log directory leaves no directory', () =>
  withSimCluster({ brokers: 3, settings: { 'log.dirs': '/data,/second' } }, async cluster => {
    const topic = await cluster.admin.createTopic({ name: 'orders', assignment: [[1], [1]] })
    const other = await cluster.admin.createTopic({ name: 'other', assignment: [[1]] })
    const { disk } = cluster.machine(3)
    const requests: Promise<unknown>[] = []
    const reassign = async (index: number, replicas: number[]): Promise<void> => {
      requests.push(cluster.admin.reassign({ topic, index }, replicas))
      await cluster.sleep(300)
    }
    // While the broker creates the replica of `other`, the next two reassignments merge into one metadata change.
    const releaseFirst = holdDirectoryFsyncs(disk)
    requests.push(cluster.admin.reassign({ topic: other, index: 0 }, [1, 3]))
    await cluster.sleep(300)
    for (const index of [0, 1]) await reassign(index, [1, 3])
    const releaseSecond = holdDirectoryFsyncs(disk)
    releaseFirst()
    await cluster.sleep(300)
    await reassign(0, [1])
    expect(disk.exists('/second/orders-0')).toBe(true)
    releaseSecond()
    await Promise.all(requests)
    await cluster.sleep(1_000)
    expect(disk.list('/second').filter(({ name }) => name.startsWith('orders-0'))).toEqual([])
  }))

test('a topic is created, deleted, undeleted and purged with a few blocking fsyncs, whatever its size', () =>
  withSimCluster({ brokers: 3, settings: { 'delete.topic.retention.ms': '4000' } }, async cluster => {
    const assignment = Array.from({ length: 20 }, () => [1, 2, 3])
    let paths: string[] = []
    for (const id of cluster.ids) watchBlockingFsyncs(cluster.machine(id).disk, path => paths.push(path))
    const topic = await cluster.admin.createTopic({ name: 'orders', assignment })
    await cluster.healed()
    expect(paths).toEqual([])
    await Promise.all(assignment.map((_, index) => cluster.produce({ topic, index }, ['a'])))
    paths = []
    await cluster.admin.deleteTopic(topic)
    await cluster.sleep(500)
    expect(paths).toEqual([])
    await undelete(cluster.session(), topic)
    await cluster.healed()
    // Each broker invalidates the journal entries of all partitions together.
    expect(paths.length).toBeLessThanOrEqual(3)
    paths = []
    await cluster.admin.deleteTopic(topic)
    await cluster.until(() => cluster.ids.flatMap(id => replicaDirectories(cluster.machine(id).disk))[0] ?? null)
    expect(paths).toEqual([])
  }))

test('a follower that must truncate many partitions keeps its event loop running', () =>
  withSimCluster({ brokers: 3, diskMsMax: 10 }, async cluster => {
    const assignment = Array.from({ length: 30 }, () => [1, 2, 3])
    const topic = await cluster.admin.createTopic({ name: 'orders', assignment })
    await Promise.all(assignment.map((_, index) => cluster.produce({ topic, index }, ['a'])))
    const { running, life } = cluster.machine(1)
    const appendOn = (id: number): void => {
      for (const leadership of cluster.machine(id).running?.partitions.leaderships() ?? []) {
        const builder = new RecordBatchBuilder()
        builder.append({ key: null, value: Buffer.from(`from ${id}`), timestamp: life?.wallMs() ?? 0 })
        leadership.appendFromClient(builder.build(), 13)
      }
    }
    cluster.isolate(1)
    appendOn(1)
    await cluster.until(() => (cluster.partition({ topic, index: 29 })?.leader === 1 ? 'no failover' : null))
    appendOn(2)
    let blockedMsMax = 0
    cluster.loop.afterEach(() => (blockedMsMax = Math.max(blockedMsMax, life?.blockedMs ?? 0)))
    cluster.reconnect()
    await cluster.sleep(500)
    await cluster.healed()
    expect(Array.from(running?.partitions.all() ?? [], each => each.truncationCount)).toEqual(Array(30).fill(1))
    expect(blockedMsMax).toBeLessThan(100)
  }))

test('compaction swaps its segments in without an fsync on the event loop', () =>
  withSimCluster({ brokers: 1, settings: { 'log.cleaner.backoff.ms': '200' } }, async cluster => {
    const configs = { 'cleanup.policy': 'compact', 'segment.bytes': '2000' }
    const topic = await cluster.admin.createTopic({ name: 'orders', assignment: [[1]], configs })
    const produce = () => cluster.produce({ topic, index: 0 }, [{ key: 'k', value: 'x'.repeat(700) }])
    await produce()
    const { disk, running } = cluster.machine(1)
    const blockedMs: number[] = []
    // Unlike `watchBlockingFsyncs`, this ignores the fsyncs of the compaction thread.
    disk.onBlocked = ms => blockedMs.push(ms)
    for (let count = 0; count < 12; count++) await produce()
    await cluster.sleep(1_000)
    expect(running?.partitions.find('orders', 0)?.log.sizeBytes).toBeLessThan(4_000)
    expect(running?.directories[0]?.firstDirtyOffsetOf('orders', 0)).toBe(12)
    expect(blockedMs).toEqual([])
  }))
