import { DiskError } from '@streambus/base'
import { expect, test, vi } from 'vitest'
import { PartitionLedger } from '../../faults/safety/ledger.ts'
import { initProducerId, TransactionalProducer } from '../../faults/safety/producers.ts'
import { logged } from './partition-script.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

const settings = {
  'transaction.state.log.num.partitions': '1',
  'auto.leader.rebalance.enable': 'false',
  'broker.session.timeout.ms': '10000'
}

/** Moves the transaction log to three brokers, of which `first` leads. */
async function moveStateLog(cluster: SimCluster) {
  // Shortly after the start, an election prefers the broker that started first.
  await cluster.sleep(15_000)
  // The script must neither kill the controller nor cut a link to it.
  const [first = 0, second = 0, third = 0, other = 0] = cluster.ids.filter(id => id !== cluster.controllerId)
  const stateLog = { topic: cluster.image.topicByName('__transaction_state')!, index: 0 }
  await cluster.admin.reassign(stateLog, [first, second, third])
  await cluster.until(() => (cluster.partition(stateLog)?.leader === first ? null : 'the leader has not moved'))
  await cluster.healed()
  return { stateLog, first, second, third, other }
}

// The replica that lacks the decision could be elected next, and would abort the transaction in the other partitions.
test.each(['failover', 'reassignment'])(
  'after a %s, the coordinator neither reports an uncommitted decision nor writes its markers',
  cause =>
    withSimCluster({ brokers: 5, settings }, async cluster => {
      await initProducerId(cluster.session(), 'setup')
      const { stateLog, first, second, third, other } = await moveStateLog(cluster)
      const orders = { topic: await cluster.admin.createTopic({ name: 'orders', assignment: [[other]] }), index: 0 }
      await new TransactionalProducer(cluster.session(), 'a').write(new PartitionLedger(orders, false), 1)
      const transactionsOn = (id: number) => cluster.machine(id).running?.coordinators.transactions
      const endOffset = () => cluster.machine(other).running?.partitions.find('orders', 0)?.log.logEndOffset

      const producer = await transactionsOn(first)?.coordinator.describe('a')
      for (const id of [first, second]) cluster.network.cuts.add(`n${id}>n${third}`)
      if (producer)
        transactionsOn(first)
          ?.coordinator.endWithEpoch('a', producer, true)
          .catch(() => {})
      await cluster.sleep(100)
      if (cause === 'failover') await cluster.stop('kill', first)
      else await cluster.admin.reassign(stateLog, [first, third])
      const next = cause === 'failover' ? second : first
      const stateOn = (id: number) => transactionsOn(id)?.runtime.shardOf('a')?.find('a')?.state
      await cluster.until(() => (stateOn(next) === undefined ? 'the next coordinator has not loaded' : null))
      let isReported = false
      void transactionsOn(next)
        ?.coordinator.describe('a')
        .then(() => (isReported = true))
      await cluster.sleep(500)
      expect([stateOn(next), endOffset(), isReported]).toEqual(['PrepareCommit', 1, false])

      cluster.reconnect()
      await cluster.until(() => (stateOn(next) === 'CompleteCommit' ? null : 'the commit is not complete'))
      expect(endOffset()).toBe(2)
    })
)

test('a coordinator rejects no commit because of an abort that the next failover can lose', () =>
  withSimCluster({ brokers: 5, settings }, async cluster => {
    await initProducerId(cluster.session(), 'setup')
    const { first, second, third, other } = await moveStateLog(cluster)
    const orders = { topic: await cluster.admin.createTopic({ name: 'orders', assignment: [[other]] }), index: 0 }
    await new TransactionalProducer(cluster.session(), 'a').write(new PartitionLedger(orders, false), 1)
    const transactionsOn = (id: number) => cluster.machine(id).running!.coordinators.transactions
    const reaches = (id: number, state: string) =>
      cluster.until(() => (transactionsOn(id).runtime.shardOf('a')?.find('a')?.state === state ? null : `no ${state}`))
    const producer = (await transactionsOn(first).coordinator.describe('a'))!
    const commitOn = (id: number) =>
      transactionsOn(id)
        .coordinator.endWithEpoch('a', producer, true)
        .catch(error => error.errorName)

    // Only the third replica gets the commit, and only the second one has the abort.
    cluster.network.cuts.add(`n${first}>n${second}`).add(`n${second}>n${third}`)
    void commitOn(first)
    await cluster.sleep(100)
    await cluster.stop('kill', first)
    await reaches(second, 'Ongoing')
    transactionsOn(second)
      .coordinator.init('a', { timeoutMs: 10_000, current: null })
      .catch(() => {})
    await reaches(second, 'PrepareAbort')
    expect(await Promise.race([commitOn(second), cluster.sleep(500)])).toBeUndefined()
    await cluster.stop('kill', second)
    cluster.reconnect()
    cluster.start(second)
    await reaches(third, 'CompleteCommit')
  }))

test('a transaction times out although the former coordinator had a clock that was a day ahead', () =>
  withSimCluster({ brokers: 3, settings }, async cluster => {
    await initProducerId(cluster.session(), 'setup')
    const { leader = 0 } = cluster.image.topicByName('__transaction_state')?.partitions[0] ?? {}
    const other = cluster.ids.find(id => id !== leader) ?? 0
    const orders = { topic: await cluster.admin.createTopic({ name: 'orders', assignment: [[other]] }), index: 0 }
    cluster.machine(leader).setClockSkew(86_400_000)
    await new TransactionalProducer(cluster.session(), 'a').write(new PartitionLedger(orders, false), 1)
    const { timeoutMs = 0 } =
      (await cluster.machine(leader).running?.coordinators.transactions.coordinator.describe('a')) ?? {}
    await cluster.stop('graceful', leader)
    await cluster.sleep(timeoutMs + 1_000)
    expect(cluster.machine(other).running?.partitions.find('orders', 0)?.lastStableOffset).toBe(2)
  }))

test('a new coordinator that cannot read its log loads it once the disk error has ended', () =>
  withSimCluster({ brokers: 3, settings }, async cluster => {
    const first = await initProducerId(cluster.session(), 'a')
    const [leader = 0, ...followers] = cluster.image.topicByName('__transaction_state')?.partitions[0]?.replicas ?? []
    const reads = followers.map(id => {
      const { log } = cluster.machine(id).running!.partitions.find('__transaction_state', 0)!
      return vi.spyOn(log, 'read').mockImplementation(() => {
        throw new DiskError({ code: 'EMFILE', operation: 'open', path: log.directory })
      })
    })
    await cluster.stop('graceful', leader)
    await logged(cluster, 'failed to load transactions')
    for (const read of reads) read.mockRestore()
    const second = initProducerId(cluster.session(), 'a').catch(() => null)
    expect(await Promise.race([second, cluster.sleep(15_000)])).toMatchObject({ producerId: first.producerId })
  }))

test('the only replica of a coordinator loads its log once the segment with a read error is back online', () => {
  const alone = { ...settings, 'transaction.state.log.replication.factor': '1' }
  return withSimCluster({ brokers: 3, settings: alone }, async cluster => {
    const first = await initProducerId(cluster.session(), 'a')
    const { leader = 0 } = cluster.image.topicByName('__transaction_state')?.partitions[0] ?? {}
    const replica = cluster.machine(leader).running!.partitions.find('__transaction_state', 0)!
    await cluster.stop('graceful', leader)
    // The error must wait for the coordinator's read, because opening the log reads the segment too.
    const read = vi.spyOn(Object.getPrototypeOf(replica), 'read').mockImplementation(function (
      this: typeof replica,
      request
    ) {
      read.mockRestore()
      cluster.machine(leader).disk.failNext('read', { code: 'EIO', path: '__transaction_state-0' })
      return this.read(request as never)
    })
    cluster.start(leader)
    await logged(cluster, 'failed to load transactions')
    await cluster.sleep(65_000)
    expect(cluster.machine(leader).running?.coordinators.transactions.runtime.shardOf('a')?.find('a')).toMatchObject(
      first
    )
  })
})
