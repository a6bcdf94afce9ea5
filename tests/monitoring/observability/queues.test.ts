// What one broker reports about job queues: to a restricted principal, at a limit, and when retention deletes jobs.
import { startBroker } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { mustRun, runCommand } from '../../../tools/drill/run-cli.ts'
import { createQueue, enqueue } from './queue-load.ts'

test('the admin API and the console hide other queues, other topics and settings', async () => {
  const config = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
    'admin.users': 'ann:read',
    'admin.acl.required': 'true'
  }
  const { bootstrap, adminUrl, stop } = await startBroker({ memory: true, config, topics: ['open', 'secret'] })
  onTestFinished(() => stop())
  await runCommand(['-b', bootstrap, 'user', 'add', 'ann'], { env: {}, stdin: ['secret of ann\n'] })
  const allow = (operation: string, ...resource: string[]) =>
    mustRun(bootstrap, ['acl', 'add', 'ann', operation, ...resource])
  await allow('describe', '--group', 'mine')
  await allow('describe', '--topic', 'open')
  await createQueue(bootstrap, { group: 'mine', topics: ['open', 'secret'], settings: ['share.delay.enable=true'] })
  await createQueue(bootstrap, { group: 'theirs', topics: ['open'] })
  await enqueue(bootstrap, { topic: 'open' }, [{ action: 'accept', count: 2 }])
  await enqueue(bootstrap, { topic: 'secret' }, [{ action: 'accept', count: 40 }])
  const get = (path: string) =>
    fetch(adminUrl + path, { headers: { authorization: `Basic ${btoa('ann:secret of ann')}` } })
  const json = async (path: string) => JSON.parse(await (await get(path)).text())

  const visible = { topics: ['open'], backlog: null, jobs: null }
  await expect.poll(() => json('/api/v1/queues')).toMatchObject({ total: 1, queues: [{ group: 'mine', ...visible }] })
  expect(await json('/console/api/queues')).toMatchObject({ total: 1, queues: [{ id: 'mine', ...visible }] })
  expect(await json('/api/v1/queues/mine')).toMatchObject({ known_backlog: 2, unknown_partitions: 1 })
  expect((await json('/console/api/queue?id=mine')).status).toMatchObject({ tone: 'calm', label: 'backlog hidden' })
  expect((await json('/console/api/names')).queues).toEqual(['mine'])
  const detailed = await (await get('/metrics/detailed?family=streambus_queue_backlog_jobs')).text()
  expect(detailed.match(/^streambus.*/gm)).toBeNull()
  for (const path of ['/api/v1/queues/', '/console/api/queue?id=']) {
    expect(await json(`${path}mine`)).toMatchObject({ ...visible, partitions: [{ topic: 'open' }], settings: null })
    expect((await get(`${path}theirs`)).status).toBe(404)
  }
  await allow('describe', '--topic', 'secret')
  const complete = await (await get('/metrics/detailed?family=streambus_queue_backlog_jobs')).text()
  expect(complete.match(/^streambus.*/gm)).toEqual(['streambus_queue_backlog_jobs{group="mine"} 42'])
  await allow('describe-configs', '--group', 'mine')
  const setting = { name: 'share.delay.enable', value: 'true', is_default: false }
  expect((await json('/api/v1/queues/mine')).settings).toContainEqual(setting)
})

test('records behind a full share partition are blocked, not runnable', async () => {
  const config = { 'group.share.partition.max.blocked.records': '100' }
  const { bootstrap, adminUrl, stop } = await startBroker({ memory: true, config, topics: ['jobs'] })
  onTestFinished(() => stop())
  await createQueue(bootstrap, { group: 'g', topics: ['jobs'], settings: ['share.key.ordering.enable=true'] })
  await enqueue(bootstrap, { topic: 'jobs' }, [{ action: 'accept', count: 500, key: 'hot' }])
  await expect
    .poll(async () => (await fetch(`${adminUrl}/api/v1/queues/g`)).json())
    .toMatchObject({ backlog: 500, runnable: 1, jobs: { ready: 1, blocked: 499 } })
})

test('without any worker, delayed jobs have a retention headroom, and are counted when retention deletes them', async () => {
  const config = { 'log.retention.ms': '1800000', 'log.roll.ms': '60000', 'log.retention.check.interval.ms': '100' }
  const { bootstrap, adminUrl, stop } = await startBroker({ memory: true, config, topics: ['jobs'] })
  onTestFinished(() => stop())
  const json = async (path: string) => JSON.parse(await (await fetch(adminUrl + path)).text())
  await createQueue(bootstrap, { group: 'g', topics: ['jobs'], settings: ['share.delay.enable=true'] })
  await enqueue(bootstrap, { topic: 'jobs' }, [{ action: 'accept', count: 4, delay: '86400000' }])
  await expect.poll(() => json('/api/v1/queues/g')).toMatchObject({ backlog: 4, runnable: 0, oldest_age_seconds: 0 })
  expect((await json('/api/v1/queues/g')).retention_headroom_seconds).toBeCloseTo(1_800, -2.5)
  await expect
    .poll(async () => (await json('/console/api/home')).findings, { timeout: 30_000 })
    .toContainEqual(expect.objectContaining({ severity: 'error', title: 'Queue g: retention at risk' }))
  await mustRun(bootstrap, ['config', 'set', 'topic', 'jobs', 'retention.ms=1'])
  await expect
    .poll(() => json('/api/v1/queues/g'))
    .toMatchObject({ backlog: 0, retention_headroom_seconds: null, totals: { deleted: 4 } })
})
