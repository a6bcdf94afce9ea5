// Checks which fsyncs a loaded broker makes on its event loop.
import type { Disk } from '@streambus/base'
import { expect, test } from 'vitest'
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

const settings = { 'log.flush.offset.checkpoint.interval.ms': '500', 'log.retention.check.interval.ms': '700' }

test('across checkpoints, retention and a leader change, only segment rolls fsync on the event loop', () =>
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
    const fsyncs = { ofRolls: 0, others: [] as string[] }
    for (const id of [2, 3]) {
      watchBlockingFsyncs(cluster.machine(id).disk, path => {
        const { stack = '' } = new Error(path)
        // Recovery expects a torn tail only in the last segment, so an append must wait for the old segment's fsync.
        if (stack.includes('.roll ')) fsyncs.ofRolls++
        // A Raft vote must be durable before it is sent.
        else if (!stack.includes('vote-file')) fsyncs.others.push(stack)
      })
    }
    await produce(34)
    await cluster.stop('graceful', 1)
    await produce(34)
    expect(fsyncs.others).toEqual([])
    expect(fsyncs.ofRolls).toBeGreaterThan(0)
    for (const id of [2, 3]) {
      const { disk } = cluster.machine(id)
      expect(disk.exists('/data/orders-0/00000000000000000000.log')).toBe(false)
      expect(disk.exists('/data/replication-offset-checkpoint')).toBe(true)
    }
  }))
