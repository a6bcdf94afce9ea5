// The cleaner checkpoint of a replica whose segment files have changed while its broker was down.
import { expect, test } from 'vitest'
import { createPartition, logged, startServing } from './partition-script.ts'
import { withSimCluster } from './scripted.ts'

const COMPACTED = { 'cleanup.policy': 'compact', 'segment.bytes': '1024', 'min.cleanable.dirty.ratio': '0.01' }
const FREQUENT_CHECKS = { 'log.cleaner.backoff.ms': '200', 'log.retention.check.interval.ms': '200' }
const LARGE = 'x'.repeat(900)

test('a deleted key stays deleted when the journal restores the uncompacted records of a compacted segment', () =>
  withSimCluster({ brokers: 1, settings: FREQUENT_CHECKS }, async cluster => {
    const settings = { ...COMPACTED, 'delete.retention.ms': '400', 'segment.ms': '500' }
    const orders = await createPartition(cluster, 'orders', [1], settings)
    for (const value of ['old', null]) await cluster.produce(orders, [{ key: 'deleted', value }])
    await logged(cluster, 'log compacted')
    await cluster.stop('kill', 1)
    const segment = (baseOffset: number): string => `/data/orders-0/${String(baseOffset).padStart(20, '0')}.log`
    cluster.damage(1, { kind: 'truncate', path: segment(0), sizeBytes: 0 })
    cluster.damage(1, { kind: 'delete', path: segment(2) })
    await startServing(cluster, 1)
    for (const key of ['a', 'b']) await cluster.produce(orders, [{ key, value: LARGE }])
    await cluster.sleep(3_000)
    expect((await cluster.read(orders)).records.map(({ key }) => key)).toEqual(['a', 'b'])
  }))

test('a deleted key stays deleted when an operator restores a segment from before its compaction', () =>
  withSimCluster({ brokers: 1, settings: FREQUENT_CHECKS }, async cluster => {
    const settings = { ...COMPACTED, 'delete.retention.ms': '400', 'segment.ms': '500' }
    const orders = await createPartition(cluster, 'orders', [1], settings)
    for (const value of ['old', null]) await cluster.produce(orders, [{ key: 'deleted', value }])
    const open = () => cluster.machine(1).disk.open(`/data/orders-0/${'0'.repeat(20)}.log`)
    const backup = Buffer.alloc(1024)
    const original = open()
    const sizeBytes = original.read(backup, 0)
    original.close()
    await logged(cluster, 'log compacted')
    await cluster.stop('graceful', 1)
    const restored = open()
    restored.write([backup.subarray(0, sizeBytes)], 0)
    restored.close()
    await startServing(cluster, 1)
    for (const key of ['a', 'b', 'c']) {
      await cluster.produce(orders, [{ key, value: LARGE }])
      await cluster.sleep(2_000)
    }
    expect((await cluster.read(orders)).records.map(({ key }) => key)).toEqual(['a', 'b', 'c'])
  }))
