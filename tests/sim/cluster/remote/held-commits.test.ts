// While a backup delays a commit, no client learns of it. Otherwise the backup could contain the client's next write,
// but not the commit.
import { expect, test } from 'vitest'
import { PartitionLedger } from '../../../faults/safety/ledger.ts'
import { TransactionalProducer } from '../../../faults/safety/producers.ts'
import { withSimCluster } from '../scripted.ts'
import type { SimCluster } from '../sim-cluster.ts'
import { STORE_URL } from '../tiered-topic.ts'
import { createPartition, nextCut } from './backup-script.ts'

const ONE_SHARD = { 'transaction.state.log.num.partitions': '1' }

/** Begins a transaction of the id `a`, and returns its coordinator. */
async function openTransaction(cluster: SimCluster) {
  const ledger = new PartitionLedger(await createPartition(cluster, 'orders', [1, 2, 3]), false)
  await new TransactionalProducer(cluster.session(), 'a').write(ledger, 1)
  const transactionsOf = (id: number) => cluster.machine(id).running!.coordinators.transactions
  const id = cluster.ids.find(each => transactionsOf(each).runtime.shardOf('a') !== null) ?? -1
  const { coordinator, hold, runtime } = transactionsOf(id)
  return { id, coordinator, hold, runtime, producer: (await coordinator.describe('a'))! }
}

test('a record that follows an acknowledged commit is in no cut without the transaction', () =>
  withSimCluster(
    {
      brokers: 5,
      delayMsMax: 5,
      diskMsMax: 30,
      settings: {
        'remote.storage.url': STORE_URL,
        'remote.backup.interval.ms': '500',
        'transaction.state.log.num.partitions': '5'
      }
    },
    async cluster => {
      const workers = []
      for (const [at, id] of ['a', 'b', 'c', 'd', 'e', 'f'].entries()) {
        const replicas = [0, 1, 2].map(step => 1 + ((at + step) % 5))
        const output = new PartitionLedger(await createPartition(cluster, `output-${id}`, replicas), false)
        workers.push({ id, output, progress: await createPartition(cluster, `progress-${id}`, replicas.slice(2)) })
      }
      let isOver = false
      const working = workers.map(async ({ id, output, progress }) => {
        const producer = new TransactionalProducer(cluster.session(), id)
        while (!isOver) {
          await producer.write(output, 1)
          await producer.end('commit')
          await cluster.produce(progress, ['done'])
        }
      })
      for (let count = 0; count < 20; count++) {
        const cut = await nextCut(cluster)
        for (const { output, progress } of workers)
          expect(cut.values(progress).length).toBeLessThanOrEqual(cut.values(output).length)
      }
      isOver = true
      await Promise.all(working)
    }
  ))

test.each(['end', 'endWithEpoch'] as const)('%s, its retry, describe and list wait for the release', method =>
  withSimCluster({ brokers: 3, settings: ONE_SHARD }, async cluster => {
    const { coordinator, hold, producer } = await openTransaction(cluster)
    await hold.begin('h')
    const results: string[] = []
    const commit = () => coordinator[method]('a', producer, true)
    const abort = () => coordinator[method]('a', producer, false)
    for (const request of [commit, commit, abort, () => coordinator.describe('a'), () => coordinator.list()]) {
      request().then(
        () => results.push('ok'),
        () => results.push('error')
      )
      await cluster.sleep(500)
    }
    expect(results).toEqual([])
    hold.release('h')
    await cluster.sleep(1)
    expect(results.sort()).toEqual(['error', 'ok', 'ok', 'ok', 'ok'])
  })
)

test('a held EndTxn gets NOT_COORDINATOR when its shard is unloaded', () =>
  withSimCluster({ brokers: 3, settings: ONE_SHARD }, async cluster => {
    const { coordinator, hold, runtime, producer } = await openTransaction(cluster)
    await hold.begin('h')
    const result = coordinator.end('a', producer, true).catch((error: unknown) => error)
    await cluster.sleep(500)
    runtime.close('NOT_COORDINATOR')
    expect(await result).toMatchObject({ errorName: 'NOT_COORDINATOR' })
    expect(hold.release('h')).toBe(true)
  }))

test('a hold waits for a commit that only the retry of a timed-out EndTxn has acknowledged', () =>
  withSimCluster({ brokers: 3, settings: { ...ONE_SHARD, 'offsets.commit.timeout.ms': '200' } }, async cluster => {
    const { id, coordinator, hold, producer } = await openTransaction(cluster)
    const follower = cluster.ids.findLast(each => each !== id) ?? -1
    cluster.pause(follower)
    await expect(coordinator.endWithEpoch('a', producer, true)).rejects.toThrow()
    cluster.start(follower)
    await coordinator.endWithEpoch('a', producer, true)
    expect(await hold.begin('h')).toBe('held')
    expect(cluster.machine(1).running!.partitions.find('orders', 0)?.lastStableOffset).toBe(2)
  }))
