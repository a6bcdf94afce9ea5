// The leader uploads each offset exactly once, whatever happens to the store, the controller or itself.

import { RecordBatchBuilder } from '@streambus/protocol/records'
import { segmentKey } from '@streambus/tiered-storage'
import { expect, test } from 'vitest'
import { initProducerId, produce } from '../../faults/safety/producers.ts'
import { retrying } from '../../faults/safety/session.ts'
import type { SimCluster } from './sim-cluster.ts'
import { BATCH_BYTES, STORE_URL, TieredPartition, withTiering } from './tiered-topic.ts'

const segment = (offset: number) => `/data/orders-0/${String(offset).padStart(20, '0')}.log`
const isUpload = ({ operation, path }: { operation: string; path: string }) =>
  operation === 'put' && path.includes('/segments/')
const uploadCount = (cluster: SimCluster) => cluster.store.requests.filter(isUpload).length

test('closed segments are uploaded, and a new replica copies only the local tail', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [3, 4, 5])
    await orders.write('abcdefg')
    await orders.uploaded('0-2 2-4 4-6')
    await orders.until(() => orders.localStarts(3, 4, 5), '6 6 6')
    expect([orders.storedLetters(), uploadCount(cluster)]).toEqual(['abcdef', 3])

    await cluster.admin.reassign(orders, [1])
    await orders.until(() => orders.leader, 1)
    await orders.write('hi')
    await orders.uploaded('0-2 2-4 4-6 6-8')
    expect([orders.storedLetters(), orders.replica()?.clientLogStart]).toEqual(['abcdefgh', 0])
  }))

test.for(['log.local.retention.ms', 'log.local.retention.bytes'])('%s deletes uploaded segments from the disks', name =>
  withTiering(
    async cluster => {
      const configs = { 'segment.bytes': '1024', 'remote.storage.enable': 'true' }
      const topic = await cluster.admin.createTopic({ name: 'orders', assignment: [[1]], configs })
      const orders = new TieredPartition(cluster, topic)
      await orders.write('abc')
      await orders.until(() => orders.localStarts(1), '2')
    },
    { [name]: '1' }
  )
)

test('an open transaction holds the uploads back, and a replica that has only its end still aborts it', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [1, 2], { 'local.retention.bytes': String(4 * BATCH_BYTES) })
    const session = cluster.session()
    const transactionalId = 'payments'
    const id = await initProducerId(session, transactionalId)
    const writeAborted = async (baseSequence: number) => {
      const builder = new RecordBatchBuilder()
      builder.append({ key: null, value: Buffer.alloc(400, 'x'), timestamp: session.clock.wallMs() })
      const records = builder.build({ ...id, baseSequence, isTransactional: true })
      await retrying(session, () => produce(session, orders, { records, transactionalId }))
    }
    await orders.write('abc')
    await writeAborted(0)
    await orders.write('de')
    await writeAborted(1)
    await orders.write('fgh')
    await cluster.sleep(3_000)
    expect(orders.ranges).toBe('0-2')
    cluster.store.latencyMs = request => (isUpload(request) ? 5_000 : 0)
    await initProducerId(session, transactionalId)
    await orders.uploaded('0-2 2-4')
    cluster.store.faultOf = request => (isUpload(request) ? 'unavailable' : null)
    await orders.until(() => orders.localStarts(1), '6')

    await cluster.admin.reassign(orders, [5])
    await orders.until(() => orders.leader, 5)
    expect([orders.ranges, await orders.readLetters()]).toEqual(['0-2 2-4 4-6', 'abcdefgh'])
    cluster.store.faultOf = () => null
    await orders.write('ijklmn')
    await orders.until(() => (orders.replica()?.log.logStartOffset ?? 0) > 10, true)
    expect(await orders.readLetters()).toBe('abcdefghijklmn')
  }))

test('a broker with an empty disk copies only the local tail, and serves both tiers as leader', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [4, 5, 1])
    await orders.write('abcde')
    await orders.until(() => orders.localStarts(4, 5, 1), '4 4 4')
    await cluster.stop('kill', 4)
    cluster.machine(4).wipe()
    cluster.start(4)
    await cluster.healed()
    await cluster.admin.elect(orders)
    await orders.until(() => orders.leader, 4)
    expect([orders.replica()?.log.sizeBytes, await orders.readLetters()]).toEqual([BATCH_BYTES, 'abcde'])
  }))

test.for([1, 2])('compaction gaps (broker 1) and filler batches (broker 2) do not stall the uploads of broker %i', id =>
  withTiering(
    async cluster => {
      const compacted = { 'remote.storage.enable': 'false', 'cleanup.policy': 'compact', 'local.retention.bytes': '-2' }
      const orders = await TieredPartition.create(cluster, [1], { ...compacted, 'min.cleanable.dirty.ratio': '0' })
      const session = cluster.session()
      for (const [key = '', letter = ''] of ['1a', '2x', '2b', '3c', '4d', '5e', '6f', '7g']) {
        // The batches have no producer id, because compaction would keep a producer's last batch.
        const builder = new RecordBatchBuilder()
        builder.append({ key: Buffer.from(key), value: Buffer.alloc(400, letter), timestamp: session.clock.wallMs() })
        await retrying(session, () => produce(session, orders, { records: builder.build(), transactionalId: null }))
      }
      await cluster.sleep(3_000)
      await orders.set('cleanup.policy', 'delete')
      await cluster.admin.reassign(orders, [1, 2])
      await cluster.healed()
      await cluster.admin.setConfig(null, 'remote.log.manager.copy.max.bytes.per.second', '1')
      await orders.set('remote.storage.enable', 'true')
      await orders.uploaded('0-1')
      await cluster.admin.reassign(orders, [id])
      await orders.until(() => orders.leader, id)
      await cluster.admin.setConfig(null, 'remote.log.manager.copy.max.bytes.per.second', null)
      await orders.until(() => orders.storedLetters().slice(0, 4), 'abcd')
      expect(await orders.readLetters()).toBe('abcdefg')
    },
    { 'log.cleaner.backoff.ms': '500' }
  )
)

test('a restart does not raise the log start to the local start (KAFKA-15351)', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [2, 3])
    await orders.write('abcde')
    await orders.until(() => orders.localStarts(2, 3), '4 4')
    await cluster.stop('power', ...cluster.ids)
    cluster.start(...cluster.ids)
    await cluster.healed()
    await cluster.sleep(3_000)
    expect([orders.ranges, orders.replica(2)?.clientLogStart, orders.replica(3)?.clientLogStart]).toEqual([
      '0-2 2-4',
      0,
      0
    ])
  }))

test('replicas that roll at different offsets upload no overlap (KAFKA-15168)', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [1, 2, 3], { 'local.retention.bytes': '-1' })
    await cluster.stop('graceful', 2)
    await orders.write('abcde')
    await orders.uploaded('0-2 2-4')
    await orders.set('segment.bytes', '1500')
    cluster.start(2)
    await cluster.healed()
    await cluster.admin.reassign(orders, [2])
    await orders.until(() => orders.leader, 2)
    await orders.write('fg')
    await orders.until(() => orders.storedLetters(), 'abcdef')
    expect(orders.ranges).toBe('0-2 2-4 4-6')
    expect(orders.replica()?.log.lookUp(({ all }) => all.map(({ baseOffset }) => baseOffset))).toEqual([0, 3, 6])
  }))

test.for(['unavailable', 'lost-response', 'late'] as const)(
  'nothing is deleted while PUTs are %s, and their objects never become part of the log (KAFKA-17428)',
  fault =>
    withTiering(async cluster => {
      const orders = await TieredPartition.create(cluster, [1, 2, 3], { 'retention.bytes': '1' })
      cluster.store.faultOf = request => (isUpload(request) ? fault : null)
      await orders.write('abcde')
      await cluster.sleep(30_000)
      expect([orders.ranges, orders.localStarts(1, 2, 3)]).toEqual(['', '0 0 0'])
      expect(uploadCount(cluster)).toBeLessThan(9)
      await orders.set('retention.bytes', '-1')
      cluster.store.faultOf = () => null
      await orders.uploaded('0-2 2-4')
      expect(orders.storedLetters()).toBe('abcd')
    })
)

test.for(['kill', 'isolate'] as const)('%s of the leader between PUT and commit leaves no stale segment', how =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [4, 5, 1])
    cluster.store.latencyMs = request => (isUpload(request) ? 1_000 : 0)
    await orders.write('abcde')
    await orders.until(() => uploadCount(cluster), 1)
    if (how === 'kill') await cluster.stop('kill', 4)
    else cluster.isolate(4)
    await orders.uploaded('0-2 2-4')
    cluster.reconnect()
    cluster.start(4)
    await cluster.healed()
    await cluster.sleep(3_000)
    expect([orders.ranges, orders.storedLetters(), uploadCount(cluster)]).toEqual(['0-2 2-4', 'abcd', 3])
  })
)

test('a commit that fails with the controller is repeated without another upload', () =>
  withTiering(async cluster => {
    const controller = cluster.ids.find(id => cluster.machine(id).running?.isActiveController()) as number
    const others = cluster.ids.filter(id => id !== controller)
    const orders = await TieredPartition.create(cluster, others.slice(0, 1))
    cluster.store.latencyMs = request => (isUpload(request) ? 500 : 0)
    await orders.write('abc')
    await orders.until(() => uploadCount(cluster), 1)
    await cluster.sleep(400)
    cluster.isolate(controller)
    await orders.uploaded('0-2')
    expect(uploadCount(cluster)).toBe(1)
  }))

test('tiering of an existing topic begins at a log start inside a batch (redpanda#26052)', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [1, 2], { 'remote.storage.enable': 'false' })
    await orders.write('ab')
    await cluster.produce(orders, ['c'.repeat(400), 'd'.repeat(400)])
    await orders.write('efg')
    await cluster.admin.deleteRecords(orders, 3)
    await orders.set('remote.storage.enable', 'true')
    await orders.uploaded('3-4 4-6')
    expect([orders.storedLetters(), orders.remote?.startOffset]).toEqual(['cdef', 3])
  }))

test('a corrupt batch is not uploaded, and another replica provides it', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [1, 2, 3], { 'remote.storage.enable': 'false' })
    await orders.write('abcde')
    await cluster.stop('graceful', 1)
    cluster.damage(1, { kind: 'flip', path: segment(2), position: 200, bit: 0 })
    cluster.start(1)
    await cluster.healed()
    await cluster.admin.elect(orders)
    await orders.set('remote.storage.enable', 'true')
    await orders.uploaded('0-2 2-4')
    expect(orders.storedLetters()).toBe('abcd')
    expect(orders.leader).not.toBe(1)
  }))

test('a partition with a backlog does not starve another under the rate limit', () =>
  withTiering(
    async cluster => {
      const busy = await TieredPartition.create(cluster, [1], {}, 'busy')
      const quiet = await TieredPartition.create(cluster, [1], {}, 'quiet')
      await busy.write('a'.repeat(21))
      await busy.uploaded('0-2')
      await quiet.write('abc')
      await quiet.uploaded('0-2')
      expect(busy.remote?.segments.length).toBeLessThan(4)
      const startedMs = cluster.nowMs
      await busy.until(() => busy.remote?.endOffset, 20)
      expect(cluster.nowMs - startedMs).toBeGreaterThan(10_000)
    },
    { 'remote.log.manager.copy.max.bytes.per.second': String(BATCH_BYTES) }
  ))

test('remote.copy.lag.ms postpones an upload until remote.copy.lag.bytes follow the segment', () =>
  withTiering(async cluster => {
    const lag = { 'local.retention.bytes': '-1', 'remote.copy.lag.ms': '20000', 'remote.copy.lag.bytes': '1000' }
    const orders = await TieredPartition.create(cluster, [1], lag)
    await orders.write('abcde')
    await cluster.sleep(15_000)
    expect(orders.ranges).toBe('0-2')
    await orders.uploaded('0-2 2-4')
  }))

test('restored segments are verified and copied, also while uploads are disabled', () =>
  withTiering(async cluster => {
    const origin = 's3://bucket/old'
    const orders = await TieredPartition.create(cluster, [1, 2], { 'local.retention.bytes': '-2' })
    await orders.write('abcde')
    await orders.uploaded('0-2 2-4')
    await orders.set('remote.log.copy.disable', 'true')
    const { objects } = cluster.store
    const partition = { topicId: orders.topic.id, index: 0 }
    const { segments, sizeBytes: _, ...bounds } = orders.remote as NonNullable<typeof orders.remote>
    for (const key of segments.map(each => segmentKey(partition, each))) {
      objects.set(`${origin}/${key}`, objects.get(`${STORE_URL}/${key}`) as Buffer)
      objects.delete(`${STORE_URL}/${key}`)
    }
    const added = segments.map(each => ({ ...each, origin }))
    const records = [{ type: 'remote-log', ...partition, ...bounds, added } as const]
    const decide = () => ({ records, respond: () => 'NONE' })
    await cluster.machine(3).running?.controller.execute('change_remote_logs', decide, () => 'refused')
    cluster.store.faultOf = ({ path }) => (path.startsWith(origin) ? 'corrupt' : null)
    await cluster.stop('graceful', 1)
    const origins = () => orders.remote?.segments.filter(each => each.origin !== undefined).length
    await cluster.sleep(5_000)
    expect([origins(), uploadCount(cluster)]).toEqual([2, 2])
    cluster.store.faultOf = () => null
    await orders.until(origins, 0)
    expect(orders.storedLetters()).toBe('abcd')
  }))
