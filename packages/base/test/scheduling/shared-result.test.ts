import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { SharedResult } from '../../src/scheduling/shared-result.ts'

function setup() {
  const clock = new ManualClock()
  const runs: PromiseWithResolvers<string>[] = []
  const compute = (): Promise<string> => {
    const run = Promise.withResolvers<string>()
    runs.push(run)
    return run.promise
  }
  return { clock, runs, shared: new SharedResult({ clock, ttlMs: 1_000, compute }) }
}

test('concurrent callers, and callers within a second, share one result', async () => {
  const { clock, runs, shared } = setup()
  const results = [shared.get(), shared.get()]
  // The cache lifetime starts when the computation finishes.
  clock.advance(5_000)
  results.push(shared.get())
  runs[0]?.resolve('one')
  expect(await Promise.all(results)).toEqual(['one', 'one', 'one'])
  clock.advance(999)
  expect(await shared.get()).toBe('one')
  expect(runs).toHaveLength(1)
  clock.advance(1)
  const again = shared.get()
  runs[1]?.resolve('two')
  expect(await again).toBe('two')
})

test('a failure reaches all waiting callers and is not cached', async () => {
  const { runs, shared } = setup()
  const results = [shared.get(), shared.get()]
  runs[0]?.reject(new Error('boom'))
  for (const each of results) await expect(each).rejects.toThrow('boom')
  const again = shared.get()
  runs[1]?.resolve('two')
  expect(await again).toBe('two')
})

test('an expired result is freed, and a fresh one is kept', async () => {
  const { clock, runs, shared } = setup()
  const first = shared.get()
  runs[0]?.resolve('one')
  await first
  shared.dropExpired()
  expect(await shared.get()).toBe('one')
  clock.advance(1_000)
  shared.dropExpired()
  void shared.get()
  expect(runs).toHaveLength(2)
})
