// Cuts continue while a partition is below its minimum ISR, and stay consistent.
import { coordinatorOf } from '@streambus/client'
import { txnOffsetCommitApi } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { PartitionLedger } from '../../../safety/ledger.ts'
import { TransactionalProducer } from '../../../safety/producers.ts'
import { retrying } from '../../../safety/session.ts'
import { withSimCluster } from '../scripted.ts'
import type { SimCluster } from '../sim-cluster.ts'
import { STORE_URL } from '../tiered-topic.ts'
import { activeController, createPartition, keysOf, logged, nextCut } from './backup-script.ts'

const TWO_IN_SYNC = { 'min.insync.replicas': '2' }

/** `a` and `b` are not the active controller. */
function withPair(script: (cluster: SimCluster, a: number, b: number) => Promise<void>, seed = 1): Promise<void> {
  const settings = {
    'remote.storage.url': STORE_URL,
    'remote.backup.interval.ms': '1000',
    'offsets.topic.num.partitions': '1',
    'transaction.state.log.num.partitions': '5'
  }
  return withSimCluster({ brokers: 5, seed, settings, delayMsMax: 5, diskMsMax: 10 }, async cluster => {
    await nextCut(cluster)
    const [a = -1, b = -1] = cluster.ids.filter(id => id !== activeController(cluster))
    await script(cluster, a, b)
  })
}

test('a new leader whose high watermark cannot advance is cut with all acknowledged records', () =>
  withPair(async (cluster, a, b) => {
    const orders = await createPartition(cluster, 'orders', [a, b], TWO_IN_SYNC)
    let acknowledged = 0
    const producing = async () => {
      for (; ; acknowledged++) await cluster.produce(orders, ['x'])
    }
    for (let count = 0; count < 3; count++) producing().catch(() => {})
    await cluster.sleep(500)
    await cluster.stop('kill', a)
    await cluster.sleep(1_000)
    const cut = await nextCut(cluster)
    const { highWatermark, log } = cluster.machine(b).running!.partitions.find('orders', 0)!
    expect(highWatermark).toBeLessThan(log.logEndOffset)
    expect(cut.partition(orders)).toMatchObject({ endOffset: log.logEndOffset, committedOffset: highWatermark })
    expect(cut.values(orders).length).toBeGreaterThanOrEqual(acknowledged)
  }))

test('a commit whose marker cannot be replicated is in the cut as a whole', () =>
  withPair(async (cluster, a, b) => {
    const short = new PartitionLedger(await createPartition(cluster, 'short', [a, b], TWO_IN_SYNC), false)
    const healthy = new PartitionLedger(await createPartition(cluster, 'healthy', [a]), false)
    const producer = new TransactionalProducer(cluster.session(), 'a')
    for (const ledger of [short, healthy]) await producer.write(ledger, 1)
    await cluster.stop('graceful', b)
    await producer.end('commit')
    const cut = await nextCut(cluster)
    expect([short, healthy].map(ledger => cut.values(ledger).length)).toEqual([1, 1])
  }))

test('the offsets of a commit are in the cut while __consumer_offsets is below its minimum ISR', () =>
  withPair(async (cluster, a, b) => {
    const session = cluster.session()
    const groupCoordinator = () => coordinatorOf(session.client, 'g')
    await retrying(session, groupCoordinator)
    const offsets = (await nextCut(cluster)).partitions.find(({ topic }) => topic.name === '__consumer_offsets')!
    await cluster.admin.reassign(offsets, [a, b])
    await cluster.until(() => (cluster.partition(offsets)?.replicas.length === 2 ? null : 'it is not reassigned'))
    await cluster.admin.setConfig(null, 'min.insync.replicas', '2')
    const output = new PartitionLedger(await createPartition(cluster, 'output', [a]), false)
    const producer = new TransactionalProducer(session, 'a')
    await producer.write(output, 1)
    const [id] = cluster.ids.flatMap(each => [...cluster.machine(each).running!.coordinators.transactions.all()])
    const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: 'PROGRESS' }]
    const request = { ...id!, groupId: 'g', topics: [{ name: 'output', partitions }] }
    await retrying(session, async () => {
      const { topics } = await (await groupCoordinator()).send(txnOffsetCommitApi, request, { version: 5 })
      if (topics[0]?.partitions[0]?.errorCode !== 0) throw new Error('the offset is not committed')
    })
    await cluster.stop('graceful', b)
    await producer.end('commit')
    const cut = await nextCut(cluster)
    expect(cut.partition(offsets)?.committedOffset).toBeDefined()
    expect([cut.values(output).length, cut.values(offsets).join()]).toEqual([1, expect.stringContaining('PROGRESS')])
  }))

test('a commit whose marker has not reached the leader stops the cuts, and the error names the partition', () =>
  withPair(async (cluster, a, b) => {
    const ledgers = [
      new PartitionLedger(await createPartition(cluster, 'stuck', [a]), false),
      new PartitionLedger(await createPartition(cluster, 'healthy', [b]), false)
    ]
    const producer = new TransactionalProducer(cluster.session(), 'a')
    for (const ledger of ledgers) await producer.write(ledger, 1)
    const { markers } = cluster.machine(a).running!.coordinators.transactions
    const attempt = markers.attempt.bind(markers)
    markers.attempt = async () => 'failed'
    await producer.end('commit')
    await cluster.sleep(500)
    const keys = keysOf(cluster, 'cuts/')
    await logged(cluster, 'stuck-0 lacks the commit marker')
    expect(keysOf(cluster, 'cuts/')).toEqual(keys)
    markers.attempt = attempt
    const cut = await nextCut(cluster)
    expect(ledgers.map(ledger => cut.values(ledger).length)).toEqual([1, 1])
  }))

test.each([1, 2, 3])('cuts have whole transactions after two of five brokers fail under load, seed %i', seed =>
  withPair(async cluster => {
    const ledgers: PartitionLedger[] = []
    for (const [at, replicas] of ['123', '451', '543'].entries())
      ledgers.push(new PartitionLedger(await createPartition(cluster, `t${at}`, Array.from(replicas, Number)), false))
    let acknowledged = 0
    const producing = async (id: string) => {
      const producer = new TransactionalProducer(cluster.session(), id)
      for (; ; acknowledged++) {
        for (const ledger of ledgers) await producer.write(ledger, 1)
        await producer.end('commit')
      }
    }
    for (const id of 'abcdef') producing(id).catch(() => {})
    await cluster.sleep(2_000 + seed * 77)
    await cluster.stop('kill', 4, 5)
    await cluster.sleep(10_000)
    const required = acknowledged
    const cut = await nextCut(cluster)
    const counts = ledgers.map(ledger => cut.values(ledger).length)
    expect(new Set(counts).size, counts.join()).toBe(1)
    expect(counts[0]).toBeGreaterThanOrEqual(required)
  }, seed)
)
