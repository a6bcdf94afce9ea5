// Replicas, also those of coordinators, move between log directories under load and through crashes.
import { alterReplicaLogDirsApi } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { PartitionLedger } from '../../faults/safety/ledger.ts'
import { IdempotentProducer, type ProducerSession, TransactionalProducer } from '../../faults/safety/producers.ts'
import { createPartition, logged, replicaOn, valuesOf } from './partition-script.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

const DIRECTORIES = ['/data', '/second']
const SETTINGS = {
  'log.dirs': DIRECTORIES.join(),
  'replica.alter.log.dirs.io.max.bytes.per.second': '200000',
  'transaction.state.log.num.partitions': '1',
  'log.cleaner.backoff.ms': '100'
}

async function createLedgers(cluster: SimCluster): Promise<PartitionLedger[]> {
  const ledgers: PartitionLedger[] = []
  for (const [index, replicas] of [[1], [2, 3], [3, 4, 5]].entries()) {
    const isCompacted = index === 2
    const configs = { 'segment.bytes': '1024', 'cleanup.policy': isCompacted ? 'compact' : 'delete' }
    const topic = await cluster.admin.createTopic({ name: `t${index}`, assignment: [replicas], configs })
    ledgers.push(new PartitionLedger({ topic, index: 0 }, isCompacted))
  }
  return ledgers
}

/** Starts writing. The returned function stops the load, and resolves when the last write is acknowledged. */
function startLoad(cluster: SimCluster, ledgers: PartitionLedger[], session: ProducerSession): () => Promise<unknown> {
  let isOver = false
  const repeat = async (step: () => Promise<void>) => {
    while (!isOver) await Promise.all([step(), cluster.sleep(40)])
  }
  const transactional = new TransactionalProducer(session, 'tx')
  const writers = [
    ...ledgers.map(ledger => new IdempotentProducer(session, ledger)).map(producer => repeat(() => producer.write(2))),
    repeat(async () => {
      for (const ledger of ledgers) await transactional.write(ledger, 1)
      await transactional.end(session.random.pick(['commit', 'abort'] as const))
    })
  ]
  return () => {
    isOver = true
    return Promise.all(writers)
  }
}

async function moveAll(cluster: SimCluster, { client }: ProducerSession, id: number, path: string): Promise<void> {
  const topics = [...cluster.image.topics()].map(({ name }) => ({ name, partitions: [0] }))
  await client.retry(async () => (await client.node(id)).send(alterReplicaLogDirsApi, { dirs: [{ path, topics }] }))
}

function misplaced(cluster: SimCluster, path: string): string | null {
  for (const [id, { disk }] of cluster.machines) {
    const paths = DIRECTORIES.flatMap(home => disk.list(home).map(({ name }) => `${home}/${name}`))
    const found = paths.find(
      each =>
        /-0(\..*-(future|moved))?$/.test(each) && !/\/\.journal/.test(each) && !new RegExp(`^${path}/[^.]+$`).test(each)
    )
    if (found !== undefined) return `broker ${id} has ${found}`
  }
  return null
}

async function checkReplicas(cluster: SimCluster, ledgers: readonly PartitionLedger[]): Promise<void> {
  await cluster.healed()
  await cluster.sleep(1_000)
  for (const ledger of ledgers) {
    expect(ledger.endOffset).toBeGreaterThan(20)
    for (const id of cluster.partition(ledger)?.replicas ?? []) {
      const view = await cluster.read(ledger, id)
      ledger.checkView(view, `broker ${id}`)
      expect([view.problem, ledger.missingAfter(view), ledger.resurrectedIn(view)]).toEqual([null, null, null])
    }
  }
}

test('clients see no error and no election while all replicas move', () =>
  withSimCluster({ brokers: 5, settings: SETTINGS, diskMsMax: 5 }, async cluster => {
    const ledgers = await createLedgers(cluster)
    const errors: string[] = []
    const session = { ...cluster.session(), onError: (_: unknown, error: string) => void errors.push(error) }
    const stop = startLoad(cluster, ledgers, session)
    await cluster.sleep(1_000)
    errors.length = 0
    for (const path of [...DIRECTORIES, ...DIRECTORIES]) {
      for (const id of cluster.ids) await moveAll(cluster, session, id, path)
      await cluster.until(() => misplaced(cluster, path))
    }
    await stop()
    expect(errors.filter(error => error !== 'CONCURRENT_TRANSACTIONS')).toEqual([])
    expect(ledgers.map(ledger => cluster.partition(ledger)?.leaderEpoch)).toEqual([0, 0, 0])
    await checkReplicas(cluster, ledgers)
  }))

test.each([1, 2])('moves survive crashes and power losses, seed %i', seed =>
  withSimCluster({ brokers: 5, seed, settings: SETTINGS, diskMsMax: 5 }, async cluster => {
    const ledgers = await createLedgers(cluster)
    const { random } = cluster
    const session = cluster.session()
    const stop = startLoad(cluster, ledgers, session)
    await cluster.sleep(500)
    for (const path of [...DIRECTORIES, ...DIRECTORIES]) {
      for (const id of cluster.ids) await moveAll(cluster, session, id, path)
      await cluster.sleep(random.pick([0, 10, 30, 100, 200]))
      const victims = random.pick([cluster.ids, [random.pick(cluster.ids)]])
      await cluster.stop(random.pick(['power', 'kill', 'graceful'] as const), ...victims)
      cluster.start(...victims)
      await cluster.until(() => misplaced(cluster, path))
      await cluster.until(() => (victims.every(id => cluster.machine(id).isServing) ? null : 'a broker is starting'))
    }
    await stop()
    await checkReplicas(cluster, ledgers)
  })
)

test('a move completes a DeleteRecords that has only stored its log start', () =>
  withSimCluster({ brokers: 2, settings: SETTINGS }, async cluster => {
    const orders = await createPartition(cluster, 'orders', [1, 2])
    for (const value of ['a', 'b']) await cluster.produce(orders, [value])
    const replica = replicaOn(cluster, orders, 1)!
    for (const fsync of replica.prepareLogStart(1)) await fsync()
    const target = DIRECTORIES.find(path => path !== replica.directory.path)!
    await cluster.admin.moveReplica(orders, 1, target)
    await cluster.until(() => (replica.directory.path === target ? null : 'the replica has not moved'))
    await cluster.sleep(100)
    expect([await valuesOf(cluster, orders, 1), await valuesOf(cluster, orders, 2)]).toEqual([['b'], ['b']])
  }))

test('a move that finds its log corrupt takes only that replica offline, and the replica resyncs', () =>
  withSimCluster({ brokers: 3, settings: SETTINGS }, async cluster => {
    const orders = await createPartition(cluster, 'orders', [1, 2, 3])
    await cluster.produce(orders, ['a'])
    const { log, directory } = replicaOn(cluster, orders, 2)!
    cluster.machine(2).disk.flipBit(`${log.directory}/${'0'.repeat(20)}.log`, 10, 0)
    await cluster.admin.moveReplica(orders, 2, DIRECTORIES.find(path => path !== directory.path)!)
    await logged(cluster, 'partition is offline')
    await cluster.healed()
    expect(await valuesOf(cluster, orders, 2)).toEqual(['a'])
  }))
