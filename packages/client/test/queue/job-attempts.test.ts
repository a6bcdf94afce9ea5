import { AsyncLocalStorage } from 'node:async_hooks'
import { setImmediate as realTurn } from 'node:timers/promises'
import { ADDED_HEADER, JOB_ID_HEADER } from '@streambus/protocol'
import { expect, test, vi } from 'vitest'
import { ManualClock } from '../../../testkit/src/manual-clock.ts'
import { errorTextOf } from '../../src/queue/error-text.ts'
import * as errors from '../../src/queue/errors.ts'
import { HandlerSlices } from '../../src/queue/handler-slices.ts'
import { JobRunner, type JobRunnerOptions } from '../../src/queue/job-runner.ts'
import { codecOf } from '../../src/queue/options.ts'
import { SuspectIsolation } from '../../src/queue/suspect-isolation.ts'
import type { Job } from '../../src/queue/types.ts'
import { LockLostError } from '../../src/share/lock-lost-error.ts'
import type { Delivery, GroupInfo } from '../../src/share/partition-locks.ts'
import { range } from './fixtures.ts'

const GROUP: GroupInfo = { lockDurationMs: 30_000, deliveryCountLimit: 3, keepsLocks: false, hasJobControl: true }

const LAST_SUSPECT = { isSuspect: true, deliveryCount: 3 }

/** What the workers of one process share. */
function newProcess() {
  const clock = Object.assign(new ManualClock(), { nextTurn: (run: () => void) => void setImmediate(run) })
  return { clock, log: [] as string[], slices: new HandlerSlices(clock), isolation: new SuspectIsolation(clock) }
}

/** A runner on a manual clock. By default, each job runs until the test settles its entry in `jobs`. */
function setUp(options: Partial<JobRunnerOptions<unknown>> = {}, shared = newProcess()) {
  const { clock, log, slices, isolation } = shared
  const jobs: (PromiseWithResolvers<void> & Job)[] = []
  const runner = new JobRunner<unknown>({
    clock,
    slices,
    isolation,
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
  return { clock, runner, log, jobs, push, events, shared }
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

test('the event loop runs between the CPU-bound jobs of different workers, which take turns', async () => {
  const handler = (): void => {
    clock.advance(100)
    clock.nextTurn(() => turnCount++)
    turns.push(turnCount)
  }
  const turns: number[] = []
  let turnCount = 0
  const { clock, shared, events } = setUp()
  const workers = range(3).map(() => setUp({ concurrency: 1, handler }, shared))
  for (const offset of range(6)) workers[offset % 3]?.push(offset)
  expect([await events(), turns]).toEqual([range(6).map(offset => `accept ${offset}`), range(6)])
})

test('after a block that outlasted the locks, the worker acquires fewer jobs for a while', async () => {
  const { clock, runner, jobs, push, events } = setUp({ concurrency: 10, prefetch: 0 })
  for (const offset of range(10)) push(offset)
  await events()
  const unblockedMs = clock.monotonicMs.bind(clock)
  vi.spyOn(clock, 'monotonicMs').mockImplementation(() => unblockedMs() + 50_000)
  clock.advance(1000)
  expect(runner.capacity).toBe(2)
  // An idle worker, as during the backoff of those jobs, has no evidence that a higher limit is safe.
  for (const job of jobs) job.resolve()
  await events()
  clock.advance(10_000)
  expect(runner.capacity).toBe(3)
  for (const offset of range(10)) push(offset)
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
  push(1, LAST_SUSPECT)
  await events()
  if (isClosing) runner.drain()
  expect(await events(isClosing ? 0 : 30_000)).toEqual([isClosing ? 'unstarted 1' : 'start 1'])
})

test('the workers of a process isolate one suspect at a time, and a closed worker does not delay the others', async () => {
  const { runner, push, events, shared } = setUp()
  const [second, third] = [setUp({}, shared), setUp({}, shared)]
  push(0, { isSuspect: true })
  second.push(1, { isSuspect: true })
  third.push(2, LAST_SUSPECT)
  expect(await events()).toEqual(['isolate 0', 'start 0'])
  second.runner.drain()
  await second.runner.idle()
  expect(await events()).toEqual(['unstarted 1'])
  runner.abort(new Error('closed'))
  expect(await events()).toEqual(['isolate 2', 'start 2'])
})

test("a suspect's last attempt pauses the other workers for one lock duration, and its own until it ends", async () => {
  const { runner, jobs, push, events, shared } = setUp({ prefetch: 0 })
  const other = setUp({ prefetch: 0 }, shared)
  other.push(0)
  await events()
  push(1, LAST_SUSPECT)
  expect(await events()).toEqual([])
  other.jobs[0]?.resolve()
  expect([await events(), other.runner.capacity]).toEqual([['accept 0', 'isolate 1', 'start 1'], 0])
  expect([await events(30_000), other.runner.capacity, runner.capacity]).toEqual([[], 3, 0])
  jobs[1]?.resolve()
  expect([await events(), runner.capacity]).toEqual([['accept 1'], 3])
})

test('a long suspect with attempts left stalls its worker for one lock duration, and then uses one slot', async () => {
  const { runner, jobs, push, events, shared } = setUp({ concurrency: 2 })
  push(0, { isSuspect: true })
  expect([await events(), await events(30_000), runner.capacity]).toEqual([['isolate 0', 'start 0'], [], 2])
  setUp({}, shared).push(1, LAST_SUSPECT)
  expect([await events(), await events(30_000)]).toEqual([[], ['start 1']])
  push(2)
  push(3)
  expect(await events()).toEqual(['start 2'])
  jobs[0]?.resolve()
  expect(await events()).toEqual(['accept 0', 'start 3'])
})

test('a suspect does not wait for jobs that have no permit, and is isolated only once it has one', async () => {
  const { permits, limiter } = manualLimiter()
  const { push, events } = setUp({ limiter })
  push(0)
  await events()
  push(1, LAST_SUSPECT)
  expect(await events()).toEqual(['unstarted 0'])
  permits[1]?.()
  expect(await events()).toEqual(['isolate 1', 'start 1'])
})

function manualLimiter() {
  const permits: (() => void)[] = []
  const acquire = (signal: AbortSignal): Promise<void> =>
    new Promise(resolve => {
      permits.push(resolve)
      signal.addEventListener('abort', () => resolve())
    })
  return { permits, limiter: { acquire } }
}

test('a job waits for the limiter before its timeout begins, and is given back at a lost lock or close', async () => {
  const { permits, limiter } = manualLimiter()
  const { runner, push, events } = setUp({ timeoutMs: 500, limiter })
  const [, lost] = [push(0), push(1), push(2)]
  expect([await events(), await events(5000)]).toEqual([[], []])
  permits[0]?.()
  runner.onLockLost(lost, new Error('lost'))
  expect([await events(), runner.capacity]).toEqual([['start 0', 'unstarted 1'], 3])
  runner.drain()
  expect(await events()).toEqual(['unstarted 2'])
})

const copy = (await import(new URL('../../src/queue/errors.ts?copy', import.meta.url).href)) as typeof errors
const UNCONFIRMED: Partial<Delivery> = {
  deliveryCount: 3,
  acknowledge: async () => ({ isConfirmed: false, error: new LockLostError('a failover') })
}
const KAFKA = { group: { ...GROUP, deliveryCountLimit: null, hasJobControl: false } }

test.each([
  ['an error in the last attempt', new Error('x'), { deliveryCount: 3 }, ['release 0', 'failed true']],
  ['a last failure that the broker does not confirm', new Error('x'), UNCONFIRMED, ['failed null']],
  ['an error with an unknown limit', new Error('x'), KAFKA, ['failed null', 'release 0']],
  ["another module copy's RejectError", new copy.RejectError('x'), {}, ['reject 0', 'failed true']],
  ["another module copy's RetryError", new copy.RetryError({ delay: '2s' }), {}, ['release 0 for 2000']],
  ['a past retry time', new errors.RetryError({ runAt: new Date(0) }), {}, ['release 0 for 0']],
  ['a retry time that is too distant', new errors.RetryError({ runAt: 1e15 }), {}, ['failed false', 'release 0']],
  ['a RetryError on Kafka', new errors.RetryError({ delay: 1 }), KAFKA, ['UNSUPPORTED null', 'release 0']]
])('the outcome of %s', async (_, error, fields, expected) => {
  const { push, events } = setUp({ handler: () => Promise.reject(error) })
  push(0, fields)
  expect(await events()).toEqual(expected)
})

test.each([{}, { delay: 1, runAt: 1 }, { runAt: new Date('x') }, { runAt: 1_800_000_000 }, { delay: '401 days' }])(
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
