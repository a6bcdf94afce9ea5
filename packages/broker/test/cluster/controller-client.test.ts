import { sleep } from '@streambus/base/scheduling'
import { errorByCode } from '@streambus/protocol'
import { ManualClock } from '@streambus/testkit'
import { expect, test, vi } from 'vitest'
import { ControllerClient, type ControllerClientOptions } from '../../src/cluster/controller-client.ts'
import type { MemberContext } from '../../src/controller/broker-liveness.ts'
import { ProposalRefused } from '../../src/controller/quorum/metadata-stream.ts'
import { yieldToEventLoop } from '../completed.ts'

const REGISTRATION = { nodeId: 1, host: 'n1', port: 9092, rack: null, isClean: true, clusterId: 'cluster' }

/** Registers with a controller whose first response is lost. */
async function register(beforeRetry: () => void): Promise<{ outcome: unknown; attempts: number }> {
  const clock = new ManualClock()
  const lost = new ProposalRefused('NOT_CONTROLLER', 'the response was lost')
  const cluster = { register: vi.fn().mockRejectedValueOnce(lost).mockResolvedValue(undefined) }
  const options = { clock, queue: { isActive: true }, cluster, controller: {}, apis: {}, quorumAdmin: {}, beforeRetry }
  const outcome = new ControllerClient(
    options as unknown as MemberContext,
    options as unknown as ControllerClientOptions
  ).routed.cluster
    .register(REGISTRATION)
    .then(
      () => 'registered',
      (error: unknown) => error
    )
  await new Promise(resolve => setImmediate(resolve))
  clock.advance(1_000)
  return { outcome: await outcome, attempts: cluster.register.mock.calls.length }
}

test('planted: startup fails when the response to its registration is lost', async () => {
  expect(await register(() => {})).toEqual({ outcome: 'registered', attempts: 2 })
})

test('a cancelled startup does not retry its registration', async () => {
  const cancelled = new Error('cancelled')
  const result = await register(() => {
    throw cancelled
  })
  expect(result).toEqual({ outcome: cancelled, attempts: 1 })
})

function clientWith(parts: object): ControllerClient {
  const unused = { cluster: {}, controller: {}, apis: {}, quorumAdmin: {} }
  const options = { clock: new ManualClock(), queue: { isActive: true }, ...unused, ...parts }
  return new ControllerClient(options as unknown as MemberContext, options as unknown as ControllerClientOptions)
}

test('a broker is up to date only once it has applied the index that the controller knows', async () => {
  const applied = Promise.withResolvers<void>()
  const store = { reached: (index: number) => (index < 9 ? Promise.resolve() : applied.promise) }
  const results: boolean[] = []
  const client = clientWith({ store, apis: { catchUp: async () => 9 } })
  void client.isUpToDate().then(result => results.push(result))
  await yieldToEventLoop()
  expect(results).toEqual([])
  applied.resolve()
  await yieldToEventLoop()
  expect(results).toEqual([true])
})

test('an election or a reassignment that no controller decides returns NOT_CONTROLLER for each partition', async () => {
  const reject = (): Promise<never> => Promise.reject(new ProposalRefused('NOT_CONTROLLER', 'the response was lost'))
  const { cluster } = clientWith({ cluster: { electLeaders: reject, reassign: reject } }).routed
  const partitions = [0, 1].map(index => ({ topicId: 'T', index, replicas: [1] }))
  expect(await cluster.electLeaders(partitions, false)).toEqual(['NOT_CONTROLLER', 'NOT_CONTROLLER'])
  expect(await cluster.reassign(partitions)).toEqual(['NOT_CONTROLLER', 'NOT_CONTROLLER'])
})

/** A broker that is not the active controller. Each RPC takes 1 ms. `isCommitAt` gives the other commands' commits. */
function contendedClient(isCommitAt: (ms: number) => boolean) {
  const clock = new ManualClock()
  const counts = { attempts: 0, commits: 0 }
  let index = 0
  const call = async (_to: string, name: string, args: readonly unknown[]): Promise<unknown> => {
    await sleep(clock, 1)
    if (name === 'catchUp') return { answer: index, index }
    counts.attempts++
    const isUnchanged = args[1] === index
    if (isUnchanged) [index, counts.commits] = [index + 1, counts.commits + 1]
    return { answer: isUnchanged, index }
  }
  const client = clientWith({
    clock,
    queue: { isActive: false },
    network: { calls: { call } },
    store: { reached: async () => {} },
    liveness: { remoteLeader: () => '2-d' }
  })
  const execute = (): Promise<string> =>
    client.routed.controller.execute<string>(
      'alter_acls',
      () => ({ records: [{ type: 'producer-ids', next: 1 }], respond: () => 'committed' }),
      ({ errorCode }) => errorByCode(errorCode).name
    )
  /** Advances the time until `work` settles, and returns its result and duration. */
  const run = async <T>(work: Promise<T>): Promise<{ result: T | undefined; elapsedMs: number }> => {
    let result: T | undefined
    void work.then(value => (result = value))
    let elapsedMs = 0
    for (await yieldToEventLoop(); result === undefined && elapsedMs < 40_000; await yieldToEventLoop()) {
      if (isCommitAt(++elapsedMs)) index++
      clock.advance(1)
    }
    return { result, elapsedMs }
  }
  return { client, counts, execute, run }
}

test('a command that always conflicts backs off, and fails with a retriable error after 30 s', async () => {
  const { counts, execute, run } = contendedClient(() => true)
  const { result, elapsedMs } = await run(execute())
  expect([result, Math.floor(elapsedMs / 100), counts.commits]).toEqual(['REQUEST_TIMED_OUT', 300, 0])
  // Without a backoff, there would be 15,000.
  expect(counts.attempts).toBeLessThan(4_000)
})

test.each([
  ['a gap of 2 ms in every 52', (ms: number) => ms % 52 < 50],
  ['no gap for 25 s', (ms: number) => ms < 25_000]
])('a command commits once under metadata traffic with %s', async (_, isCommitAt) => {
  const { counts, execute, run } = contendedClient(isCommitAt)
  expect([(await run(execute())).result, counts.commits]).toEqual(['committed', 1])
})

test('concurrent commands, which conflict with each other, all commit', async () => {
  const { counts, execute, run } = contendedClient(() => false)
  const { result } = await run(Promise.all(Array.from({ length: 100 }, execute)))
  expect([new Set(result), counts.commits]).toEqual([new Set(['committed']), 100])
})

test('shutdown ends the retries of a conflicting command', async () => {
  const { client, execute, run } = contendedClient(ms => {
    if (ms === 1_000) client.stop()
    return true
  })
  const { result, elapsedMs } = await run(execute())
  expect([result, Math.floor(elapsedMs / 100)]).toEqual(['NOT_CONTROLLER', 10])
})
