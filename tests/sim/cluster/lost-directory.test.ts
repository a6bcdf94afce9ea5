// A broker exits if its files are deleted, renamed or replaced while it runs.
import { DiskError, readWhole, replaceWhole } from '@streambus/base'
import { expect, test, vi } from 'vitest'
import { targetsIn } from '../../faults/safety/damage.ts'
import { createPartition, logged, untilIsr, valuesOf } from './partition-script.ts'
import { withSimCluster } from './scripted.ts'

const CASES = ['/data', '/data/orders-0', '/data/__cluster_metadata'].flatMap(path =>
  ['deleted', 'replaced by a copy'].map(change => [path, change] as const)
)

test.for(CASES)('a leader exits after %s is %s, and no record is lost', ([path, change]) =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await createPartition(cluster, 'orders', [1, 2, 3])
    await cluster.produce(orders, ['a'])
    const { disk } = cluster.machine(1)
    cluster.machine(1).hasDiskErrors = true
    disk.rename(path, '/old')
    if (change !== 'deleted') {
      disk.makeDirectory(path)
      for (const file of targetsIn(disk, '/old')) {
        const copy = file.path.replace('/old', path)
        if (file.isDirectory) disk.makeDirectory(copy)
        else disk.inWorker(() => replaceWhole(disk, copy, readWhole(disk, file.path)))
      }
    }
    disk.removeDirectory('/old')
    await cluster.produce(orders, ['b'])
    await untilIsr(cluster, orders, [2, 3], 2_000)
    await logged(cluster, 'while the broker was using it')
    await cluster.healed()
    expect(await valuesOf(cluster, orders, 1)).toEqual(['a', 'b'])
  })
)

test('a segment roll does not hide that the directory was replaced', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await createPartition(cluster, 'orders', [1, 2, 3], { 'segment.bytes': '1024' })
    await cluster.produce(orders, ['a'.repeat(800)])
    const machine = cluster.machine(1)
    machine.hasDiskErrors = true
    machine.disk.removeDirectory('/data/orders-0')
    machine.disk.makeDirectory('/data/orders-0')
    await cluster.produce(orders, ['b'.repeat(800)])
    await untilIsr(cluster, orders, [2, 3], 2_000)
  }))

test('a failed fsync during a topic deletion is a disk failure, not an unhandled rejection', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await createPartition(cluster, 'orders', [1, 2])
    await cluster.healed()
    const machine = cluster.machine(1)
    machine.hasDiskErrors = true
    const error = new DiskError({ code: 'EIO', operation: 'fsync', path: '/data' })
    vi.spyOn(machine.disk, 'syncDirectorySoon').mockImplementationOnce((_, done) => done(error))
    await cluster.admin.deleteTopic(orders.topic)
    await logged(cluster, 'exits: fsync /data: EIO')
  }))

test('a broker keeps running if it merely cannot check its files', () =>
  withSimCluster({ brokers: 1 }, async cluster => {
    const machine = cluster.machine(1)
    for (const code of ['EMFILE', 'ENOSPC', 'ENOMEM', 'EACCES']) {
      vi.spyOn(machine.disk, 'identityOf').mockImplementation(path => {
        throw new DiskError({ code, operation: 'stat', path })
      })
      await cluster.sleep(2_000)
    }
    expect([machine.isServing, machine.startCount]).toEqual([true, 1])
  }))
