// The continuous backup's cuts (restore points) on five brokers: consistency, continuation, cost and outages.
import { holdCommitsApi } from '@streambus/protocol'
import { TailCache } from '@streambus/storage-log'
import { expect, onTestFinished, test, vi } from 'vitest'
import { applyDamage } from '../../../faults/safety/damage.ts'
import { type Entry, PartitionLedger } from '../../../faults/safety/ledger.ts'
import { TransactionalProducer } from '../../../faults/safety/producers.ts'
import { withSimCluster } from '../scripted.ts'
import type { SimCluster } from '../sim-cluster.ts'
import { STORE_URL, TieredPartition, withTiering } from '../tiered-topic.ts'
import { activeController, createPartition, keysOf, logged, nextCut } from './backup-script.ts'
import { type StoredCut, storedCuts } from './stored-cuts.ts'

const OFTEN = { 'remote.backup.interval.ms': '1000', 'transaction.state.log.num.partitions': '5' }
const COMPACTING = { ...OFTEN, 'log.cleaner.backoff.ms': '200' }
const COMPACTED = {
  'cleanup.policy': 'compact',
  'segment.bytes': '1024',
  'min.cleanable.dirty.ratio': '0.01',
  'delete.retention.ms': '100'
}

function putCount({ store }: SimCluster): number {
  return store.requests.filter(({ operation }) => operation === 'put').length
}

function tableOf(
  records: readonly { readonly key: string | null; readonly value: string | null }[]
): Record<string, string> {
  const last = new Map(records.map(({ key, value }) => [key, value?.trim()]))
  return Object.fromEntries([...last].filter(([, value]) => value !== undefined))
}

test('a single broker takes cuts, and continues them after a restart', () =>
  withSimCluster({ brokers: 1, settings: { ...OFTEN, 'remote.storage.url': STORE_URL } }, async cluster => {
    const orders = await createPartition(cluster, 'orders', [1])
    await cluster.produce(orders, ['a'])
    const [first] = (await nextCut(cluster)).partition(orders)?.extents ?? []
    await cluster.stop('graceful', 1)
    cluster.start(1)
    await cluster.produce(orders, ['b'])
    const cut = await nextCut(cluster)
    expect([cut.values(orders), cut.partition(orders)?.extents[0]]).toEqual([['a', 'b'], first])
  }))

test('every cut has whole transactions and all that was acknowledged, under load and failovers', () =>
  withSimCluster(
    { brokers: 5, delayMsMax: 15, diskMsMax: 20, settings: { ...COMPACTING, 'remote.storage.url': STORE_URL } },
    async cluster => {
      const ledgers: PartitionLedger[] = []
      for (const [at, replicas] of [[1, 2, 3], [4, 5, 1, 2], [5, 4, 3], [3]].entries())
        ledgers.push(new PartitionLedger(await createPartition(cluster, `t${at}`, replicas), false))
      const clock = cluster.newProcess()
      const commitsMs: number[] = []
      let isOver = false
      const producers = ['a', 'b', 'c'].map(async id => {
        const producer = new TransactionalProducer(cluster.session(), id)
        while (!isOver) {
          for (const ledger of ledgers) await producer.write(ledger, 1)
          await producer.end(cluster.random.chance(0.2) ? 'abort' : 'commit')
          commitsMs[ledgers[0]?.required().length ?? 0] ??= clock.wallMs()
          await cluster.sleep(cluster.random.below(200))
        }
      })
      for (const how of ['kill', 'graceful'] as const) {
        await cluster.sleep(6_000)
        const id = activeController(cluster)
        await cluster.stop(how, id)
        await cluster.sleep(3_000)
        cluster.start(id)
        await nextCut(cluster, 15_000)
      }
      isOver = true
      await Promise.all(producers)
      const cuts = storedCuts(cluster.store, STORE_URL).filter(({ cut }) => cut.topics.length >= ledgers.length)
      expect(cuts.length).toBeGreaterThan(10)
      for (const stored of cuts) {
        const views = ledgers.map(ledger => stored.read(ledger).records.length)
        expect(new Set(views).size, `${stored.key} has ${views.join()} records`).toBe(1)
        expect(views[0]).toBeGreaterThanOrEqual(commitsMs.findLastIndex(ms => ms < stored.cut.atMs))
      }
      const last = await nextCut(cluster)
      for (const ledger of ledgers) expect(last.read(ledger).records).toEqual((await cluster.read(ledger)).records)
    }
  ))

test("a cut neither waits for an operator's hold, nor ends it, nor omits a commit that it delays", () =>
  withTiering(async cluster => {
    const ledger = new PartitionLedger(await createPartition(cluster, 'orders', [1, 2]), false)
    const producer = new TransactionalProducer(cluster.session(), 'a')
    await producer.write(ledger, 1)
    const { client } = cluster.session()
    const hold = async (release: boolean) => {
      for (const id of cluster.ids)
        expect(await (await client.node(id)).send(holdCommitsApi, { holdId: 'h', release })).toMatchObject({
          errorCode: 0
        })
    }
    await hold(false)
    expect((await nextCut(cluster, 3_000)).values(ledger)).toEqual([])
    const committed = producer.end('commit')
    await cluster.sleep(100)
    const next = nextCut(cluster)
    await cluster.sleep(3_000)
    await Promise.all([hold(true), committed])
    expect((await next).values(ledger)).toHaveLength(1)
  }, OFTEN))

test('a partition without a leader stops the cuts, and the error names it', () =>
  withTiering(async cluster => {
    const lone = await createPartition(cluster, 'lone', [5])
    await cluster.produce(lone, ['a'])
    await cluster.stop('kill', 5)
    const keys = keysOf(cluster, 'cuts/')
    await logged(cluster, 'lone-0 has no leader')
    expect(keysOf(cluster, 'cuts/')).toEqual(keys)
    cluster.start(5)
    expect((await nextCut(cluster, 8_000)).values(lone)).toEqual(['a'])
  }, OFTEN))

test('a recreated topic and an unclean election do not continue the earlier extents', () =>
  withTiering(async cluster => {
    const deleted = await createPartition(cluster, 'orders', [1, 2])
    await cluster.produce(deleted, ['old'])
    await nextCut(cluster)
    await cluster.admin.deleteTopic(deleted.topic)
    const orders = await createPartition(cluster, 'orders', [4, 5], { 'min.insync.replicas': '1' })
    await cluster.produce(orders, ['a'])
    await cluster.stop('graceful', 5)
    await cluster.produce(orders, ['lost'])
    expect((await nextCut(cluster)).values(orders)).toEqual(['a', 'lost'])
    await cluster.admin.setConfig(null, 'remote.backup.interval.ms', '0')
    await cluster.stop('kill', 4)
    cluster.start(5)
    await cluster.sleep(8_000)
    expect(await cluster.admin.elect(orders, 'unclean')).toBe('NONE')
    for (const value of ['b', 'c']) await cluster.produce(orders, [value])
    await cluster.admin.setConfig(null, 'remote.backup.interval.ms', '1000')
    const cut = await nextCut(cluster)
    expect([cut.values(orders), cut.partition(deleted)]).toEqual([['a', 'b', 'c'], undefined])
  }, OFTEN))

test('a key stays deleted when its tombstone is purged between two cuts, and the extents shrink with the log', () =>
  withTiering(async cluster => {
    const table = await createPartition(cluster, 'table', [2, 3, 4], COMPACTED)
    const write = async (key: string, count: number) => {
      for (let at = 0; at < count; at++) await cluster.produce(table, [{ key, value: String(at).padEnd(800) }])
    }
    await write('gone', 1)
    await write('kept', 1)
    expect(tableOf((await nextCut(cluster)).read(table).records)).toEqual({ gone: '0', kept: '0' })
    await cluster.admin.setConfig(null, 'remote.backup.interval.ms', '0')
    // Ends the backup's hold on the replica's log.
    await cluster.sleep(1_000)
    const replica = cluster.machine(2).running!.partitions.find('table', 0)!
    replica.setHold('backup', {})
    await cluster.produce(table, [{ key: 'gone', value: null }])
    while (replica.purgedOffset === 0) await Promise.all([write('busy', 2), cluster.sleep(500)])
    await cluster.admin.setConfig(null, 'remote.backup.interval.ms', '1000')
    expect(tableOf((await nextCut(cluster)).read(table).records)).toEqual({ kept: '0', busy: '1' })
    for (let round = 0; round < 8; round++) await Promise.all([write('busy', 10), cluster.sleep(1_000)])
    await cluster.sleep(3_000)
    const { extents = [] } = (await nextCut(cluster)).partition(table) ?? {}
    expect(extents.reduce((sum, { length }) => sum + length, 0)).toBeLessThan(30_000)
    for (const cut of storedCuts(cluster.store, STORE_URL)) cut.verify()
  }, COMPACTING))

test('a key stays deleted when a less compacted leader replaces the extent of a sparse pack', () =>
  withTiering(
    async cluster => {
      // `filler` and the first records of `table` are backed up in the same object.
      const filler = await createPartition(cluster, 'filler', [2], { 'segment.bytes': '30000000' })
      const table = await createPartition(cluster, 'table', [2, 3], { ...COMPACTED, 'segment.bytes': '120000' })
      await cluster.healed()
      const replicaOn = (id: number) => cluster.machine(id).running!.partitions.find('table', 0)!
      replicaOn(3).admitPurge = () => false
      for (let count = 0; count < 20; count++) await cluster.produce(filler, ['x'.repeat(820_000)])
      await cluster.produce(table, [{ key: 'gone', value: 'old' }])
      for (let count = 0; count < 30; count++) {
        await cluster.produce(table, [{ key: `k${count}`, value: 'v'.repeat(50_000) }])
        if (count === 16) await cluster.produce(table, [{ key: 'gone', value: null }])
        await cluster.sleep(600)
      }
      await cluster.until(() => (replicaOn(2).purgedOffset > 0 ? null : 'the tombstone is not purged'))
      await cluster.admin.setConfig(null, 'remote.backup.interval.ms', '1000')
      const [first] = (await nextCut(cluster)).partition(table)?.extents ?? []
      await cluster.admin.reassign(table, [3, 2])
      await cluster.admin.elect(table)
      await cluster.until(() => (cluster.partition(table)?.leader === 3 ? null : 'the leader has not changed'))
      await cluster.admin.deleteTopic(filler.topic)
      await nextCut(cluster)
      const cut = await nextCut(cluster)
      expect(cut.partition(table)?.extents[0]?.key).not.toBe(first?.key)
      expect(Object.keys(tableOf(cut.read(table).records))).not.toContain('gone')
    },
    { ...COMPACTING, 'remote.backup.interval.ms': '0', 'auto.leader.rebalance.enable': 'false' }
  ))

test('every cut of a compacted topic has the table of its last transaction, under failovers', () =>
  withSimCluster({ brokers: 5, settings: { ...COMPACTING, 'remote.storage.url': STORE_URL } }, async cluster => {
    const { random } = cluster
    const table = new PartitionLedger(await createPartition(cluster, 'table', [2, 3, 4], COMPACTED), true)
    const counter = new PartitionLedger(await createPartition(cluster, 'counter', [5, 1, 2]), false)
    const entries = vi.spyOn(table, 'newEntry').mock.results
    const producer = new TransactionalProducer(cluster.session(), 'a')
    cluster.store.latencyMs = () => random.below(1_500)
    for (let count = 1; count <= 100; count++) {
      await producer.write(table, 3)
      await producer.write(counter, 1)
      await producer.end(random.chance(0.2) ? 'abort' : 'commit')
      await cluster.sleep(random.below(500))
      if (count % 40 !== 0) continue
      const id = count % 80 === 0 ? activeController(cluster) : (cluster.partition(table)?.leader ?? -1)
      await cluster.stop('kill', id)
      await cluster.sleep(3_000)
      cluster.start(id)
    }
    await nextCut(cluster)
    const committed = entries
      .map(({ value }) => value as Entry)
      .filter(each => each.transaction?.outcome === 'committed')
    const cuts = storedCuts(cluster.store, STORE_URL)
    for (const cut of cuts)
      expect(tableOf(cut.read(table).records), cut.key).toEqual(
        tableOf(committed.slice(0, 3 * cut.values(counter).length))
      )
    expect(cuts.length).toBeGreaterThan(10)
    expect(cuts.at(-1)?.values(table).length).toBeLessThan(committed.length)
  }))

test('compaction and retention remove nothing between the end of a cut and its upload', () =>
  withTiering(async cluster => {
    await cluster.admin.setConfig(null, 'remote.backup.interval.ms', '0')
    const table = await createPartition(cluster, 'table', [2, 3], COMPACTED)
    const events = await createPartition(cluster, 'events', [2], { 'segment.bytes': '1024', 'retention.bytes': '1000' })
    const write = async (value: string) => {
      for (const to of [table, events]) await cluster.produce(to, [{ key: 'k', value: value.padEnd(800) }])
    }
    await write('a')
    // The leader stalls before it reads.
    const { stores } = cluster.machine(2).running!.remote!
    const replica = cluster.machine(2).running!.partitions.find('table', 0)!
    const own = stores.own.bind(stores)
    const resumed = Promise.withResolvers<void>()
    stores.own = async () => (replica.holds['backup'] === undefined ? own() : resumed.promise.then(own))
    const next = nextCut(cluster)
    await cluster.admin.setConfig(null, 'remote.backup.interval.ms', '10000')
    await cluster.until(() => (replica.holds['backup'] === undefined ? 'not held' : null))
    for (const value of 'bcd') await write(value)
    await cluster.sleep(4_000)
    resumed.resolve()
    const cut = await next
    expect([table, events].map(each => tableOf(cut.read(each).records))).toEqual([{ k: 'a' }, { k: 'a' }])
  }, COMPACTING))

test('during a store outage retention continues, and afterwards the cuts do', () =>
  withTiering(async cluster => {
    const events = await createPartition(cluster, 'events', [3], { 'segment.bytes': '1024', 'retention.bytes': '1000' })
    await nextCut(cluster)
    cluster.store.faultOf = ({ operation }) => (operation === 'put' ? 'unavailable' : null)
    for (const value of 'abcd') await cluster.produce(events, [value.padEnd(800)])
    const { log } = cluster.machine(3).running!.partitions.find('events', 0)!
    await cluster.until(() => (log.logStartOffset === 2 ? null : 'retention is blocked'), 125_000)
    await logged(cluster, 'unavailable')
    cluster.store.faultOf = () => null
    expect((await nextCut(cluster)).values(events).map(value => value?.trim())).toEqual(['c', 'd'])
  }, OFTEN))

test('a tiered partition is covered while its uploader is behind, and then only from the remote end', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [3, 4, 5])
    const lettersOf = (cut: StoredCut) => cut.values(orders).map(value => value?.[0])
    cluster.store.faultOf = ({ operation, path }) =>
      operation === 'put' && path.includes('/segments/') ? 'denied' : null
    await orders.write('abcde')
    const behind = await nextCut(cluster)
    expect([lettersOf(behind).join(''), behind.partition(orders)?.startOffset]).toEqual(['abcde', 0])
    cluster.store.faultOf = () => null
    await orders.uploaded('0-2 2-4')
    const cut = await nextCut(cluster)
    expect([lettersOf(cut).join(''), cut.partition(orders)?.startOffset]).toEqual(['abcde', 4])
  }, OFTEN))

test('1,000 slow partitions cause under 20 PUTs a minute', () =>
  withTiering(async cluster => {
    const assignment = Array.from({ length: 1_000 }, (_, index) => [1 + (index % 5)])
    const topic = await cluster.admin.createTopic({ name: 'slow', assignment })
    await nextCut(cluster)
    const [before, untilMs] = [putCount(cluster), cluster.nowMs + 62_000]
    let count = 0
    for (; cluster.nowMs < untilMs; count++)
      await Promise.all([cluster.produce({ topic, index: (count * 7) % 1_000 }, ['a']), cluster.sleep(500)])
    expect(putCount(cluster) - before).toBe(18)
    const cut = await nextCut(cluster)
    expect(cut.partitions.flatMap(partition => cut.values(partition))).toHaveLength(count)
  }))

test('a first backup that outlasts several attempts uploads each byte once, in bounded packs', () =>
  withSimCluster({ brokers: 1, settings: { 'remote.storage.url': STORE_URL } }, async cluster => {
    await cluster.admin.setConfig(null, 'remote.backup.interval.ms', '0')
    const large = await createPartition(cluster, 'large', [1], { 'segment.bytes': '100000000' })
    for (let count = 0; count < 70; count++) await cluster.produce(large, ['a'.repeat(1_000_000)])
    cluster.store.latencyMs = ({ path }) => (path.includes('/packs/0') ? 70_000 : 0)
    await cluster.admin.setConfig(null, 'remote.backup.interval.ms', '20000')
    const firstCut = nextCut(cluster, 150_000)
    await logged(cluster, 'broker 1 is still uploading')
    const { extents = [] } = (await firstCut).partition(large) ?? {}
    expect(extents.map(({ baseOffset, endOffset }) => endOffset - baseOffset)).toEqual([17, 17, 17, 17, 2])
    expect(keysOf(cluster, 'packs/')).toHaveLength(5)
  }))

test('a broker that stalls during the hold delays commits for at most two seconds', () =>
  withTiering(async cluster => {
    const controller = activeController(cluster)
    const ledger = new PartitionLedger(await createPartition(cluster, 'orders', [controller]), false)
    const producer = new TransactionalProducer(cluster.session(), 'a')
    await producer.write(ledger, 1)
    // The stalled broker never begins its hold, so it must not coordinate `a`, which hashes to partition 2.
    const coordinator = cluster.image.topicByName('__transaction_state')?.partitions[2]?.leader
    const slow = cluster.ids.find(id => id !== controller && id !== coordinator) ?? -1
    await createPartition(cluster, 'slow', [slow])
    await nextCut(cluster)
    const { hold } = cluster.machine(slow).running!.coordinators.transactions
    const stalled = Promise.withResolvers<void>()
    hold.begin = () => new Promise(() => stalled.resolve())
    await stalled.promise
    await cluster.sleep(10)
    const beganMs = cluster.nowMs
    await producer.end('commit')
    const replica = cluster.machine(controller).running!.partitions.find('orders', 0)!
    await cluster.until(() => (replica.lastStableOffset === 2 ? null : 'the commit is held'), 2_100)
    expect(cluster.nowMs - beganMs).toBeGreaterThan(1_000)
  }, OFTEN))

/** Otherwise the backup would get an intact copy of a recent batch from memory. */
function disableTailCache(): void {
  const spy = vi.spyOn(TailCache.prototype, 'read').mockReturnValue(false)
  onTestFinished(() => spy.mockRestore())
}

test('a corrupt local batch is never uploaded, and stops the cuts only if the store lacks it', () =>
  withSimCluster({ brokers: 1, settings: { ...OFTEN, 'remote.storage.url': STORE_URL } }, async cluster => {
    const orders = await createPartition(cluster, 'orders', [1])
    disableTailCache()
    const corruptLastBatch = (): void => {
      const { log } = cluster.machine(1).running!.partitions.find('orders', 0)!
      const path = `${log.directory}/00000000000000000000.log`
      applyDamage(cluster.machine(1).disk, { kind: 'flip', path, position: log.sizeBytes - 2, bit: 0 })
    }
    await cluster.produce(orders, ['a'])
    await nextCut(cluster)
    corruptLastBatch()
    // After these backups, the first extent (backed-up range of batches) is due to be merged.
    for (const value of 'bcdef') await Promise.all([cluster.produce(orders, [value]), nextCut(cluster)])
    expect((await nextCut(cluster)).values(orders).join('')).toBe('abcdef')
    await cluster.produce(orders, ['g'])
    corruptLastBatch()
    await logged(cluster, 'orders-0 was not uploaded: the batch at offset 6 has a CRC mismatch')
    await cluster.admin.deleteRecords(orders, 7)
    expect((await nextCut(cluster)).values(orders)).toEqual([])
  }))

test.each([
  { field: 'base offset', position: 2 },
  { field: 'length', position: 11 },
  { field: 'leader epoch', position: 14 },
  { field: 'magic byte', position: 16 }
])('a batch whose $field is corrupt, which no CRC shows, is backed up from another replica', ({ position }) =>
  withSimCluster({ brokers: 3, settings: { ...OFTEN, 'remote.storage.url': STORE_URL } }, async cluster => {
    const orders = await createPartition(cluster, 'orders', [1, 2, 3])
    const { disk, running } = cluster.machine(1)
    const path = `/data/orders-0/${'0'.repeat(20)}.log`
    vi.spyOn(running!.partitions.find('orders', 0)!.log, 'checkAll').mockImplementation(function* () {})
    await nextCut(cluster)
    await cluster.produce(orders, ['a'])
    disableTailCache()
    const firstBytes = disk.sizeOf(path)!
    await cluster.produce(orders, ['b'])
    disk.flipBit(path, firstBytes + position, 2)
    const { records } = (await nextCut(cluster)).read(orders)
    expect(records.map(({ offset, value }) => `${offset}:${value}`)).toEqual(['0:a', '1:b'])
    expect(cluster.partition(orders)?.leader).not.toBe(1)
  })
)
