// Job ids in a cluster: failovers, added partitions, transactions, tiering, clock skew and earlier metadata versions.

import { TransactionalProducer } from '@streambus/client'
import type { AddOptions } from '@streambus/client/queue'
import { addJobsApi, errorByCode, JOB_ID_HEADER, JOB_ID_WINDOW_SETTING, metadataApi } from '@streambus/protocol'
import { type BatchOptions, RecordBatchBuilder, type RecordInput } from '@streambus/protocol/records'
import { BrokerError, DEFAULT_RETRY, retry } from '@streambus/wire-client'
import { expect, test, vi } from 'vitest'
import { JobWriter } from '../broker-parts.ts'
import { withSimCluster } from './scripted.ts'
import { SimCluster } from './sim-cluster.ts'
import { TieredPartition, withTiering } from './tiered-topic.ts'

const name = 'orders'
const DAY_MS = 86_400_000
const NO_SETUP = { run: async () => {}, checkDelays: async () => Number.POSITIVE_INFINITY }

function producerOf(cluster: SimCluster, { client } = cluster.session()) {
  // The simulated network reports a refused connection as a plain Error, which `client.retry` would not retry.
  const isWorthRetrying = (error: unknown) => !(error instanceof BrokerError) || error.retriable
  const hooks = { clock: client.clock, policy: DEFAULT_RETRY, isWorthRetrying, onRetry: () => client.forget() }
  const writer = new JobWriter({ cluster: client, retry: run => retry(run, hooks) }, NO_SETUP, name, { u32: () => 0 })
  return (options: AddOptions) => writer.add(Buffer.alloc(400, 'x'), options)
}

/** Shifts a wall clock until the result is restored. */
function skew(clock: { wallMs(): number }, aheadMs: number) {
  const wallMs = clock.wallMs.bind(clock)
  return vi.spyOn(clock, 'wallMs').mockImplementation(() => wallMs() + aheadMs)
}

function recordOf(id: string, timestamp = 0): RecordInput {
  return { key: Buffer.from('k'), value: null, timestamp, headers: [{ key: JOB_ID_HEADER, value: Buffer.from(id) }] }
}

function batchOf(ids: readonly string[], options?: BatchOptions): Buffer {
  return ids.reduce((builder, id) => builder.append(recordOf(id)), new RecordBatchBuilder()).build(options)
}

/** Sends one request to broker 1. */
async function send(cluster: SimCluster, records: Buffer) {
  const connection = await cluster.session().client.node(1)
  const response = await connection.send(addJobsApi, { topic: name, partition: 0, timeoutMs: 100, records })
  return { ...response, error: errorByCode(response.errorCode).name }
}

test('ids survive failovers during writes, added partitions, a reassignment and a power loss', () =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const topic = await cluster.admin.createTopic({ name, assignment: [1, 2].map(leader => [leader, 3, 4]) })
    const ids = Array.from({ length: 40 }, (_, n) => `job-${n}`)
    const add = producerOf(cluster)
    const first = await add({ id: 'first' })
    const adding = Promise.all(ids.map((id, n) => cluster.sleep(n).then(() => add({ id }))))
    await cluster.sleep(20)
    await cluster.stop('kill', 1)
    const added = [first, ...(await adding)]
    expect(added.filter(({ isDuplicate }) => isDuplicate)).toEqual([])
    expect(await cluster.admin.replaceConfigs(topic, {})).toBe('NONE')
    expect(await cluster.admin.addPartition(topic, 3, [5, 3, 4])).toBe('NONE')
    expect(cluster.image.topicByName(name)?.configs.get('streambus.job.id.partitions')).toBe('2')
    await cluster.stop('power', 2, 3, 4, 5)
    cluster.start(...cluster.ids)
    await cluster.healed()
    expect(await cluster.admin.reassign({ topic, index: 0 }, [5, 2])).toBe('NONE')
    await cluster.until(() => (cluster.partition({ topic, index: 0 })!.replicas.join() === '5,2' ? null : 'not moved'))
    const addAgain = producerOf(cluster)
    const repeated = await Promise.all(added.map(({ id }) => addAgain({ id })))
    expect(repeated).toEqual(added.map(job => ({ ...job, isDuplicate: true })))
  }))

test('a duplicate of an uncommitted job is not confirmed', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const topic = await cluster.admin.createTopic({ name, assignment: [[1, 2, 3]] })
    await cluster.healed()
    cluster.isolate(1)
    await send(cluster, batchOf(['a']))
    expect(await send(cluster, batchOf(['a']))).toMatchObject({ error: 'REQUEST_TIMED_OUT', duplicates: [] })
    await cluster.stop('kill', 1)
    await cluster.until(() => (cluster.partition({ topic, index: 0 })!.leader > 1 ? null : 'no failover'))
    expect(await producerOf(cluster)({ id: 'a' })).toMatchObject({ offset: 0, isDuplicate: false })
  }))

test("the leader rejects malformed batches, and ignores the producer's clock", () =>
  withSimCluster({ brokers: 1 }, async cluster => {
    await cluster.admin.createTopic({ name, assignment: [[1]], configs: { 'compression.type': 'zstd' } })
    await cluster.healed()
    for (const batch of [batchOf(['a', 'a']), batchOf(['']), batchOf(['a'], { codec: 'gzip' }), Buffer.alloc(3)])
      expect((await send(cluster, batch)).error).toBe('INVALID_RECORD')
    expect((await send(cluster, batchOf(['a']).fill(1, 70, 71))).error).toBe('CORRUPT_MESSAGE')
    expect((await send(cluster, batchOf(['a']))).baseOffset).toBe(0)
    expect((await send(cluster, batchOf(['b', 'a']))).duplicates).toEqual([{ batchIndex: 1, offset: 0 }])
  }))

test('deduplication knows the latest committed record with the id, from any producer', () =>
  withSimCluster({ brokers: 1 }, async cluster => {
    const topic = await cluster.admin.createTopic({ name, assignment: [[1]] })
    const { client } = cluster.session()
    const { jobIds, partitions } = cluster.machine(1).running!
    const find = async (...ids: string[]) => {
      await cluster.sleep(100)
      const leader = partitions.leader(name, 0)
      if (typeof leader === 'string') return leader
      return jobIds.withIndex(leader, index => index.offsetsOf(ids.map(id => Buffer.from(id))))
    }
    const producer = await TransactionalProducer.open(client, 'outbox')
    const produce = (id: string) => producer.send(name, 0, [recordOf(id, client.clock.wallMs())])
    await produce('a')
    await producerOf(cluster)({ id: 'b' })
    expect(await find('a', 'b')).toEqual([null, 1])
    await producer.abort()
    await produce('b')
    expect(await find('a', 'b')).toEqual([null, 1])
    await producer.commit()
    expect(await find('a', 'b')).toEqual([null, 3])
    await cluster.admin.deleteRecords({ topic, index: 0 }, 4)
    expect(await find('b')).toEqual([null])
  }))

test('a new leader reads ids from remote segments, past those that have expired', () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [1, 2, 3], { [JOB_ID_WINDOW_SETTING]: '2000' })
    const add = producerOf(cluster)
    const jobs = [{ id: 'a', delay: '90d' }, { id: 'b' }, { id: 'c' }, { id: 'd', delay: '1h' }]
    for (const job of jobs) await add(job)
    await orders.write('xyz')
    await orders.until(() => [2, 3].every(id => orders.replica(id)!.log.logStartOffset >= 4), true)
    await cluster.sleep(2_000)
    await cluster.stop('kill', 1)
    const offsets = []
    for (const job of jobs) offsets.push((await add(job)).offset)
    expect(offsets).toEqual([0, 7, 8, 3])
  }))

test.each([30, -500])("a delayed job is rejected if the producer's clock is off by %d days", days =>
  withSimCluster({ brokers: 1 }, async cluster => {
    await cluster.admin.createTopic({ name, assignment: [[1]] })
    const session = cluster.session()
    skew(session.client.clock, days * DAY_MS)
    const results = await Promise.allSettled([{ id: 'a', delay: '1m' }, { id: 'b' }].map(producerOf(cluster, session)))
    expect(results).toMatchObject([{ reason: { code: 'INVALID_TIMESTAMP' } }, { value: { offset: 0 } }])
  })
)

test("ids are known again after a jump of the broker's clock is corrected", () =>
  withSimCluster({ brokers: 1 }, async cluster => {
    await cluster.admin.createTopic({ name, assignment: [[1]] })
    const add = producerOf(cluster)
    await add({ id: 'a' })
    const jump = skew(cluster.machine(1).running!.jobIds.clock, 2 * DAY_MS)
    await add({ id: 'b' })
    jump.mockRestore()
    expect(await add({ id: 'a' })).toMatchObject({ offset: 0, isDuplicate: true })
  }))

test('the ids of deleted records do not count toward the limit', () =>
  withSimCluster({ brokers: 1 }, async cluster => {
    const configs = { 'streambus.job.id.count.max': '1' }
    const topic = await cluster.admin.createTopic({ name, assignment: [[1]], configs })
    const add = producerOf(cluster)
    await add({ id: 'a', delay: '90d' })
    await expect(add({ id: 'b' })).rejects.toMatchObject({ code: 'POLICY_VIOLATION' })
    await cluster.admin.deleteRecords({ topic, index: 0 }, 1)
    expect(await add({ id: 'b' })).toMatchObject({ offset: 1 })
  }))

test("a slow load of ids does not block the connection's other requests", () =>
  withTiering(async cluster => {
    const orders = await TieredPartition.create(cluster, [1, 2, 3])
    for (const id of 'abcde') await producerOf(cluster)({ id })
    await orders.until(() => [2, 3].every(id => orders.replica(id)!.log.logStartOffset >= 4), true)
    await cluster.stop('kill', 1)
    const session = cluster.session()
    const add = producerOf(cluster, session)
    await add({})
    cluster.store.latencyMs = () => 2_000
    const adding = add({ id: 'a' })
    await cluster.sleep(100)
    const startMs = cluster.nowMs
    await (await session.client.leader(name, 0)).connection.send(metadataApi, { topics: [] })
    expect(cluster.nowMs - startMs).toBeLessThan(1_500)
    expect(await adding).toMatchObject({ offset: 0, isDuplicate: true })
  }))

test('below metadata.version 29, only the jobs that need it fail', () => {
  const cluster = new SimCluster({ brokers: 3 })
  for (const machine of cluster.machines.values()) machine.maxVersion = 3
  return cluster.run(async ({ admin }) => {
    const topic = await admin.createTopic({ name, assignment: [[1]] })
    const unsupported = { reason: { code: 'UNSUPPORTED', message: expect.stringContaining('metadata.version=29') } }
    const results = await Promise.allSettled([{ id: 'a' }, {}, { delay: '8d' }].map(producerOf(cluster)))
    expect(results).toMatchObject([unsupported, { value: { offset: 0 } }, unsupported])
    expect(await admin.setConfig(topic, JOB_ID_WINDOW_SETTING, '5000')).toBe('INVALID_CONFIG')
  })
})

test("the diagnosis warns before a partition's limit of ids is reached", () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    await cluster.admin.createTopic({ name, assignment: [[2]], configs: { 'streambus.job.id.count.max': '10' } })
    const add = producerOf(cluster)
    for (const id of 'abcdefghi') await add({ id })
    const { clusterView } = cluster.machine(1).running!
    for (let poll = 0; poll < 3; poll++) await Promise.all([clusterView.diagnosis(), cluster.sleep(5_000)])
    const diagnosis = await clusterView.diagnosis()
    expect(diagnosis?.incidents).toMatchObject([{ cause: 'job-id-limit', severity: 'warning', subject: { name } }])
  }))
