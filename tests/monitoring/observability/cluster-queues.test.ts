// On five brokers, the metrics, the admin API, the CLI and the console report a known workload of job queues.
import { type ClusterBroker, startCluster, type TestCluster } from '@streambus/testkit'
import { Kafka, logLevel } from 'kafkajs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { mustRun, runCommand } from '../../../tools/drill/run-cli.ts'
import { createDeadLetterTopic, createQueue, DEAD_LETTER_TOPIC, enqueue, startWorker } from './queue-load.ts'

const [MINUTE_MS, DAY_MS] = [60_000, 86_400_000]
const TOKEN = 'a-token-of-sixteen-letters'
/** Broker 5 has no replica, and only broker 1 cannot be replaced. */
const REPLICAS = {
  single: [[1]],
  emails: [
    [2, 3, 4],
    [3, 4, 2]
  ],
  mixed: [[2, 3]],
  later: [[3, 4]],
  keyed: [[4, 2]]
}
const NONE = { ready: 0, in_flight: 0, delayed: 0, backing_off: 0, blocked: 0, dead_letter_pending: 0 }
const JOBS = {
  committed: { ...NONE, ready: 4, blocked: 2 },
  later: { ...NONE, delayed: 3 },
  mailers: { ...NONE, ready: 5, in_flight: 3, delayed: 4, backing_off: 2 },
  ordered: { ...NONE, ready: 2, blocked: 3 },
  uncommitted: { ...NONE, ready: 13 }
}
const POLL = { timeout: 30_000, interval: 300 }

let cluster: TestCluster
let stopWorker: () => Promise<void>

const running = () => cluster.brokers.filter(({ isRunning }) => isRunning)
const broker = (id: number) => cluster.brokers[id - 1] as ClusterBroker
const get = (path: string, from = broker(5), authorization = `Bearer ${TOKEN}`) =>
  fetch(`${from.adminUrl}${path}`, { headers: { authorization } })
const json = async (...request: Parameters<typeof get>) => JSON.parse(await (await get(...request)).text())
const cli = (line: string, admin = new URL(broker(5).adminUrl).host) =>
  runCommand(line.split(' '), { env: { STREAMBUS_BOOTSTRAP: broker(5).bootstrap, STREAMBUS_ADMIN: admin } })

/** The queue series of all brokers, without their prefix. A series that two brokers export appears twice. */
async function scrape(pattern: RegExp): Promise<string[]> {
  const pages = await Promise.all(running().map(async each => (await get('/metrics', each)).text()))
  const lines = pages.join('\n').match(/(?<=^streambus_queue_).*/gm) ?? []
  return lines.filter(line => pattern.test(line)).sort()
}

async function jobsByQueue(from = broker(5)): Promise<Record<string, unknown>> {
  const { queues } = await json('/api/v1/queues', from)
  return Object.fromEntries(queues.map(({ group, jobs }: Record<string, unknown>) => [group, jobs]))
}

beforeAll(async () => {
  const config = {
    'offsets.topic.num.partitions': 5,
    'transaction.state.log.num.partitions': 1,
    'metrics.cache.ms': 0
  }
  cluster = await startCluster(5, { memory: true, config })
  const { bootstrap } = cluster
  const admin = new Kafka({ brokers: [broker(1).bootstrap], logLevel: logLevel.NOTHING }).admin()
  await admin.createTopics({
    topics: Object.entries(REPLICAS).map(([topic, all]) => ({
      topic,
      replicaAssignment: all.map((replicas, partition) => ({ partition, replicas })),
      configEntries: topic === 'later' ? [{ name: 'retention.ms', value: String(3 * DAY_MS) }] : []
    }))
  })
  await admin.disconnect()
  await createDeadLetterTopic(bootstrap, 'dlq.emails')
  const backoff = ['share.retry.backoff.ms=1h', 'share.retry.backoff.max.ms=1h']
  const settings = ['share.delay.enable=true', ...backoff, `${DEAD_LETTER_TOPIC}=dlq.emails`]
  await createQueue(bootstrap, { group: 'mailers', topics: ['emails', 'single'], settings })
  await createQueue(bootstrap, { group: 'uncommitted', topics: ['mixed'] })
  await createQueue(bootstrap, {
    group: 'committed',
    topics: ['mixed'],
    settings: ['share.isolation.level=read_committed']
  })
  await createQueue(bootstrap, { group: 'later', topics: ['later'], settings: ['share.delay.enable=true'] })
  await createQueue(bootstrap, { group: 'ordered', topics: ['keyed'], settings: ['share.key.ordering.enable=true'] })
  await enqueue(bootstrap, { topic: 'single' }, [{ action: 'accept', count: 5, ageMs: 20 * MINUTE_MS }])
  await enqueue(bootstrap, { topic: 'emails' }, [
    { action: 'accept', count: 3 },
    { action: 'release', count: 2 },
    { action: 'reject' },
    { action: 'hold', count: 2 }
  ])
  await enqueue(bootstrap, { topic: 'emails', partition: 1 }, [
    { action: 'accept', count: 4, delay: String(DAY_MS) },
    { action: 'hold' }
  ])
  await enqueue(bootstrap, { topic: 'mixed', end: 'abort' }, [{ action: 'accept', count: 7, ageMs: 10 * MINUTE_MS }])
  await enqueue(bootstrap, { topic: 'mixed' }, [{ action: 'accept', count: 4, ageMs: 5 * MINUTE_MS }])
  await enqueue(bootstrap, { topic: 'mixed', end: 'open' }, [{ action: 'accept', count: 2 }])
  const delayed = { action: 'accept', count: 3, delay: String(7 * DAY_MS), ageMs: 2 * DAY_MS } as const
  await enqueue(bootstrap, { topic: 'later' }, [delayed])
  await enqueue(bootstrap, { topic: 'keyed' }, [
    { action: 'accept', count: 3, key: 'a' },
    { action: 'accept', count: 2, key: 'b' }
  ])
  stopWorker = startWorker(bootstrap, 'mailers', 'emails')
}, 120_000)

afterAll(async () => {
  await stopWorker()
  await cluster.stop()
})

test('every broker shows the same jobs in each state', async () => {
  for (const each of running()) await expect.poll(() => jobsByQueue(each), POLL).toEqual(JOBS)
}, 120_000)

test('each gauge is exported once, and the counters come from the leaders', async () => {
  expect(await scrape(/^(backlog|runnable)/)).toEqual([
    'backlog_jobs{group="committed"} 6',
    'backlog_jobs{group="later"} 3',
    'backlog_jobs{group="mailers"} 14',
    'backlog_jobs{group="ordered"} 5',
    'backlog_jobs{group="uncommitted"} 13',
    'runnable_jobs{group="committed"} 4',
    'runnable_jobs{group="later"} 0',
    'runnable_jobs{group="mailers"} 8',
    'runnable_jobs{group="ordered"} 2',
    'runnable_jobs{group="uncommitted"} 13'
  ])
  expect(await scrape(/(_total|^workers).* [1-9]/)).toEqual([
    'deliveries_total{group="mailers",topic="emails"} 1',
    'deliveries_total{group="mailers",topic="emails"} 8',
    'finished_jobs_total{group="mailers",topic="emails",outcome="completed"} 3',
    'finished_jobs_total{group="mailers",topic="emails",outcome="dead_lettered"} 1',
    'retries_total{group="mailers",topic="emails",cause="released"} 2',
    'workers{group="mailers"} 1'
  ])
})

test('the age follows the isolation level and ignores delayed jobs, which the retention headroom includes', async () => {
  const { queues } = await json('/api/v1/queues')
  const minutes = queues.map((each: { oldest_age_seconds: number }) => Math.floor(each.oldest_age_seconds / 300) * 5)
  expect(minutes).toEqual([5, 0, 20, 0, 10])
  const later = await json('/api/v1/queues/later')
  expect(later.oldest_age_seconds).toBe(0)
  expect(later.retention_headroom_seconds).toBeLessThan(11 * 86_400)
  expect(later.retention_headroom_seconds).toBeGreaterThan(80_000)
})

test('the CLI and the console show the queues, and send users of the group views there', async () => {
  const totals = { delivered: 9, completed: 3, retried: 2, deadLettered: 1, discarded: 0, deleted: 0 }
  expect((await cli('queues')).output).toMatch(/^mailers +1 +14 +2\d min +5 +3 +4 +2 +1 +emails,single$/m)
  const [described] = JSON.parse((await cli('queues describe mailers --json')).output)
  expect(described).toMatchObject({ backlog: 14, totals, members: [{ clientId: 'mailer', topics: ['emails'] }] })
  expect(described.partitions).toMatchObject([
    { topic: 'emails', partition: 0, startOffset: 3, backlog: 4 },
    { topic: 'emails', partition: 1, startOffset: 0, backlog: 5 },
    { topic: 'single', partition: 0, startOffset: 0, backlog: 5 }
  ])
  expect((await cli('queues describe mailers')).output).toMatch(/dead-letter topic:? +dlq\.emails/)
  const page = await json('/console/api/queue?id=mailers')
  expect(page).toMatchObject({ backlog: 14, totals, deadLetterTopic: 'dlq.emails', status: { label: 'old jobs' } })
  await expect
    .poll(async () => (await json('/console/api/home')).findings, { timeout: 30_000 })
    .toContainEqual(expect.objectContaining({ page: '#/queues/mailers' }))
  expect((await json('/api/v1/groups')).groups).toEqual([])
  expect((await cli('group list')).output).toMatch(/mailers +Stable +share +share +1\n[^]*streambus queues/)
  for (const command of ['describe', 'lag']) {
    expect((await cli(`group ${command} mailers`)).output).toContain('is a share group')
  }
})

test('without an admin port, the CLI shows what the Kafka protocol has', async () => {
  const { output } = await cli('queues describe ordered', 'none')
  expect(output).toContain('job states, ages and retries are unknown')
  expect(output).toMatch(/^keyed +0 +0 +\d+ +\? +\?/m)
  for (const admin of ['none', undefined]) {
    expect((await cli('queues describe absent', admin)).output).toContain('share group absent: does not exist')
  }
})

test('a queue is reset and deleted only without workers, and a consumer group never', async () => {
  const { bootstrap } = cluster
  expect((await cli('queues reset-offsets mailers --all-topics --to-latest --execute')).output).toContain('1 member')
  expect((await cli('queues delete mailers --yes')).output).toContain('still has members')
  await mustRun(bootstrap, ['group', 'reset-offsets', 'billing', '--topic', 'keyed', '--to-earliest', '--execute'])
  expect((await cli('queues delete billing --yes')).exitCode).not.toBe(0)
  expect((await get('/api/v1/groups/billing')).status).toBe(200)
  await createQueue(bootstrap, { group: 'brief', topics: ['keyed'] })
  const backlog = async () => (await json('/api/v1/queues/brief')).backlog
  await expect.poll(backlog, POLL).toBe(5)
  await mustRun(bootstrap, ['queues', 'reset-offsets', 'brief', '--all-topics', '--shift-by', '3', '--execute'])
  await expect.poll(backlog, POLL).toBe(2)
  await mustRun(bootstrap, ['queues', 'delete', 'brief', '--yes'])
  expect((await get('/api/v1/queues/brief')).status).toBe(404)
  expect(await scrape(/^(?!\w+_total).*brief/)).toEqual([])
})

test('an offline partition makes its queue unknown, and a failover changes no backlog', async () => {
  await broker(1).stop()
  await expect.poll(() => jobsByQueue(), POLL).toEqual({ ...JOBS, mailers: null })
  const unknown = { backlog: null, known_backlog: 9, unknown_partitions: 1, missing_brokers: [1] }
  await expect.poll(() => json('/api/v1/queues/mailers'), POLL).toMatchObject(unknown)
  await expect
    .poll(() => scrape(/^(backlog|runnable|oldest|unknown).*mailers/), POLL)
    .toEqual(['unknown_partitions{group="mailers"} 1'])
  const { output } = await cli('queues list')
  expect(output).toContain('no response from broker 1')
  expect(output).toMatch(/^mailers +1 +\? +\?/m)
  await broker(1).start()
  await expect.poll(() => jobsByQueue(), POLL).toEqual(JOBS)
  await broker(3).stop()
  await expect.poll(() => jobsByQueue(), POLL).toEqual(JOBS)
  await expect.poll(() => scrape(/^backlog/), POLL).toHaveLength(5)
}, 120_000)
