import { AsyncLocalStorage } from 'node:async_hooks'
import { setImmediate as realTurn } from 'node:timers/promises'
import { ADDED_HEADER, JOB_ID_HEADER } from '@streambus/protocol'
import { expect, test, vi } from 'vitest'
import { ManualClock } from '../../../testkit/src/manual-clock.ts'
import { errorTextOf } from '../../src/queue/error-text.ts'
import * as errors from '../../src/queue/errors.ts'
import { JobRunner, type JobRunnerOptions } from '../../src/queue/job-runner.ts'
import { codecOf } from '../../src/queue/options.ts'
import type { Job } from '../../src/queue/types.ts'
import type { Delivery, GroupInfo } from '../../src/share/partition-locks.ts'
import { range, untilAborted } from './fixtures.ts'

const GROUP: GroupInfo = { lockDurationMs: 30_000, deliveryCountLimit: 3, keepsLocks: false, hasJobControl: true }

/** A runner on a manual clock. By default, each job runs until the test settles its entry in `jobs`. */
function setUp(options: Partial<JobRunnerOptions<unknown>> = {}) {
  const clock = Object.assign(new ManualClock(), { nextTurn: (run: () => void) => void setImmediate(run) })
  const log: string[] = []
  const jobs: (PromiseWithResolvers<void> & Job)[] = []
  const runner = new JobRunner<unknown>({
    clock,
    queue: 'jobs',
    codec: codecOf('json'),
    concurrency: 3,
    prefetch: null,
    handler(job) {
      const result = Promise.withResolvers<void>()
      log.push(`start ${job.offset}`)
      jobs[job.offset] = { ...job, ...result }
      return result.promise
    },
    onCompleted: undefined,
    onFailed: (_, error, { isFinal }) => log.push(`${(error as errors.QueueError).code ?? 'failed'} ${isFinal}`),
    onError() {},
    ...options
  })
  const push = (offset: number, fields: Partial<Delivery> = {}): Delivery => {
    const delivery: Delivery = {
      partition: 0,
      offset,
      timestamp: 9,
      key: null,
      value: Buffer.from('0'),
      headers: [],
      deliveryCount: 1,
      canGiveBack: true,
      isSuspect: false,
      group: GROUP,
      isLocked: () => true,
      isolate: async () => void log.push(`isolate ${offset}`),
      async acknowledge(outcome, { retryDelayMs } = {}) {
        log.push(`${outcome} ${offset}${retryDelayMs === undefined ? '' : ` for ${retryDelayMs}`}`)
        return { isConfirmed: true }
      },
      ...fields
    }
    runner.push(delivery)
    return delivery
  }
  /** Advances the clock, lets the runner settle, and returns the new log entries. */
  const events = async (advanceMs = 0): Promise<string[]> => {
    clock.advance(advanceMs)
    for (const _ of range(20)) await realTurn()
    return log.splice(0)
  }
  return { clock, runner, log, jobs, push, events }
}

test.each([1, 10])('the event loop runs between CPU-bound jobs at concurrency %d', async concurrency => {
  const handler = async (): Promise<void> => {
    await Promise.resolve()
    clock.advance(100)
    setImmediate(() => log.push('turn'))
  }
  const { clock, log, push, events } = setUp({ concurrency, handler })
  for (const offset of range(3)) push(offset)
  expect(await events()).toEqual(range(3).flatMap(offset => [`accept ${offset}`, 'turn']))
})

test('after a block that outlasted the locks, the worker acquires fewer jobs for a while', async () => {
  const { clock, runner, push, events } = setUp({ concurrency: 10 })
  for (const offset of range(10)) push(offset)
  await events()
  const unblockedMs = clock.monotonicMs.bind(clock)
  vi.spyOn(clock, 'monotonicMs').mockImplementation(() => unblockedMs() + 50_000)
  clock.advance(1000)
  expect(runner.capacity).toBe(2)
  clock.advance(10_000)
  expect(runner.capacity).toBe(10)
})

test('a job whose lock may have expired does not start', async () => {
  const { push, events } = setUp()
  push(0, { isLocked: () => false })
  expect(await events()).toEqual(['unstarted 0'])
})

test('handlers and hooks see only the async context in which the worker was created', async () => {
  const storage = new AsyncLocalStorage<string>()
  const seen: unknown[] = []
  const observe = (): void => {
    seen.push(storage.getStore())
    storage.enterWith('leaked')
  }
  const handler = ({ offset }: Job): void => {
    observe()
    if (offset === 1) throw new Error('failed')
  }
  const options = { concurrency: 1, handler, onCompleted: observe, onFailed: observe }
  const { push, events } = storage.run('worker', () => setUp(options))
  for (const offset of range(3)) storage.run('connection', () => push(offset))
  await events()
  storage.disable()
  expect(seen).toEqual(range(6).map(() => 'worker'))
})

test('a timeout aborts the signal, fails the attempt once and frees the slot', async () => {
  const { jobs, push, events } = setUp({ concurrency: 1, timeoutMs: 500 })
  push(0)
  push(1)
  expect([await events(), await events(499)]).toEqual([['start 0'], []])
  expect(await events(1)).toEqual(['JOB_TIMEOUT false', 'release 0', 'start 1'])
  expect(jobs[0]?.signal.reason).toMatchObject({ code: 'JOB_TIMEOUT' })
  jobs[0]?.reject(new Error('late'))
  jobs[1]?.resolve()
  expect([await events(), await events(500)]).toEqual([['accept 1'], []])
})

test('after a timeout, an ordered job holds its key until its handler returns, for one lock duration', async () => {
  const { runner, jobs, push, events } = setUp({ prefetch: 0, timeoutMs: 500 })
  for (const offset of range(2)) push(offset, { key: Buffer.of(offset), group: { ...GROUP, keepsLocks: true } })
  await events()
  expect([await events(500), runner.capacity]).toEqual([['JOB_TIMEOUT false', 'JOB_TIMEOUT false'], 5])
  jobs[0]?.resolve()
  expect([await events(), await events(30_000), runner.capacity]).toEqual([['release 0'], ['release 1'], 3])
})

test('a suspect runs alone', async () => {
  const { runner, jobs, push, events } = setUp({ prefetch: 0 })
  push(0)
  await events()
  push(1, { isSuspect: true })
  push(2)
  expect([await events(), runner.capacity]).toEqual([['unstarted 2'], 0])
  jobs[0]?.resolve()
  expect([await events(), runner.capacity]).toEqual([['accept 0', 'isolate 1', 'start 1'], 0])
  jobs[1]?.resolve()
  expect([await events(), runner.capacity]).toEqual([['accept 1'], 3])
})

test.each([false, true])('a suspect does not wait indefinitely for a long job (closing: %s)', async isClosing => {
  const { runner, push, events } = setUp()
  push(0)
  await events()
  push(1, { isSuspect: true })
  if (isClosing) runner.drain()
  expect(await events(isClosing ? 0 : 30_000)).toEqual([isClosing ? 'unstarted 1' : 'start 1'])
})

test('a job waits for the limiter before its timeout begins, and is given back at a lost lock or close', async () => {
  const permits: (() => void)[] = []
  const acquire = (signal: AbortSignal): Promise<void> =>
    Promise.race([untilAborted(signal), new Promise<void>(resolve => permits.push(resolve))])
  const { runner, push, events } = setUp({ timeoutMs: 500, limiter: { acquire } })
  const [, lost] = [push(0), push(1), push(2)]
  expect([await events(), await events(5000)]).toEqual([[], []])
  permits[0]?.()
  runner.onLockLost(lost, new Error('lost'))
  expect([await events(), runner.capacity]).toEqual([['start 0', 'unstarted 1'], 3])
  runner.drain()
  expect(await events()).toEqual(['unstarted 2'])
})

const copy = (await import(new URL('../../src/queue/errors.ts?copy', import.meta.url).href)) as typeof errors
const KAFKA = { group: { ...GROUP, deliveryCountLimit: null, hasJobControl: false } }

test.each([
  ['an error in the last attempt', new Error('x'), { deliveryCount: 3 }, ['failed true', 'release 0']],
  ['an error with an unknown limit', new Error('x'), KAFKA, ['failed null', 'release 0']],
  ["another module copy's RejectError", new copy.RejectError('x'), {}, ['failed true', 'reject 0']],
  ["another module copy's RetryError", new copy.RetryError({ delay: '2s' }), {}, ['release 0 for 2000']],
  ['a past retry time', new errors.RetryError({ runAt: new Date(0) }), {}, ['release 0 for 0']],
  ['a retry time that is too distant', new errors.RetryError({ runAt: 1e15 }), {}, ['failed false', 'release 0']],
  ['a RetryError on Kafka', new errors.RetryError({ delay: 1 }), KAFKA, ['UNSUPPORTED null', 'release 0']]
])('the outcome of %s', async (_, error, fields, expected) => {
  const { push, events } = setUp({ handler: () => Promise.reject(error) })
  push(0, fields)
  expect(await events()).toEqual(expected)
})

test.each([{}, { delay: 1, runAt: 1 }, { runAt: new Date('x') }, { delay: '401 days' }])(
  'RetryError rejects %o',
  options => {
    expect(() => new errors.RetryError(options as errors.RetryOptions)).toThrow(/runAt|delay/)
  }
)

test("a job's id and timestamp come from its headers, if those are valid", async () => {
  const { jobs, push, events } = setUp()
  for (const [offset, text] of ['5', ''].entries())
    push(offset, { headers: [JOB_ID_HEADER, ADDED_HEADER].map(key => ({ key, value: Buffer.from(text) })) })
  await events()
  expect(jobs).toMatchObject([
    { id: '5', timestamp: 5 },
    { id: '0:1', timestamp: 9 }
  ])
})

test('an error text has frames and causes within its limit, and no other properties', () => {
  const root = Object.assign(new Error('root'), { password: 'secret' })
  root.cause = new Error('x'.repeat(10_000), { cause: new AggregateError([root]) })
  const { errorMessage, errorStack } = errorTextOf(root.cause)
  expect(errorMessage).toHaveLength(1024)
  expect(errorStack).toMatch(/^Error: x+\n +at .*Caused by: AggregateError.*Caused by: Error: root/s)
  expect([errorStack.length <= 4096, errorStack.includes('secret')]).toEqual([true, false])
  const unreadable = Object.defineProperty({}, 'message', { get: () => expect.fail('unreadable') })
  expect(['text', undefined, { status: 503 }, unreadable].map(value => errorTextOf(value).errorMessage)).toEqual([
    'text',
    'undefined',
    '{ status: 503 }',
    'the thrown value cannot be converted to text'
  ])
})
