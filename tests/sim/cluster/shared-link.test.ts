// Replicas that catch up share their fetch connection with ISR members.
import { expect, test } from 'vitest'
import { nameOf } from './machine.ts'
import { createPartition, replicaOn } from './partition-script.ts'
import { withSimCluster } from './scripted.ts'

const BATCH_BYTES = 50_000
const BATCHES = 160

test.each([
  { mbits: 20, count: 1 },
  { mbits: 20, count: 8 },
  { mbits: 1_000, count: 1 }
])('$count new replicas use a link of $mbits Mbit/s, and other writes stay fast', ({ mbits, count }) =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await createPartition(cluster, 'orders', [1, 2, 3])
    const moved = await Promise.all(
      Array.from({ length: count }, (_, at) =>
        createPartition(cluster, `moved${at}`, [1, 2], { 'segment.bytes': '100000000' })
      )
    )
    const endOffset = BATCHES / count
    for (const partition of moved) {
      for (let offset = 0; offset < endOffset; offset++) await cluster.produce(partition, ['x'.repeat(BATCH_BYTES)])
    }
    const bytesPerMs = mbits * 125
    cluster.tcp.slowLinks.set(nameOf(3), bytesPerMs * 1_000)
    const startMs = cluster.nowMs
    await Promise.all(moved.map(partition => cluster.admin.reassign(partition, [1, 2, 3])))
    let slowestMs = 0
    while (moved.some(partition => replicaOn(cluster, partition, 3)?.log.logEndOffset !== endOffset)) {
      const sinceMs = cluster.nowMs
      await cluster.produce(orders, ['a'])
      slowestMs = Math.max(slowestMs, cluster.nowMs - sinceMs)
    }
    expect(slowestMs).toBeLessThan(500)
    expect(cluster.nowMs - startMs).toBeLessThan((1.25 * BATCHES * BATCH_BYTES) / bytesPerMs + 200)
  })
)
