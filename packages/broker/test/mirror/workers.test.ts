import { setImmediate } from 'node:timers/promises'
import { AssertionError } from '@streambus/base'
import type { PeriodicTasks } from '@streambus/base/scheduling'
import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { repeating } from '../../src/mirror/workers.ts'
import type { MirrorLink } from '../../src/rpc/mirror/link-shapes.ts'
import { strictTasks } from '../strict-tasks.ts'

const link = {} as MirrorLink
const problems = (kind: string) => [{ kind, subject: '', message: '' }]

test('a failing task keeps its last problems for 30 s, and a hanging one delays no other', async () => {
  const clock = new ManualClock()
  let [isFailing, hangingRuns] = [false, 0]
  const task = { intervalMs: 1_000, failure: (error: unknown) => problems((error as Error).message) }
  const worker = repeating({ clock, tasks: strictTasks(clock) }, [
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

test('a failed assertion is a fatal failure of the task, and not a problem of the mirror', async () => {
  const clock = new ManualClock()
  const error = new AssertionError('a bug')
  const reported = Promise.withResolvers()
  const paced = (schedule: Parameters<PeriodicTasks['paced']>[0]) => (run: () => Promise<unknown>) =>
    void run().catch(failure => reported.resolve({ ...schedule, failure }))
  repeating({ clock, tasks: Object.assign(strictTasks(clock), { paced }) }, [
    { intervalMs: 1, run: () => Promise.reject(error), failure: () => [] }
  ]).tick(link)
  expect(await reported.promise).toEqual({ name: 'mirror', isCritical: true, intervalMs: 1, failure: error })
})
