// The backup keeps taking consistent cuts (restore points) while a partition is below its minimum ISR.
import { coordinatorOf } from '@streambus/client'
import { txnOffsetCommitApi } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { PartitionLedger } from '../../../faults/safety/ledger.ts'
import { TransactionalProducer } from '../../../faults/safety/producers.ts'
import { retrying } from '../../../faults/safety/session.ts'
import { withSimCluster } from '../scripted.ts'
import type { SimCluster } from '../sim-cluster.ts'
import { STORE_URL } from '../tiered-topic.ts'
import { activeController, createPartition, nextCut } from './backup-script.ts'

const TWO_IN_SYNC = { 'min.insync.replicas': '2' }

/** Passes `script` two brokers, `a` and `b`, neither of which is the active controller. */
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
    const follower = cluster.machine(b).running!.partitions.find('orders', 0)!
    while (follower.highWatermark === follower.log.logEndOffset) await cluster.sleep(1)
    await cluster.stop('kill', a)
    await cluster.sleep(1_000)
    const cut = await nextCut(cluster)
    const { highWatermark, log } = follower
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

test('a commit whose marker has not reached the leader is committed by the cut', () =>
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
    for (const unmarkedCount of [1, undefined]) {
      const cut = await nextCut(cluster)
      expect(ledgers.map(ledger => cut.values(ledger).length)).toEqual([1, 1])
      expect(cut.partition(ledgers[0]!)?.unmarkedProducerIds?.length).toBe(unmarkedCount)
      markers.attempt = attempt
      await cluster.sleep(500)
    }
  }))

test('a commit that a hold has reported as pending does not end before the release', () =>
  withPair(async (cluster, a) => {
    const { hold } = cluster.machine(a).running!.coordinators.transactions
    const kind = { holdMsMax: 5_000, drainMsMax: 100, allowsPendingMarkers: true }
    let isEnded = false
    void hold.run('a', () => cluster.sleep(200)).then(() => (isEnded = true))
    expect(await hold.begin('h', kind)).toBe('held')
    await cluster.sleep(500)
    expect(isEnded).toBe(false)
    hold.release('h')
    await cluster.until(() => (isEnded ? null : 'the commit has not ended'))
  }))

// In seed 6 a new coordinator cannot commit the decision that it has loaded.
test.each([1, 2, 6])('cuts have whole transactions after two of five brokers fail under load, seed %i', seed =>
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

// In transaction version 1, consecutive transactions of a producer have the same epoch.
test.each([2, 3])('cuts have whole transactions of version 1, with slow markers and a changing ISR, seed %i', seed =>
  withPair(async (cluster, a, b) => {
    const ledgers = [
      new PartitionLedger(await createPartition(cluster, 'short', [a, b], TWO_IN_SYNC), false),
      new PartitionLedger(await createPartition(cluster, 'healthy', [a]), false)
    ]
    const random = cluster.random.fork('markers')
    for (const id of cluster.ids) {
      const { markers } = cluster.machine(id).running!.coordinators.transactions
      const attempt = markers.attempt.bind(markers)
      markers.attempt = (...args) => cluster.sleep(random.pick([0, 0, 0, 520, 700])).then(() => attempt(...args))
    }
    let commitCount = 0
    const transact = async (id: string) => {
      const producer = new TransactionalProducer(cluster.session(), id, 1)
      for (;;) {
        for (const ledger of ledgers) await producer.write(ledger, 1)
        const how = random.pick(['commit', 'commit', 'abort'] as const)
        await producer.end(how)
        if (how === 'commit') commitCount++
      }
    }
    for (const id of ['a', 'b', 'c']) void transact(id)
    let unmarkedCount = 0
    for (let round = 0; round < 12; round++) {
      if (round % 4 === 1) await cluster.stop('graceful', b)
      if (round % 4 === 3) cluster.start(b)
      const acknowledged = commitCount
      const cut = await nextCut(cluster)
      const [short, healthy] = ledgers.map(ledger => cut.values(ledger).length)
      expect(short).toBe(healthy)
      expect(short).toBeGreaterThanOrEqual(acknowledged)
      if (ledgers.some(ledger => cut.partition(ledger)?.unmarkedProducerIds !== undefined)) unmarkedCount++
    }
    expect(unmarkedCount).toBeGreaterThan(0)
  }, seed)
)
