// What clients read from remote segments, on five brokers.
import { coordinatorOf, readPartition, ShareConsumer } from '@streambus/client'
import {
  endTxnApi,
  type FetchRequest,
  fetchApi,
  type Input,
  incrementalAlterConfigsApi,
  listOffsetsApi,
  offsetForLeaderEpochApi
} from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { expect, test } from 'vitest'
import { initProducerId, produce } from '../../faults/safety/producers.ts'
import { errorName, retrying } from '../../faults/safety/session.ts'
import { NO_REMOTE_TIER, type RunningSubsystems } from './parts.ts'
import type { SimCluster } from './sim-cluster.ts'
import { STORE_URL, TieredPartition, withTiering } from './tiered-topic.ts'
import { clientOf } from './workloads/queues/workers.ts'

const SETTINGS = { 'offsets.topic.num.partitions': '1', 'transaction.state.log.num.partitions': '1' }
const GROUP_RESOURCE = 32

const isDownload = ({ operation, path }: { operation: string; path: string }) =>
  operation === 'get' && path.includes('/segments/')
const downloads = (cluster: SimCluster) => cluster.store.requests.filter(isDownload).length
const running = (cluster: SimCluster, id: number) => cluster.machine(id).running as RunningSubsystems

/** Writes one record per letter, and waits until all but the last are only remote. The count must be odd. */
async function createTiered(cluster: SimCluster, replicas: number[], letters: string, name = 'orders') {
  const partition = await TieredPartition.create(cluster, replicas, {}, name)
  await partition.write(letters)
  await evicted(partition, replicas, letters.length - 1)
  return partition
}

function evicted(partition: TieredPartition, ids: readonly number[], offset: number): Promise<void> {
  return partition.until(() => ids.every(id => (partition.replica(id)?.log.logStartOffset ?? 0) >= offset), true)
}

type Position = readonly [TieredPartition, offset: number, lastFetchedEpoch?: number]

async function fetch(cluster: SimCluster, id: number, from: Position[], own: Partial<Input<FetchRequest>> = {}) {
  const topics = from.map(([{ topic }, fetchOffset, lastFetchedEpoch = -1]) => ({
    topicId: topic.id,
    partitions: [{ partition: 0, fetchOffset, lastFetchedEpoch, partitionMaxBytes: 1 << 20 }]
  }))
  const connection = await cluster.session().client.node(id)
  const startMs = cluster.nowMs
  const request = { maxWaitMs: 1_000, minBytes: 1, maxBytes: 1 << 20, topics, ...own }
  const { responses, sessionId } = await connection.send(fetchApi, request, { version: 13 })
  const parts = responses.flatMap(({ partitions }) => partitions)
  const results = parts.map(({ errorCode, records }) => {
    const letters = Array.from(records?.toString('latin1').matchAll(/([a-z])\1{399}/g) ?? [], ([, letter]) => letter)
    return errorCode === 0 ? letters.join('') : errorName(errorCode)
  })
  return { results, parts, sessionId, tookMs: cluster.nowMs - startMs }
}

async function listOffset(cluster: SimCluster, { topic, leader }: TieredPartition, timestamp: number, timeoutMs = 800) {
  const request = {
    replicaId: -1,
    timeoutMs,
    topics: [{ name: topic.name, partitions: [{ partitionIndex: 0, timestamp }] }]
  }
  const response = await (await cluster.session().client.node(leader)).send(listOffsetsApi, request, { version: 11 })
  const part = response.topics[0]?.partitions[0]
  return part?.errorCode === 0 ? `${part.offset}@${part.leaderEpoch}` : errorName(part?.errorCode)
}

/** Returns the function that ends the transaction. */
async function beginTransaction(cluster: SimCluster, to: TieredPartition, letter: string) {
  const session = cluster.session()
  const transactionalId = letter
  const id = await initProducerId(session, transactionalId)
  const record = { key: null, value: Buffer.from(letter.repeat(400)), timestamp: session.clock.wallMs() }
  const records = new RecordBatchBuilder().append(record).build({ ...id, baseSequence: 0, isTransactional: true })
  expect(await retrying(session, () => produce(session, to, { records, transactionalId }))).toMatchObject({
    error: 'NONE'
  })
  return async (committed: boolean): Promise<void> => {
    const coordinator = await coordinatorOf(session.client, transactionalId, 'transaction')
    await coordinator.send(endTxnApi, { transactionalId, ...id, committed }, { version: 5 })
    await cluster.sleep(200)
  }
}

test('one fetch serves several remote partitions (KAFKA-14915), and a slow store does not delay a local one', () =>
  withTiering(async cluster => {
    const orders = await createTiered(cluster, [3, 4, 5], 'abcde')
    const audit = await createTiered(cluster, [3], 'vwxyz', 'audit')
    cluster.store.latencyMs = () => 300
    const both = (offset: number) =>
      fetch(cluster, 3, [
        [orders, 0],
        [audit, offset]
      ])
    const mixed = await both(4)
    expect([mixed.results, mixed.parts[0]?.logStartOffset, mixed.tookMs < 50]).toEqual([['', 'z'], 0, true])
    const woken = await fetch(cluster, 3, [[audit, 1]], { maxWaitMs: 1_400 })
    expect([woken.results, woken.tookMs < 700]).toEqual([['w'], true])
    await both(0)
    await cluster.sleep(400)
    expect((await both(0)).results).toEqual(['ab', 'vw'])

    cluster.store.latencyMs = () => 100
    expect((await fetch(cluster, 4, [[orders, 2]], { rackId: 'r', maxWaitMs: 0, minBytes: 0 })).results).toEqual(['cd'])
    const { sessionId } = await fetch(cluster, 5, [[orders, 5]], { rackId: 'r', maxWaitMs: 0, sessionEpoch: 0 })
    const next = await fetch(cluster, 5, [[orders, 0]], { rackId: 'r', sessionId, sessionEpoch: 1 })
    expect([sessionId !== 0, next.results, next.tookMs < 700]).toEqual([true, ['ab'], true])

    expect(await cluster.admin.deleteRecords(orders, 1)).toBe(true)
    await cluster.sleep(500)
    for (const id of [3, 4]) {
      const { results } = await fetch(cluster, id, [[orders, 0]], { rackId: 'r' })
      expect(results).toEqual(['OFFSET_OUT_OF_RANGE'])
    }
    expect(await orders.readLetters()).toBe('bcde')
  }))

test('remote.log.manager.fetch.max.bytes.per.second slows the downloads', () =>
  withTiering(
    async cluster => {
      const orders = await createTiered(cluster, [2], 'abcdefg')
      expect((await fetch(cluster, 2, [[orders, 0]])).results).toEqual(['ab'])
      const { results, tookMs } = await fetch(cluster, 2, [[orders, 4]], { maxWaitMs: 1_500 })
      expect([results, tookMs >= 1_500]).toEqual([[''], true])
    },
    { 'remote.log.manager.fetch.max.bytes.per.second': '470' }
  ))

test('remote.fetch.cache.bytes limits the cache', () =>
  withTiering(
    async cluster => {
      const orders = await TieredPartition.create(cluster, [2], { 'segment.bytes': '1000000' })
      for (const letter of 'abcdefg') await cluster.produce(orders, [letter.repeat(900_000)])
      await evicted(orders, [2], 6)
      await orders.readLetters()
      const firstCount = downloads(cluster)
      expect(await orders.readLetters()).toBe('abcdefg')
      expect(downloads(cluster)).toBeGreaterThan(firstCount)
    },
    { 'remote.fetch.cache.bytes': `${4 * 2 ** 20}` }
  ))

test('remote.list.offsets.request.timeout.ms ends a search that has no timeout of its own', () =>
  withTiering(
    async cluster => {
      const orders = await createTiered(cluster, [2], 'abc')
      cluster.store.latencyMs = () => 500
      expect(await listOffset(cluster, orders, 1, 0)).toBe('REQUEST_TIMED_OUT')
    },
    { 'remote.list.offsets.request.timeout.ms': '100' }
  ))

test('a fetch timeout does not cancel the download (Aiven#404)', () =>
  withTiering(async cluster => {
    const orders = await createTiered(cluster, [2], 'abc')
    cluster.store.latencyMs = () => 4_000
    const results: string[] = []
    while (!results.includes('ab') && results.length < 30)
      results.push(...(await fetch(cluster, 2, [[orders, 0]], { maxWaitMs: 500 })).results)
    expect([new Set(results), downloads(cluster)]).toEqual([new Set(['', 'ab']), 2])
  }))

test.for(['flipped', 'missing', 'swapped'] as const)('a %s object is neither served nor skipped', fault =>
  withTiering(async cluster => {
    const orders = await createTiered(cluster, [4, 5], 'abcde')
    const { objects } = cluster.store
    const [first = '', second = ''] = cluster.store.keys(STORE_URL, 'segments/').map(key => `${STORE_URL}/${key}`)
    const intact = objects.get(first) as Buffer
    // Byte 7 is part of a base offset, which the batch's own CRC does not cover.
    if (fault === 'missing') objects.delete(first)
    else objects.set(first, fault === 'swapped' ? (objects.get(second) as Buffer) : Buffer.from(intact).fill(1, 7, 8))
    const failed = await fetch(cluster, 4, [[orders, 0]])
    expect([failed.results, failed.tookMs >= 1_000]).toEqual([['KAFKA_STORAGE_ERROR'], true])
    const read = { topic: 'orders', partition: 0, fromOffset: 0, isReadCommitted: false }
    await expect(running(cluster, 1).data.reader.read(read)).rejects.toThrow(/corrupt|does not exist/)
    expect(await listOffset(cluster, orders, 0)).toBe('KAFKA_STORAGE_ERROR')
    expect((await fetch(cluster, 4, [[orders, 2]])).results).toEqual(['cd'])
    objects.set(first, intact)
    await cluster.sleep(6_000)
    expect((await fetch(cluster, 4, [[orders, 0]])).results).toEqual(['ab'])
  })
)

test('read_committed finds an abort from a later segment in the index of its own (KAFKA-16780)', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [3, 4, 5])
    const [endX, endY] = [await beginTransaction(cluster, orders, 'x'), await beginTransaction(cluster, orders, 'y')]
    await orders.write('abcd')
    await endX(false)
    await endY(true)
    await orders.write('efghi')
    await evicted(orders, [3], 8)
    const { parts } = await fetch(cluster, 3, [[orders, 0]], { isolationLevel: 1 })
    expect([parts[0]?.abortedTransactions, downloads(cluster)]).toMatchObject([[{ firstOffset: 0 }], 2])
    expect(await orders.readLetters()).toBe('yabcdefghi')
    const read = { topic: 'orders', partition: 0, fromOffset: 0, isReadCommitted: true }
    expect(await running(cluster, 1).data.reader.read(read)).toMatchObject({
      logStartOffset: 0,
      nextOffset: 2,
      uncommitted: [{ firstOffset: 0, abortedAt: 6 }]
    })
  }, SETTINGS))

test('lag counts remote records without markers and aborts, and downloads one chunk', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [3, 4], { 'retention.ms': '3600000' })
    await (await beginTransaction(cluster, orders, 'x'))(false)
    await cluster.sleep(20_000)
    const writtenMs = cluster.nowMs
    await orders.write('abcdefg')
    await evicted(orders, [3], 7)
    const query = { group: 'g', topic: 'orders', partition: 0, committedOffset: 0 }
    const measure = async () => {
      await cluster.sleep(1_000)
      return (await running(cluster, 1).lag.backlogs.measure([query], { withAges: true, budgetMs: 100 }))[0]
    }
    cluster.store.faultOf = request => (isDownload(request) ? 'unavailable' : null)
    expect(await measure()).toMatchObject({ logStartOffset: 0, records: 9, lagSeconds: null, isEstimate: true })
    await cluster.sleep(1_000)
    cluster.store.faultOf = () => null
    const before = downloads(cluster)
    await measure()
    await measure()
    const backlog = await measure()
    const ageSeconds = (cluster.nowMs - writtenMs) / 1000
    expect(backlog).toMatchObject({ records: 7, isEstimate: false, hasTransactions: true })
    expect(backlog?.lagSeconds).toBeCloseTo(ageSeconds, 0)
    expect(backlog?.headroomSeconds).toBeCloseTo(3600 - ageSeconds, 0)
    expect(downloads(cluster) - before).toBeLessThanOrEqual((orders.remote?.segments.length ?? 0) + 1)
  }, SETTINGS))

test('a leader that has only the tail knows the offsets and epochs of the remote range', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [3, 4])
    await orders.write('a')
    await cluster.sleep(1_000)
    const timestamp = cluster.newProcess().wallMs()
    await orders.write('bc')
    await cluster.stop('graceful', 3)
    await orders.write('def')
    // The last record alone must have the largest timestamp.
    await cluster.sleep(1)
    await orders.write('g')
    const epoch = cluster.partition(orders)?.leaderEpoch
    await evicted(orders, [4], 6)
    await cluster.admin.reassign(orders, [1])
    await orders.until(() => orders.leader, 1)
    await cluster.sleep(500)

    cluster.store.latencyMs = () => 5_000
    expect([await listOffset(cluster, orders, timestamp)]).toEqual(['REQUEST_TIMED_OUT'])
    expect(await listOffset(cluster, orders, -5)).toBe('5@-1')
    cluster.store.latencyMs = () => 50
    await cluster.sleep(6_000)
    const found = await Promise.all([-2, timestamp, -3, -4, -5, -6].map(each => listOffset(cluster, orders, each)))
    expect(found).toEqual(['0@0', '1@0', `6@${epoch}`, `6@${epoch}`, `5@${epoch}`, `6@${epoch}`])
    const offsets = await running(cluster, 5).data.reader.offsets({ topic: 'orders', partitions: [0], timestamp })
    expect(offsets).toMatchObject([{ logStartOffset: 0, timestampOffset: 1 }])

    await cluster.sleep(45_000)
    const topics = [{ topic: 'orders', partitions: [{ partition: 0, leaderEpoch: 0 }] }]
    const ends = await (await cluster.session().client.node(1)).send(offsetForLeaderEpochApi, { replicaId: -1, topics })
    expect(ends.topics[0]?.partitions).toMatchObject([{ errorCode: 0, leaderEpoch: 0, endOffset: 3 }])
    expect((await fetch(cluster, 1, [[orders, 3, 0]])).results).toEqual(['d'])
    expect((await fetch(cluster, 1, [[orders, 6, epoch ?? -1]])).results).toEqual(['g'])
    const diverged = await fetch(cluster, 1, [[orders, 4, 0]])
    expect(diverged.parts).toMatchObject([{ divergingEpoch: { epoch: 0, endOffset: 3 } }])
  }))

test('a share group delivers, redelivers and dead-letters jobs that are only remote', () =>
  withTiering(async cluster => {
    const optIn = { 'errors.deadletterqueue.group.enable': 'true' }
    await cluster.admin.createTopic({ name: 'dlq.jobs', assignment: [[1]], configs: optIn })
    const jobs = await createTiered(cluster, [3, 4, 5], 'abcde', 'jobs')
    const session = cluster.session()
    const configs = Object.entries({
      'share.auto.offset.reset': 'by_duration:PT1H',
      'share.record.lock.duration.ms': '60000',
      'errors.deadletterqueue.topic.name': 'dlq.jobs',
      'errors.deadletterqueue.copy.record.enable': 'true'
    }).map(([name, value]) => ({ name, value, configOperation: 0 }))
    const resources = [{ resourceType: GROUP_RESOURCE, resourceName: 'workers', configs }]
    await session.client.sendToAny(incrementalAlterConfigsApi, { resources, validateOnly: false })
    await cluster.healed()
    cluster.store.latencyMs = () => 700
    const seen: string[] = []
    const failovers = Promise.withResolvers<void>()
    const consumer = new ShareConsumer({
      cluster: clientOf(session, cluster.ids),
      prng: session.random,
      groupId: 'workers',
      topic: 'jobs',
      capacity: () => 100,
      onDelivery(delivery) {
        const letter = String(delivery.value)[0] as string
        const isFirst = !seen.includes(letter)
        seen.push(letter)
        if (letter === 'b' && isFirst) void failovers.promise.then(() => delivery.acknowledge('release'))
        else void delivery.acknowledge(letter === 'c' ? 'reject' : 'accept')
      },
      onFatal: error => expect.fail(String(error))
    })
    await jobs.until(() => seen.join(''), 'abcde')
    await cluster.sleep(3_000)
    // The next leader has an empty cache.
    await cluster.stop('power', 3)
    failovers.resolve()
    await jobs.until(() => seen.join(''), 'abcdeb')
    const letters = await readPartition(session.client, { topic: 'dlq.jobs', partition: 0, offset: 0 })
    expect(letters.map(({ value }) => String(value))).toEqual(['c'.repeat(400)])
    await consumer.close()
  }, SETTINGS))

test('a broker without remote.storage.url does not hide the remote records', () =>
  withTiering(async cluster => {
    const orders = await createTiered(cluster, [5], 'abc')
    Object.assign(orders.replica() ?? {}, { tier: NO_REMOTE_TIER })
    expect((await fetch(cluster, 5, [[orders, 0]])).results).toEqual(['KAFKA_STORAGE_ERROR'])
    expect(await listOffset(cluster, orders, -2)).toBe('0@-1')
    const read = { topic: 'orders', partition: 0, fromOffset: 0, isReadCommitted: false }
    await expect(running(cluster, 1).data.reader.read(read)).rejects.toThrow('set remote.storage.url')
  }))
