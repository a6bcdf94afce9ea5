import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { codecOf } from '../../src/queue/codecs.ts'
import { JobRunner } from '../../src/queue/job-runner.ts'
import { Prefetch } from '../../src/queue/prefetch.ts'
import { range } from './fixtures.ts'

test.each([
  [0.01, 256],
  [20, 10],
  [1000, 0]
])('four slots with jobs of %d ms prefetch %d', (durationMs, expected) => {
  const prefetch = new Prefetch(4, 256)
  expect(prefetch.count).toBe(0)
  for (const _ of range(300)) prefetch.record(durationMs)
  expect(prefetch.count).toBe(expected)
})

test('behind a long job, prefetching stops and only first attempts are released', async () => {
  const clock = new ManualClock()
  const outcomes: string[] = []
  const ignore = (): void => {}
  const runner = new JobRunner<number>({
    clock,
    queue: 'jobs',
    codec: codecOf('json'),
    concurrency: 1,
    prefetch: 5,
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
      timestamp: 0,
      key: null,
      value: Buffer.from('0'),
      headers: [],
      acknowledge: async outcome => {
        outcomes.push(`${outcome} ${offset}`)
        return { isConfirmed: true }
      }
    })
  for (const offset of range(12)) push(offset)
  push(12, 2)
  await expect.poll(() => outcomes).toHaveLength(10)
  expect(runner.capacity).toBe(6)
  clock.advance(4000)
  expect([runner.capacity, outcomes.length]).toEqual([1, 10])
  clock.advance(3000)
  expect(outcomes.slice(10)).toEqual(['release 11'])
})
