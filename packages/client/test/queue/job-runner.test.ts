import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { JobRunner, PrefetchEstimator } from '../../src/queue/job-runner.ts'
import { codecOf } from '../../src/queue/options.ts'
import { range } from './fixtures.ts'

test.each([
  [0.01, 256],
  [20, 10],
  [1000, 0]
])('four slots with jobs of %d ms prefetch %d', (durationMs, expected) => {
  const prefetch = new PrefetchEstimator(4, 256)
  expect(prefetch.count).toBe(0)
  for (const _ of range(300)) prefetch.record(durationMs)
  expect(prefetch.count).toBe(expected)
})

/** A runner with one slot, which has finished ten short jobs and is now busy with a long one. */
async function busyRunner(canGiveBack: boolean, prefetch: number | null = null) {
  const clock = new ManualClock()
  const outcomes: string[] = []
  const ignore = (): void => {}
  const runner = new JobRunner<number>({
    clock,
    queue: 'jobs',
    codec: codecOf('json'),
    concurrency: 1,
    prefetch,
    onCompleted: ignore,
    onFailed: ignore,
    onError: ignore,
    handler: ({ offset }) => offset === 10 && new Promise(ignore)
  })
  const push = (offset: number, deliveryCount = 1): void =>
    runner.push({
      partition: 0,
      offset,
      deliveryCount,
      canGiveBack,
      isSuspect: false,
      group: { lockDurationMs: 30_000, deliveryCountLimit: 5, keepsLocks: false, hasJobControl: true },
      isLocked: () => true,
      isolate: async () => {},
      timestamp: 0,
      key: null,
      value: Buffer.from('0'),
      headers: [],
      acknowledge: async outcome => {
        outcomes.push(`${outcome} ${offset}`)
        return { isConfirmed: true }
      }
    })
  for (const offset of range(11)) push(offset)
  await expect.poll(() => outcomes).toHaveLength(10)
  outcomes.length = 0
  return { clock, runner, push, outcomes }
}

test('behind a long job, prefetching stops and the waiting jobs are given back', async () => {
  const { clock, runner, push, outcomes } = await busyRunner(true)
  push(11)
  clock.advance(999)
  expect([runner.capacity, outcomes]).toEqual([11, []])
  clock.advance(1)
  expect([runner.capacity, outcomes]).toEqual([1, ['unstarted 11']])
})

test('a redelivered job never waits for a slot, and pauses prefetching', async () => {
  const { clock, runner, push, outcomes } = await busyRunner(true)
  push(11, 2)
  expect([runner.capacity, outcomes]).toEqual([1, ['unstarted 11']])
  clock.advance(1000)
  expect(runner.capacity).toBe(11)
})

test('if giving back uses an attempt, prefetching is opt-in and prefetched jobs stay', async () => {
  expect((await busyRunner(false)).runner.capacity).toBe(1)
  const { clock, runner, push, outcomes } = await busyRunner(false, 5)
  expect(runner.capacity).toBe(6)
  push(11)
  push(12, 2)
  clock.advance(60_000)
  runner.drain()
  expect([runner.capacity, outcomes]).toEqual([1, []])
})
