import { setImmediate } from 'node:timers/promises'
import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { repeating } from '../../src/mirror/workers.ts'
import type { MirrorLink } from '../../src/rpc/mirror/link-shapes.ts'

const link = {} as MirrorLink
const problems = (kind: string) => [{ kind, subject: '', message: '' }]

test('a failing task keeps its last problems for 30 s, and a hanging one delays no other', async () => {
  const clock = new ManualClock()
  let [isFailing, hangingRuns] = [false, 0]
  const task = { intervalMs: 1_000, failure: (error: unknown) => problems((error as Error).message) }
  const worker = repeating(clock, [
    { ...task, run: () => new Promise(() => hangingRuns++) },
    { ...task, run: () => (isFailing ? Promise.reject(new Error('down')) : Promise.resolve(problems('found'))) }
  ])
  for (const [elapsedMs, fails, problem] of [
    [0, false, 'found'],
    [1_000, true, 'found'],
    [29_000, true, 'found'],
    [1_000, true, 'down'],
    [999, false, 'down'],
    [1, false, 'found'],
    [1_000, true, 'found']
  ] as const) {
    isFailing = fails
    clock.advance(elapsedMs)
    worker.tick(link)
    await setImmediate()
    expect(worker.problems(link)).toEqual(problems(problem))
  }
  expect(hangingRuns).toBe(1)
})
