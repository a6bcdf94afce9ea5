// No fault of a local log deletes or hides intact remote segments.
import { ShareConsumer } from '@streambus/client'
import { incrementalAlterConfigsApi } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { applyDamage } from '../../faults/safety/damage.ts'
import { localOffset, type Replica } from './parts.ts'
import { logged, nextCut } from './remote/backup-script.ts'
import type { SimCluster } from './sim-cluster.ts'
import { TieredPartition, withTiering } from './tiered-topic.ts'
import { clientOf } from './workloads/queues/workers.ts'

const GROUP_RESOURCE = 32
const ONE_COORDINATOR = { 'offsets.topic.num.partitions': '1' }

const segment = (offset: number) => `/data/orders-0/${String(offset).padStart(20, '0')}.log`
const failUploads = (cluster: SimCluster) => {
  cluster.store.faultOf = ({ operation, path }) =>
    operation === 'put' && path.includes('/segments/') ? 'unavailable' : null
}
const isLogged = (cluster: SimCluster, text: string) => cluster.trace.lines().some(line => line.includes(text))

/** The record values (one letter each) in the quarantine directories of broker `id`. */
function savedLetters(cluster: SimCluster, id: number): string {
  const files = cluster.files(id).filter(({ path }) => /-stray\/\d+\.log$/.test(path))
  const text = files.map(({ path }) => cluster.machine(id).readFile(path).toString('latin1')).join('')
  return Array.from(text.matchAll(/([a-z])\1{399}/g), ([, letter = '']) => letter)
    .sort()
    .join('')
}

/** Stops the leader, and elects broker `id` in an unclean election. */
async function electUnclean(cluster: SimCluster, orders: TieredPartition, id: number, before = () => {}) {
  await cluster.stop('graceful', orders.leader)
  cluster.start(id)
  await cluster.sleep(5_000)
  before()
  expect(await cluster.admin.elect(orders, 'unclean')).toBe('NONE')
}

test.for([
  { code: 'ENOSPC', path: 'orders-0/log-start' },
  { code: 'EMFILE', path: 'orders-0/00000000000000000008.log' }
] as const)('an unclean leader continues after the remote end despite $code for $path', fault =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [4, 5], { 'min.insync.replicas': '1' })
    await orders.write('a')
    await cluster.stop('graceful', 5)
    await orders.write('bcdefghi')
    await orders.uploaded('0-2 2-4 4-6 6-8')
    await electUnclean(cluster, orders, 5, () => cluster.machine(5).disk.failNext('open', fault))
    await orders.until(() => orders.replica()?.log.logEndOffset, 8)
    expect(isLogged(cluster, fault.code)).toBe(true)
    expect(savedLetters(cluster, 5)).toBe('')
    await orders.write('x')
    expect([orders.ranges, await orders.readLetters()]).toEqual(['0-2 2-4 4-6 6-8', 'abcdefghx'])
  })
)

const KEPT_LOCALLY = { 'min.insync.replicas': '1', 'local.retention.bytes': '-1' }

/** Broker 4 is down with the records `lost`, and the remote log has others at their offsets. */
async function diverge(cluster: SimCluster, lost: string): Promise<TieredPartition> {
  const orders = await TieredPartition.create(cluster, [4, 5], KEPT_LOCALLY)
  await orders.write('abc')
  await orders.uploaded('0-2')
  await cluster.stop('graceful', 5)
  cluster.store.faultOf = () => 'unavailable'
  await orders.write(lost)
  await electUnclean(cluster, orders, 5)
  cluster.store.faultOf = () => null
  await orders.write('wxyz')
  await orders.until(() => orders.storedLetters(), 'abcwxy')
  return orders
}

test('a diverged unclean leader whose log is too corrupt to truncate continues after the remote end', () =>
  withTiering(async cluster => {
    const orders = await diverge(cluster, 'defgh')
    const bitFlip = { kind: 'flip', path: segment(4), position: 9, bit: 7 } as const
    await electUnclean(cluster, orders, 4, () => applyDamage(cluster.machine(4).disk, bitFlip))
    await orders.write('k')
    expect(await orders.readLetters()).toBe('abcwxyk')
    expect(savedLetters(cluster, 4)).toMatch(/d+e+f+g+h/)
  }))

test.for([
  { lost: 'defgh', failing: null },
  { lost: 'd', failing: null },
  { lost: 'defgh', failing: '-stray/' },
  { lost: 'defgh', failing: 'orders-0/log-start' }
])('a diverged unclean leader saves $lost and keeps the remote records (ENOSPC: $failing)', ({ lost, failing }) =>
  withTiering(async cluster => {
    const orders = await diverge(cluster, lost)
    await electUnclean(cluster, orders, 4, () => {
      if (failing !== null) cluster.machine(4).disk.failNext('open', { code: 'ENOSPC', path: failing })
    })
    await orders.write('klm')
    expect(savedLetters(cluster, 4)).toBe(`c${lost}`)
    cluster.start(5)
    await cluster.healed()
    await orders.until(() => orders.storedLetters(), 'abcwxykl')
    await cluster.stop('graceful', 4)
    await orders.until(() => orders.leader, 5)
    expect([await orders.readLetters(), isLogged(cluster, 'continues at the end of its remote')]).toEqual([
      'abcwxyklm',
      true
    ])
  })
)

test('an unclean leader that agrees with the remote segments keeps its records after them', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [4, 5], KEPT_LOCALLY)
    await orders.write('abc')
    await orders.uploaded('0-2')
    await cluster.stop('graceful', 5)
    await orders.write('d')
    await electUnclean(cluster, orders, 5)
    await orders.write('x')
    expect([await orders.readLetters(), orders.localStarts(5)]).toEqual(['abcx', '0'])
  }))

/** Offsets 0 to 5 are remote, 8 is in the active segment, and the file with 6 and 7 is lost. Uploads still fail. */
async function loseSegment(cluster: SimCluster, localBytes = '1'): Promise<TieredPartition> {
  const orders = await TieredPartition.create(cluster, [1], { 'local.retention.bytes': localBytes })
  await orders.write('abcdefg')
  await orders.uploaded('0-2 2-4 4-6')
  await orders.until(() => orders.localStarts(1), localBytes === '1' ? '6' : '0')
  failUploads(cluster)
  await orders.write('hi')
  await cluster.stop('graceful', 1)
  cluster.damage(1, { kind: 'delete', path: segment(6) })
  cluster.start(1)
  await cluster.healed()
  return orders
}

test.for(['1', '-1'])('a lost segment after the remote end is skipped, with local.retention.bytes=%s', localBytes =>
  withTiering(
    async cluster => {
      const orders = await loseSegment(cluster, localBytes)
      expect([orders.replica()?.clientLogStart, await orders.readLetters()]).toEqual([0, 'abcdefi'])
      cluster.store.faultOf = () => null
      await orders.uploaded('0-2 2-4 4-6 6-8')
      await logged(cluster, 'offsets 6 to 7 are in neither tier')
      await nextCut(cluster)
      await orders.write('jk')
      await orders.uploaded('0-2 2-4 4-6 6-8 8-10')
      expect([orders.storedLetters(), await orders.readLetters()]).toEqual(['abcdefij', 'abcdefijk'])
    },
    { 'remote.backup.interval.ms': '2000' }
  )
)

test('a new leader that never had the lost segment keeps the remote ones, also with uploads disabled', () =>
  withTiering(async cluster => {
    const orders = await loseSegment(cluster)
    await orders.set('local.retention.bytes', '-2')
    await orders.set('remote.log.copy.disable', 'true')
    await cluster.admin.reassign(orders, [2])
    await orders.until(() => orders.leader, 2)
    await cluster.sleep(3_000)
    expect([orders.ranges, await orders.readLetters()]).toEqual(['0-2 2-4 4-6', 'abcdefi'])
    cluster.store.faultOf = () => null
    await orders.uploaded('0-2 2-4 4-6 6-8')
  }))

test('a follower whose metadata lags behind its log start skips nothing', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [1, 2])
    await orders.write('abc')
    await orders.uploaded('0-2')
    const stale = orders.remote ?? null
    await orders.write('de')
    await orders.until(() => orders.localStarts(2), '4')
    const follower = orders.replica(2) as Replica
    follower.updateRemote(stale)
    expect(follower.clientLogStart).toBe(0)
    expect(() => localOffset(follower, 2)).toThrow('metadata')
  }))

test('a read from a remote segment ends at the last stable offset of the replica', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [1])
    await orders.write('abc')
    await orders.until(() => orders.localStarts(1), '2')
    // The replica does not know yet that the marker of a transaction at offset 1 is committed.
    orders.replica()?.watermark.markerAppended(1, 3)
    const { records, problem } = await cluster.read(orders)
    expect(records.map(({ offset }) => offset)).toEqual([0])
    expect(problem).toBe('a transaction is open at 1')
  }))

test('a lost local segment does not hide its uploaded copy', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [1], KEPT_LOCALLY)
    await orders.write('abcdefg')
    await orders.uploaded('0-2 2-4 4-6')
    await cluster.stop('graceful', 1)
    cluster.damage(1, { kind: 'delete', path: segment(2) })
    cluster.start(1)
    await cluster.healed()
    expect(await orders.readLetters()).toBe('abcdefg')
  }))

/** Offsets 0 to 5 are only remote. The batch at offset 6 has a flipped bit at `position`, and its segment is closed. */
async function corruptBatch(cluster: SimCluster, position: number): Promise<TieredPartition> {
  const orders = await TieredPartition.create(cluster, [1])
  await orders.write('abcdefg')
  await orders.until(() => orders.localStarts(1), '6')
  failUploads(cluster)
  await orders.write('hijk')
  await cluster.stop('graceful', 1)
  cluster.damage(1, { kind: 'flip', path: segment(6), position, bit: 2 })
  cluster.store.faultOf = () => null
  cluster.start(1)
  return orders
}

test.for([
  { field: 'value', position: 200, letters: 'abcdefhij' },
  { field: 'maximum timestamp', position: 37, letters: 'abcdefghij' }
])('a batch of the only replica with a corrupt $field is uploaded unchanged', ({ position, letters }) =>
  withTiering(
    async cluster => {
      const orders = await corruptBatch(cluster, position)
      await orders.uploaded('0-2 2-4 4-6 6-8 8-10')
      expect([orders.storedLetters(), isLogged(cluster, 'offset 6 has a CRC mismatch')]).toEqual([letters, true])
      expect(orders.remote?.segments[3]?.maxTimestampMs).toBeLessThan(cluster.newProcess().wallMs())
      await nextCut(cluster)
    },
    { 'remote.backup.interval.ms': '2000' }
  )
)

test('the remedy for a corrupt batch header of the only replica loses only its segment', () =>
  withTiering(async cluster => {
    const orders = await corruptBatch(cluster, 26)
    await logged(cluster, 'which loses only offsets 6 to 7')
    await cluster.stop('graceful', 1)
    cluster.damage(1, { kind: 'delete', path: segment(6) })
    cluster.start(1)
    await orders.uploaded('0-2 2-4 4-6 6-8 8-10')
    expect(await orders.readLetters()).toBe('abcdefijk')
  }))

/** The letters of the jobs that a new share group receives within 20 s. */
async function deliveredLetters(cluster: SimCluster): Promise<string> {
  const session = cluster.session()
  const configs = [{ name: 'share.auto.offset.reset', value: 'earliest', configOperation: 0 }]
  const resources = [{ resourceType: GROUP_RESOURCE, resourceName: 'workers', configs }]
  await session.client.sendToAny(incrementalAlterConfigsApi, { resources, validateOnly: false })
  await cluster.healed()
  let letters = ''
  const consumer = new ShareConsumer({
    cluster: clientOf(session, cluster.ids),
    prng: session.random,
    groupId: 'workers',
    topic: 'orders',
    capacity: () => 100,
    onDelivery(delivery) {
      letters += String(delivery.value)[0]
      void delivery.acknowledge('accept')
    },
    onFatal: error => expect.fail(String(error))
  })
  await cluster.sleep(20_000)
  await consumer.close()
  return letters
}

test.for([false, true])('a share group receives the jobs on both sides of a gap; committed: %s', isCommitted =>
  withTiering(async cluster => {
    const orders = await loseSegment(cluster)
    if (isCommitted) cluster.store.faultOf = () => null
    await orders.uploaded(isCommitted ? '0-2 2-4 4-6 6-8' : '0-2 2-4 4-6')
    expect(await deliveredLetters(cluster)).toBe('abcdefi')
  }, ONE_COORDINATOR)
)

test('neither a share group nor another reader receives a corrupt batch from the store', () =>
  withTiering(async cluster => {
    const orders = await corruptBatch(cluster, 200)
    await orders.until(() => orders.localStarts(1), '10')
    expect(await deliveredLetters(cluster)).toBe('abcdef')
    const read = cluster
      .machine(1)
      .running!.data.reader.read({ topic: orders.topic.name, partition: 0, fromOffset: 6, isReadCommitted: false })
    await expect(read).rejects.toMatchObject({ errorName: 'KAFKA_STORAGE_ERROR' })
  }, ONE_COORDINATOR))
