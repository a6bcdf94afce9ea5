// Job ids in a cluster: failovers, added partitions, transactions, tiering, clock skew and earlier metadata versions.

import { TransactionalProducer } from '@streambus/client'
import type { AddOptions } from '@streambus/client/queue'
import { addJobsApi, errorByCode, JOB_ID_HEADER, JOB_ID_WINDOW_SETTING } from '@streambus/protocol'
import { type BatchOptions, RecordBatchBuilder, type RecordInput } from '@streambus/protocol/records'
import { expect, test } from 'vitest'
import { JobWriter } from '../broker-parts.ts'
import { withSimCluster } from './scripted.ts'
import { SimCluster } from './sim-cluster.ts'
import { TieredPartition, withTiering } from './tiered-topic.ts'

const name = 'orders'
const NO_SETUP = { run: async () => {}, checkDelays: async () => Number.POSITIVE_INFINITY }

function producerOf(cluster: SimCluster) {
  const { client } = cluster.session()
  const writer = new JobWriter({ cluster: client, retry: run => client.retry(run) }, NO_SETUP, name, { u32: () => 0 })
  return (options: AddOptions) => writer.add(Buffer.alloc(400, 'x'), options)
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

test('ids survive failovers during writes, added partitions and a power loss', () =>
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
    await cluster.stop('power', 2, 3, 4, 5)
    cluster.start(...cluster.ids)
    await cluster.healed()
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

test('a lookup finds the latest committed record with the id, from any producer', () =>
  withSimCluster({ brokers: 1 }, async cluster => {
    const topic = await cluster.admin.createTopic({ name, assignment: [[1]] })
    const { client } = cluster.session()
    const { jobIds, partitions } = cluster.machine(1).running!
    const find = async (...ids: string[]) => {
      await cluster.sleep(100)
      const leader = partitions.leader(name, 0)
      return typeof leader === 'string' ? leader : Promise.all(ids.map(id => jobIds.find(leader, id)))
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
