import { acquireJobPermitsApi, createPartitionsApi } from '@streambus/protocol'
import { partitionForKey } from '@streambus/protocol/records'
import { startCluster, type TestCluster } from '@streambus/testkit'
import type { ClusterClient } from '@streambus/wire-client'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { coordinatorOf } from '../../src/coordinators.ts'
import { withClient } from '../../src/index.ts'
import type { Job } from '../../src/queue/index.ts'
import { openQueue, range } from './fixtures.ts'

let cluster: TestCluster
beforeAll(async () => {
  const heartbeats = { 'group.share.min.heartbeat.interval.ms': 200, 'group.share.heartbeat.interval.ms': 200 }
  cluster = await startCluster(3, { memory: true, config: heartbeats })
})
afterAll(() => cluster.stop())

test('a worker with one slot serves three leaders in turn, and holds one job at a time', async () => {
  const { queue, name } = openQueue<number>({ ...cluster.clients.queue, partitions: 3 })
  await Promise.all(range(90).map(n => queue.add(n, { key: `key ${n}` })))
  const leaders = await Promise.all(range(3).map(partition => cluster.leaderOf(name, partition)))
  expect(new Set(leaders).size).toBe(3)
  const partitions = new Set<number>()
  const blocked = Promise.withResolvers<void>()
  let count = 0
  const handler = (job: Job<number>): unknown => {
    count++
    return partitions.add(job.partition).size === 3 && blocked.promise
  }
  queue.work(handler, { prefetch: 0 })
  await expect.poll(() => partitions.size).toBe(3)
  // Another worker gets all other jobs in their first attempt, so the blocked one has acquired none of them.
  const attempts: number[] = []
  queue.work(job => attempts.push(job.attempt), { prefetch: 0, concurrency: 10 })
  await expect.poll(() => attempts).toEqual(range(90 - count).map(() => 1))
  blocked.resolve()
})

test('a worker follows added partitions and a new coordinator', async () => {
  const { queue, name } = openQueue({ ...cluster.clients.queue, partitions: 1 })
  const ran: number[] = []
  await queue.work(job => ran.push(job.partition)).ready()
  await cluster.faults.moveCoordinator({ group: name })
  await withClient({ bootstrap: cluster.bootstrap, clientId: 'test' }, client =>
    client.sendToAny(createPartitionsApi, {
      topics: [{ name, count: 2, assignments: null }],
      timeoutMs: 30_000,
      validateOnly: false
    })
  )
  await expect.poll(() => cluster.produce(name, { value: {}, partition: 1 }).catch(() => null)).not.toBeNull()
  await expect.poll(() => ran).toContain(1)
})

test('an ordered job survives the crash of its leader, which is also the only bootstrap broker', async () => {
  const setUp = openQueue({ ...cluster.clients.queue, ordered: true, lockDuration: '60s' })
  await setUp.queue.ready()
  const leader = await cluster.leaderOf(setUp.name)
  const { queue } = openQueue<number>({ bootstrap: leader.bootstrap }, setUp.name)
  await Promise.all(range(2).map(n => queue.add(n, { key: 'same' })))
  const finish = Promise.withResolvers<void>()
  const events: string[] = []
  const handler = async ({ data, attempt, signal }: Job<number>): Promise<void> => {
    events.push(`start ${data} in attempt ${attempt}`)
    await finish.promise
    signal.throwIfAborted()
  }
  const completed: number[] = []
  queue.work(handler, { concurrency: 3, onCompleted: job => completed.push(job.data) })
  await expect.poll(() => events).toHaveLength(1)
  await leader.kill()
  onTestFinished(() => leader.start())
  await queue.add(2, { key: 'same' })
  // Waits until the worker renews its lock in the new share session.
  await expect.poll(() => cluster.requests({ api: 'ShareAcknowledge', topic: setUp.name })).not.toHaveLength(0)
  expect(events).toHaveLength(1)
  finish.resolve()
  await expect.poll(() => completed).toEqual([0, 1, 2])
  expect(events).toEqual(range(3).map(n => `start ${n} in attempt 1`))
})

test('with keepLocks, running jobs complete once through a rolling restart', async () => {
  const { queue, errors } = openQueue({ ...cluster.clients.queue, keepLocks: true, lockDuration: '60s', partitions: 3 })
  await Promise.all(range(9).map(n => queue.add(n, { key: `key ${n}` })))
  const finish = Promise.withResolvers<void>()
  const counts = { started: 0, completed: 0 }
  queue.work(() => ++counts.started && finish.promise, { concurrency: 20, onCompleted: () => counts.completed++ })
  await expect.poll(() => counts.started).toBe(9)
  for (const broker of cluster.brokers) {
    await broker.stop()
    await broker.start()
  }
  finish.resolve()
  await expect.poll(() => counts).toEqual({ started: 9, completed: 9 })
  expect(errors.filter(({ name }) => name === 'LockLostError')).toEqual([])
})

test('jobs without a key avoid an offline partition, which a worker reports', async () => {
  const { queue, errors, name } = openQueue<number>({ ...cluster.clients.queue, partitions: 3, replicationFactor: 1 })
  await queue.work(() => {}).ready()
  await queue.add(0)
  await (await cluster.leaderOf(name, 1)).stop()
  const partitions = new Set<number>()
  for (const n of range(6)) partitions.add((await queue.add(n)).partition)
  expect(partitions).toEqual(new Set([0, 2]))
  const key = range(20)
    .map(String)
    .find(text => partitionForKey(Buffer.from(text), 3) === 1)
  const keyed = queue.add(7, { key }).catch(error => error)
  const offline = { code: 'LEADER_NOT_AVAILABLE', message: expect.stringContaining(`partition 1 of ${name}`) }
  await expect.poll(() => errors).toContainEqual(expect.objectContaining(offline))
  await queue.close({ timeout: 0 })
  // The job was never sent, so the error is not ADD_UNCONFIRMED.
  expect(['CLOSED', 'LEADER_NOT_AVAILABLE']).toContain((await keyed).code)
})

test('workers share one rate limit, which survives a restart of every broker', async () => {
  const { queue, name } = openQueue({ ...cluster.clients.queue, partitions: 3 })
  await Promise.all(range(20).map(n => queue.add(n, { key: `key ${n}` })))
  const attempts: number[] = []
  const options = { concurrency: 3, rateLimit: { max: 4, per: '1h' } }
  for (const _ of range(2)) queue.work(job => attempts.push(job.attempt), options)
  await expect.poll(() => queue.counts()).toMatchObject({ ready: 10, inFlight: 6 })
  await cluster.advanceTime('1h')
  await expect.poll(() => queue.counts()).toMatchObject({ ready: 6, inFlight: 6 })
  await queue.close()
  expect(attempts).toEqual(range(8).map(() => 1))
  for (const broker of cluster.brokers) await broker.stop().then(() => broker.start())
  const request = { groupId: name, count: 9, limit: 5, windowMs: 3_600_000 }
  const acquire = async (client: ClusterClient) =>
    (await coordinatorOf(client, name)).send(acquireJobPermitsApi, request)
  const connection = { bootstrap: cluster.bootstrap, clientId: 'test' }
  await expect.poll(() => withClient(connection, acquire)).toMatchObject({ errorCode: 0, count: 1 })
})
