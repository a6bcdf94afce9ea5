// Whole brokers on disks with the rules of Windows and macOS, while readers and other programs keep files open.

import { dirname } from 'node:path/posix'
import type { DiskFile } from '@streambus/base'
import { alterReplicaLogDirsApi } from '@streambus/protocol'
import { describe, expect, test } from 'vitest'
import { purge, undelete } from '../../faults/safety/deleted-topics.ts'
import type { PartitionRef } from '../../faults/safety/session.ts'
import type { ShareMode } from '../kit/disk.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

const settings = {
  'log.dirs': '/data,/second',
  'log.cleaner.backoff.ms': '100',
  'log.retention.check.interval.ms': '100'
}
const LARGE = 'x'.repeat(700)

function directoriesOf(cluster: SimCluster): string[] {
  const { disk } = cluster.machine(1)
  return ['/data', '/second'].flatMap(home =>
    disk
      .list(home)
      .filter(({ name, isDirectory }) => isDirectory && !name.startsWith('__'))
      .map(({ name }) => `${home}/${name}`)
  )
}

/** Opens every segment on broker 1, as slow consumers do. */
function openSegments(cluster: SimCluster): DiskFile[] {
  const { disk } = cluster.machine(1)
  return directoriesOf(cluster)
    .flatMap(directory => disk.list(directory).map(({ name }) => `${directory}/${name}`))
    .filter(path => path.endsWith('.log'))
    .map(path => disk.open(path, { readOnly: true }))
}

async function filled(cluster: SimCluster, name: string, configs = {}): Promise<PartitionRef> {
  const topic = await cluster.admin.createTopic({
    name,
    assignment: [cluster.ids],
    configs: { 'segment.bytes': '1024', ...configs }
  })
  for (let count = 0; count < 4; count++) await cluster.produce({ topic, index: 0 }, [{ key: 'k', value: LARGE }])
  return { topic, index: 0 }
}

/** Requests a move of the only partition on broker 1, and returns its new directory. */
async function move(cluster: SimCluster, { topic: { name } }: PartitionRef): Promise<string> {
  const path = directoriesOf(cluster)[0]?.startsWith('/data') === true ? '/second' : '/data'
  const node = await cluster.session().client.node(1)
  await node.send(alterReplicaLogDirsApi, { dirs: [{ path, topics: [{ name, partitions: [0] }] }] })
  return `${path}/${name}-0`
}

function untilOnly(cluster: SimCluster, ...expected: string[]): Promise<void> {
  return cluster.until(() => {
    const found = directoriesOf(cluster).join()
    return found === expected.join() ? null : `the partition directories are [${found}]`
  })
}

async function restart(cluster: SimCluster, how: 'power' | 'kill' | 'graceful'): Promise<void> {
  await cluster.stop(how, ...cluster.ids)
  cluster.start(...cluster.ids)
  await cluster.healed()
}

const countOf = async (cluster: SimCluster, partition: PartitionRef): Promise<number> =>
  (await cluster.read(partition, 1)).records.length

describe.each(['win32', 'darwin'] as const)('%s', platform => {
  test('topics with reserved names are written, restarted, reassigned and deleted', () =>
    withSimCluster({ brokers: 3, platform, settings }, async cluster => {
      const partitions: PartitionRef[] = []
      for (const name of ['con', 'nul.x', 'aux', 'dot.']) partitions.push(await filled(cluster, name))
      await restart(cluster, 'power')
      for (const partition of partitions) expect(await countOf(cluster, partition)).toBe(4)
      openSegments(cluster)
      const [first, ...others] = partitions as [PartitionRef, ...PartitionRef[]]
      expect(await cluster.admin.reassign(first, [2, 3])).toBe('NONE')
      for (const { topic } of others) expect(await cluster.admin.deleteTopic(topic)).toBe('NONE')
      await restart(cluster, 'power')
      for (const { topic } of others) expect(await undelete(cluster.session(), topic)).toBe('NONE')
      await cluster.healed()
      for (const partition of others) expect(await countOf(cluster, partition)).toBe(4)
      openSegments(cluster)
      for (const { topic } of others) await cluster.admin.deleteTopic(topic)
      for (const { topic } of others) expect(await purge(cluster.session(), topic)).toBe('NONE')
      await untilOnly(cluster)
      await restart(cluster, 'graceful')
    }))

  test('a topic whose name differs only in case is rejected', () =>
    withSimCluster({ brokers: 1, platform }, async cluster => {
      await filled(cluster, 'orders')
      await expect(filled(cluster, 'Orders')).rejects.toThrow('INVALID_TOPIC_EXCEPTION')
    }))

  test.each([
    ['compaction', { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0' }],
    ['retention', { 'retention.bytes': '1' }]
  ])('%s removes segments that are being read', (_, configs) =>
    withSimCluster({ brokers: 1, platform, settings }, async cluster => {
      const partition = await filled(cluster, 't', configs)
      const files = openSegments(cluster)
      for (let count = 0; count < 2; count++) await cluster.produce(partition, [{ key: 'k', value: LARGE }])
      await cluster.sleep(3_000)
      for (const file of files) file.read(Buffer.alloc(100), 0)
      await restart(cluster, 'power')
      expect(await countOf(cluster, partition)).toBeLessThan(3)
    })
  )

  test('a replica that is being read moves to another log directory', () =>
    withSimCluster({ brokers: 1, platform, settings }, async cluster => {
      const partition = await filled(cluster, 't')
      openSegments(cluster)
      await untilOnly(cluster, await move(cluster, partition))
      await restart(cluster, 'power')
      expect(await countOf(cluster, partition)).toBe(4)
    }))
})

test('win32: after a crash, the half-moved old directory of a replica does not replace the complete copy', () =>
  withSimCluster({ brokers: 1, platform: 'win32', settings }, async cluster => {
    const partition = await filled(cluster, 't')
    const [old = ''] = directoriesOf(cluster)
    const { disk } = cluster.machine(1)
    await cluster.stop('graceful', 1)
    // Simulates a crash in the last step of a move, while the metadata still names the old directory.
    const copy = `${old.startsWith('/data') ? '/second' : '/data'}/t-0`
    disk.rename(old, copy)
    disk.makeDirectory(old)
    disk.open(`${old}/.set-aside-deleted`, { create: true }).close()
    cluster.start(1)
    await cluster.healed()
    await untilOnly(cluster, copy)
    expect(await countOf(cluster, partition)).toBe(4)
  }))

describe('win32: files that another program holds', () => {
  const options = { brokers: 1, platform: 'win32', settings } as const

  /** Holds all files in the directories, and returns a function that releases them. */
  function holdAll(cluster: SimCluster, directories: readonly string[], share: ShareMode): () => void {
    const { disk, files } = cluster.machine(1)
    const heldFiles = files.filter(({ path, isDirectory }) => !isDirectory && directories.includes(dirname(path)))
    const releases = heldFiles.map(({ path }) => disk.hold(path, share))
    return () => {
      for (const release of releases) release?.()
    }
  }

  test.each([
    ['compaction', { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0' }],
    ['retention', { 'retention.bytes': '1' }]
  ])('%s waits for them, and other topics do not', (_, configs) =>
    withSimCluster(options, async cluster => {
      const held = await filled(cluster, 'held')
      const release = holdAll(cluster, directoriesOf(cluster), 'truncate')
      await cluster.admin.replaceConfigs(held.topic, { 'segment.bytes': '1024', ...configs })
      const other = await filled(cluster, 'other', configs)
      await cluster.produce(held, [{ key: 'k', value: LARGE }])
      await cluster.sleep(3_000)
      const segmentBytes = (): number =>
        cluster.machine(1).running?.partitions.find('held', 0)?.log.sizeBytes ?? Number.NaN
      expect(segmentBytes()).toBeGreaterThan(5 * LARGE.length)
      expect(await countOf(cluster, other)).toBeLessThan(3)
      release()
      await cluster.until(() => (segmentBytes() < 3 * LARGE.length ? null : 'the old segments are still there'))
    })
  )

  test('compaction outlasts a scanner that holds every written file, and its replica stays online', () =>
    withSimCluster({ ...options, scanner: { share: 'truncate', holdMs: 50 } }, async cluster => {
      const { topic } = await filled(cluster, 't')
      const logOf = () => cluster.machine(1).running?.partitions.find('t', 0)?.log
      const log = logOf()
      const { disk } = cluster.machine(1)
      // A large file takes longer to scan.
      disk.onOpened = path => void (path.endsWith('.log.cleaned') && disk.holdFor(path, 'truncate', 800))
      await cluster.admin.replaceConfigs(topic, { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0' })
      await cluster.until(() => ((logOf()?.sizeBytes ?? Number.NaN) < 3 * LARGE.length ? null : 'nothing is compacted'))
      expect(logOf() === log, 'the log was not reopened').toBe(true)
    }))

  test.each([false, true])('a deletion waits for them, and its name gets an empty log (restart: %s)', restarts =>
    withSimCluster(options, async cluster => {
      const { topic } = await filled(cluster, 't')
      const release = holdAll(cluster, directoriesOf(cluster), 'truncate')
      expect(await cluster.admin.deleteTopic(topic)).toBe('NONE')
      expect(await purge(cluster.session(), topic)).toBe('NONE')
      if (restarts) await restart(cluster, 'kill')
      await cluster.sleep(10_000)
      expect(directoriesOf(cluster)).toHaveLength(1)
      release()
      await untilOnly(cluster)
      expect(await countOf(cluster, await filled(cluster, 't'))).toBe(4)
    })
  )

  test('a broker waits for its meta.properties, and does not start as a new one', () =>
    withSimCluster({ brokers: 2, platform: 'win32' }, async cluster => {
      const partition = await filled(cluster, 't')
      await cluster.stop('kill', 1)
      const { disk } = cluster.machine(1)
      expect(disk.holdFor('/data/meta.properties', 'none', 5_000)).toBe(true)
      cluster.start(1)
      await cluster.healed()
      expect(await countOf(cluster, partition)).toBe(4)
    }))

  test('held checkpoints neither end the broker nor fail its shutdown', () =>
    withSimCluster(options, async cluster => {
      const partition = await filled(cluster, 't')
      await restart(cluster, 'graceful')
      const release = holdAll(cluster, ['/data', '/second'], 'truncate')
      await cluster.produce(partition, [{ key: 'k', value: LARGE }])
      await cluster.sleep(70_000)
      await cluster.stop('graceful', 1)
      release()
      cluster.start(1)
      await cluster.healed()
      expect(await countOf(cluster, partition)).toBe(5)
    }))
})
