// A broker that has lost its metadata, or was declared lost, does not serve as a second cluster beside its own.
import { expect, test } from 'vitest'
import type { PartitionRef } from '../../faults/safety/session.ts'
import { withSimCluster } from '../cluster/scripted.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'

const METADATA = '/data/__cluster_metadata'
const LIMIT = { timeout: 120_000 }

type Settings = Record<string, string>

/** `settings` apply to the brokers that the script starts from then on. */
function withRecords(
  brokers: number,
  script: (cluster: SimCluster, settings: Settings, at: PartitionRef) => Promise<void>
) {
  const settings: Settings = {}
  return withSimCluster({ brokers, settings }, async cluster => {
    const at = { topic: await cluster.admin.createTopic({ name: 't', assignment: [cluster.ids] }), index: 0 }
    await cluster.produce(at, ['a', 'b'])
    await script(cluster, settings, at)
  })
}

async function expectRejoined(cluster: SimCluster, at: PartitionRef): Promise<void> {
  cluster.start(1)
  await cluster.healed()
  expect(cluster.machine(1).broker?.clusterId).toBe(cluster.machine(2).broker?.clusterId)
  expect((await cluster.read(at, 1)).records.map(({ value }) => value)).toEqual(['a', 'b'])
  expect(cluster.files(1).filter(({ path }) => path.endsWith('-stray'))).toEqual([])
}

function untilServing(cluster: SimCluster, id: number): Promise<void> {
  return cluster.until(() => (cluster.machine(id).isServing ? null : `broker ${id} does not serve`))
}

test.for([{}, { 'controller.quorum.bootstrap.servers': 'n1:9000' }, { 'controller.quorum.voters': '1@n1:9000' }])(
  'the first broker rejoins after a disk loss, although its settings name no other broker: %j',
  LIMIT,
  own =>
    withRecords(3, async (cluster, settings, at) => {
      cluster.machine(1).wipe()
      // The members have reached their longest reconnect backoff.
      await cluster.sleep(10_000)
      Object.assign(settings, { 'cluster.join': '', ...own })
      await expectRejoined(cluster, at)
    })
)

test.for<readonly [string, readonly string[], RegExp | null]>([
  ['the metadata directory', [METADATA], null],
  ['the vote, with a corrupt log', [`${METADATA}/vote`], /metadata\/log\/\d+\.log$/],
  ['the log and its durable mark', [`${METADATA}/log`, `${METADATA}/log.durable`], null],
  ['both meta.properties', ['/data/meta.properties', '/data/meta.properties.copy'], null],
  ['both meta.properties, by corruption', [], /meta\.properties/]
])('a broker without cluster.join recovers from the loss of %s', LIMIT, ([, deleted, corrupt]) =>
  withRecords(3, async (cluster, settings, at) => {
    await cluster.stop('kill', 1)
    for (const path of deleted) cluster.damage(1, { kind: 'delete', path })
    for (const { path } of cluster.files(1).filter(each => corrupt?.test(each.path))) {
      cluster.damage(1, { kind: 'flip', path, position: 40, bit: 1 })
    }
    settings['cluster.join'] = ''
    await expectRejoined(cluster, at)
  })
)

/** Broker 1 keeps `share` of its Raft log, and loses its durable mark. */
function loseMetadataTail(cluster: SimCluster, share: number): void {
  const path = `${METADATA}/log/${'1'.padStart(20, '0')}.log`
  const usedBytes = cluster
    .machine(1)
    .readFile(path)
    .findLastIndex(byte => byte !== 0)
  if (share < 1) cluster.damage(1, { kind: 'truncate', path, sizeBytes: Math.floor(share * usedBytes) })
  cluster.damage(1, { kind: 'delete', path: `${METADATA}/log.durable` })
}

test.for([0, 0.1, 0.25, 1])('a voter without its durable mark, and with %d of its log, waits for the others', share =>
  withRecords(3, async (cluster, settings, at) => {
    await cluster.stop('kill', 1, 2, 3)
    loseMetadataTail(cluster, share)
    settings['cluster.join'] = ''
    // The second start finds a new mark.
    for (let starts = 0; starts < 2; starts++) {
      await cluster.stop('kill', 1)
      cluster.start(1)
      await cluster.sleep(3_000)
      expect(cluster.machine(1).isServing).toBe(false)
    }
    cluster.start(2, 3)
    await expectRejoined(cluster, at)
  })
)

/** Broker 1 loses its disk and creates a cluster while the other members are down. */
async function createSecondCluster(cluster: SimCluster, settings: Settings): Promise<void> {
  await cluster.stop('kill', 1, 2, 3)
  cluster.machine(1).wipe()
  settings['cluster.join'] = ''
  cluster.start(1)
  await untilServing(cluster, 1)
}

test('a single broker that has run for a day keeps running when another cluster dials it', LIMIT, () =>
  withRecords(3, async (cluster, settings) => {
    await createSecondCluster(cluster, settings)
    const clock = cluster.machine(1).life!
    const wallMs = clock.wallMs.bind(clock)
    clock.wallMs = () => wallMs() + 24 * 3_600_000
    cluster.start(2, 3)
    await cluster.sleep(3_000)
    expect(cluster.machine(1).isServing).toBe(true)
    expect(cluster.trace.lines().join('\n')).toMatch(/n1 error: n\d:9000 expects broker 1 of cluster/)
  })
)

test('a second cluster that has restarted on its first day stops when the members return', LIMIT, () =>
  withRecords(3, async (cluster, settings) => {
    await createSecondCluster(cluster, settings)
    await cluster.stop('kill', 1)
    cluster.start(1)
    await untilServing(cluster, 1)
    cluster.machine(1).isLeaving = true
    cluster.start(2, 3)
    await cluster.until(() => (cluster.machine(1).life === null ? null : 'broker 1 does not stop'), 5_000)
  })
)

test('a broker that created a cluster while the members were down stops when they return', LIMIT, async () => {
  const run = withRecords(3, async (cluster, settings) => {
    await cluster.stop('kill', 1, 2, 3)
    cluster.machine(1).wipe()
    settings['cluster.join'] = ''
    cluster.start(1)
    await untilServing(cluster, 1)
    cluster.machine(1).isLeaving = true
    cluster.start(2, 3)
    await cluster.until(() => (cluster.machine(1).life === null ? null : 'broker 1 does not stop'))
    await cluster.stop('kill', 2, 3)
    cluster.start(1)
    await untilServing(cluster, 1)
  })
  await expect(run).rejects.toThrow(/n1 cannot start: n\d:9000 expects broker 1 .* cluster\.join=n\d:9000; .* delete /)
})

test('the members start although their seed has become a second cluster, which then stops', LIMIT, () =>
  withRecords(3, async (cluster, settings, at) => {
    await cluster.stop('power', 1, 2, 3)
    cluster.machine(1).wipe()
    settings['cluster.join'] = ''
    cluster.start(1)
    await untilServing(cluster, 1)
    cluster.machine(1).isLeaving = true
    settings['cluster.join'] = 'n1:9000'
    cluster.start(2, 3)
    await cluster.until(() => (cluster.machine(1).life === null ? null : 'broker 1 does not stop'))
    for (const id of [2, 3]) await untilServing(cluster, id)
    cluster.machine(1).wipe()
    settings['cluster.join'] = 'n2:9000'
    await expectRejoined(cluster, at)
  })
)

/** Broker `survivor` continues alone, and is restarted without the setting. */
async function declareOthersLost(cluster: SimCluster, settings: Settings, survivor: number): Promise<void> {
  const voters = cluster.machine(survivor).running?.quorum.status.voters ?? []
  await cluster.stop('kill', ...cluster.ids)
  for (const lost of [voters.map(({ directoryId }) => directoryId).join(), '']) {
    await cluster.stop('kill', survivor)
    settings['cluster.voters.lost'] = lost
    cluster.start(survivor)
    await untilServing(cluster, survivor)
  }
}

test('a survivor whose vote was suspended also serves after its next restart', () =>
  withRecords(2, async (cluster, settings) => {
    cluster.machine(2).disk.unlink(`${METADATA}/log.durable`)
    await declareOthersLost(cluster, settings, 2)
  }))

test('a survivor whose log ends before the other voters joined refuses to continue alone', async () => {
  const run = withRecords(3, async (cluster, settings) => {
    const voters = cluster.machine(1).running?.quorum.status.voters ?? []
    await cluster.stop('kill', 1, 2, 3)
    loseMetadataTail(cluster, 0.1)
    settings['cluster.voters.lost'] = voters.map(({ directoryId }) => directoryId).join()
    cluster.start(1)
    await cluster.sleep(3_000)
  })
  await expect(run).rejects.toThrow(/cannot be used on this broker: .* another surviving broker or restore a backup/)
})

test.for([2, 3])('the lost voters of %i brokers do not start on their old data', LIMIT, async brokers => {
  const run = withRecords(brokers, async (cluster, settings) => {
    await declareOthersLost(cluster, settings, brokers)
    const lost = cluster.ids.slice(0, -1)
    cluster.loop.afterEach(() => expect(lost.filter(id => cluster.machine(id).isServing)).toEqual([]))
    cluster.start(...lost)
    await cluster.sleep(10_000)
  })
  await expect(run).rejects.toThrow(/cannot start: this broker was named in cluster\.voters\.lost, and n\d:9000 has/)
})

test('a lost voter that was cut off stops when it reaches the survivor, and rejoins on a new disk', LIMIT, () =>
  withRecords(2, async (cluster, settings) => {
    await declareOthersLost(cluster, settings, 2)
    cluster.isolate(1)
    cluster.start(1)
    await untilServing(cluster, 1)
    cluster.machine(1).isLeaving = true
    cluster.reconnect()
    await cluster.until(() => (cluster.machine(1).life === null ? null : 'broker 1 does not stop'))
    cluster.machine(1).wipe()
    cluster.start(1)
    await untilServing(cluster, 1)
    expect(cluster.machine(1).running?.quorum.status.leader?.nodeId).toBe(2)
  })
)

test('a voter that was declared lost rejoins with its partitions once its metadata is removed', LIMIT, () =>
  withRecords(3, async (cluster, settings) => {
    const at = { topic: await cluster.admin.createTopic({ name: 'own', assignment: [[1]] }), index: 0 }
    await cluster.produce(at, ['a', 'b'])
    await declareOthersLost(cluster, settings, 3)
    for (const id of [1, 2]) cluster.damage(id, { kind: 'delete', path: METADATA })
    cluster.start(2)
    await expectRejoined(cluster, at)
  })
)

test('a broker becomes a voter only after it has completed its startup', LIMIT, () =>
  withSimCluster({ brokers: 1 }, async cluster => {
    const ids = [cluster.addMachine(), cluster.addMachine()]
    const voters = () => cluster.machine(1).running?.quorum.status.voters.map(({ nodeId }) => nodeId) ?? []
    const isFenced = (id: number): boolean => cluster.image.brokers.get(id)?.isFenced !== false
    cluster.loop.afterEach(() => expect(voters().filter(isFenced)).toEqual([]))
    cluster.start(...ids)
    await cluster.healed()
    expect(voters()).toHaveLength(3)
  })
)
