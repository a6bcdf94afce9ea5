// Jobs and schedules in the CLI and the console, through a broker that has none of their data.
import { Queue, RejectError } from '@streambus/client/queue'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { eventually } from '../../../tools/wait.ts'
import { AdminClient, AUTHORIZER, cli } from './changes/admin-client.ts'
import { type ConsoleCluster, HAS_CHROMIUM, startConsoleCluster } from './cluster-fixture.ts'

const MARKUP = '<b>a</b>\u001b[2J'
const QUEUE = { group: 'mail', topic: 'triple' }

let fixture: ConsoleCluster
let queue: Queue<string>
const queues = (...args: string[]) => cli(fixture.emptyBroker, ['queues', ...args])
const json = async (...args: string[]): Promise<unknown> => JSON.parse(await queues(...args, '--json'))
const history = () => cli(fixture.emptyBroker, ['history', '--json'])

beforeAll(async () => {
  const config = { ...AUTHORIZER, 'allow.everyone.if.no.acl.found': true, 'offsets.topic.num.partitions': 1 }
  fixture = await startConsoleCluster(config)
  queue = new Queue('triple', { bootstrap: fixture.emptyBroker.bootstrap, group: 'mail' })
  for (const id of ['dead-1', 'dead-2', 'reused']) await queue.add('bad', { id })
  const worker = queue.work(() => Promise.reject(new RejectError(MARKUP)), { onFailed() {} })
  await eventually(async () => expect(Object.values(await queue.counts()).filter(Boolean)).toEqual([]), 30_000)
  await worker.close()
})

afterAll(async () => {
  await queue.close()
  await fixture.stop()
})

test('the CLI shows, moves, retries and cancels a waiting job, and the history has the changes', async () => {
  const { partition, offset } = await queue.add(MARKUP, { id: MARKUP, delay: '1h' })
  const text = await queues('job', 'mail', `${partition}:${offset}`)
  expect(text).toMatch(/^Job <b>a<\/b>\\x1b\[2J\nstate: +delayed, due at/)
  expect(text).not.toContain('\u001b')
  const runAt = Date.now() + 7_200_000
  await queues('move', 'mail', MARKUP, '--to', new Date(runAt).toISOString(), '--yes')
  expect(await json('job', 'mail', MARKUP)).toMatchObject([{ id: MARKUP, state: 'delayed', runAtMs: runAt }])
  await expect(queues('move', 'mail', MARKUP, '--to', '2h', '--yes')).rejects.toThrow('pass --delay')
  await expect(queues('cancel', 'mail', MARKUP)).rejects.toThrow('--yes')
  expect(await json('retry', 'mail', MARKUP, '--yes')).toMatchObject({ action: 'moved' })
  expect(await queue.getJob(MARKUP)).toMatchObject({ state: 'ready' })
  await queue.cancel(await queue.add('by an application'))
  expect(await json('cancel', 'mail', MARKUP, '--yes')).toMatchObject({ action: 'cancelled', jobs: [{ offset }] })
  await expect(queues('job', 'mail', MARKUP)).rejects.toThrow('is cancelled')
  await expect(queues('job', 'other', 'a')).rejects.toThrow('does not exist')
  await expect.poll(history).toContain(`job ${partition}:${offset} of topic triple cancelled`)
  expect((await history()).match(/of topic triple cancelled/g)).toHaveLength(1)
})

test('the CLI redrives a dead job once, and removes a schedule', async () => {
  const deadLetter = { topic: 'dlq.triple', error: expect.stringContaining(MARKUP) }
  expect(await json('job', 'mail', 'dead-1')).toMatchObject([{ state: 'dead', attempts: 1, deadLetter }])
  expect(await queues('retry', 'mail', 'dead-1', '--yes')).toContain('Retried dead job dead-1')
  expect(await queue.cancel('dead-1')).toBe(true)
  expect(await json('job', 'mail', 'dead-1')).toMatchObject([
    { state: 'redriven', redrivenTo: expect.stringMatching(/^\d+:\d+$/) }
  ])
  await expect(queues('retry', 'mail', 'dead-1', '--yes')).rejects.toThrow('already retried')
  await queue.schedule('yearly', { cron: '@yearly', data: '' })
  expect(await json('unschedule', 'mail', 'yearly', '--yes')).toMatchObject({ removed: true })
  await expect(queues('unschedule', 'mail', 'yearly', '--yes')).rejects.toThrow('does not exist')
  expect(await json('unschedule', 'mail', 'yearly', '--if-exists')).toMatchObject({ removed: false })
})

test('an id that a later job has used again no longer names the dead job', async () => {
  const [dead] = (await json('job', 'mail', 'reused')) as [{ partition: number; offset: number }]
  const produce = ['produce', 'triple', '--partition', `${dead.partition}`, '--header', 'streambus.job.id=reused']
  await cli(fixture.emptyBroker, produce, '"later"\n')
  expect(await queue.cancel('reused')).toBe(true)
  const position = `${dead.partition}:${dead.offset}`
  await expect(queues('retry', 'mail', 'reused', '--yes')).rejects.toThrow(`its position is ${position}`)
  expect(await json('job', 'mail', position)).toMatchObject([{ state: 'dead' }])
})

test.skipIf(!HAS_CHROMIUM)('the page retries and cancels jobs, and removes a schedule (needs Chromium)', async () => {
  await queue.add('<i>later</i>', { id: '<b>b</b>', delay: '1h' })
  await queue.schedule('<b>s</b>', { cron: '* * * * * *', data: '', skipIfUnfinished: true })
  const tab = await fixture.newTab()
  const click = (name: string) => tab.page.getByRole('button', { name, exact: true }).click()
  const lookUp = async (id: string) => {
    await tab.page.getByLabel('Job id').fill(id)
    await click('Look up')
  }
  const apply = async (verb: string, name: string, noun: string, result: string) => {
    await click(`${verb} ${name}`)
    await click(`${verb} ${noun}`)
    await tab.sees(result)
    await click('Done')
  }
  await expect.poll(() => queue.schedules()).toMatchObject([{ skipped: {} }])
  await tab.open('#/queues/mail')
  await lookUp('dead-2')
  await apply('Retry', 'dead-2', 'job', 'Retried dead job dead-2')
  await lookUp('<b>b</b>')
  await tab.sees('"<i>later</i>"')
  await tab.sees(/\d occurrences? skipped since \d{4}-/)
  await apply('Retry', '<b>b</b>', 'job', 'due now')
  await apply('Remove', '<b>s</b>', 'schedule', 'Removed schedule <b>s</b>.')
  expect(tab.complaints).toEqual([])
  await apply('Cancel', '<b>b</b>', 'job', 'Cancelled job <b>b</b>.')
  await tab.sees(/^cancelled$/)
  expect([await queue.schedules(), (await queue.getJob('dead-2'))?.state]).toEqual([[], 'ready'])
})

test('the console applies no stale preview, and requires the ACLs', async () => {
  const admin = new AdminClient(fixture.emptyBroker)
  await queue.add('later', { id: 'c', delay: '1h' })
  const change = { kind: 'cancel-job', ...QUEUE, job: 'c' } as const
  const preview = await admin.preview(change)
  await queue.move('c', { delay: '2h' })
  expect(await admin.apply(preview.body)).toMatchObject({ status: 409 })
  expect(await admin.preview({ ...change, topic: 'single' })).toMatchObject({ status: 404 })
  await cli(fixture.emptyBroker, ['acl', 'add', 'ann', 'read', '--group', 'mail'])
  await expect.poll(() => admin.preview(change)).toMatchObject({ status: 403 })
})
