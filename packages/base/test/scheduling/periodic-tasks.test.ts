import { ManualClock } from '@streambus/testkit'
import { describe, expect, test } from 'vitest'
import { AssertionError } from '../../src/assert.ts'
import { PeriodicTasks, type TaskFailure, type TaskSchedule } from '../../src/scheduling/periodic-tasks.ts'
import { sleep } from '../../src/scheduling/wait.ts'

const BUG = new TypeError('a bug')

/** Starts a task with an interval of 10 ms, and records the times at which its runs start. */
function setup(schedule: Partial<TaskSchedule>, run: (clock: ManualClock) => void | Promise<void>) {
  const clock = new ManualClock()
  const originMs = clock.monotonicMs()
  const startsMs: number[] = []
  const failures: TaskFailure[] = []
  const tasks = new PeriodicTasks({ clock, onFailure: failure => void failures.push(failure) })
  const task = tasks.repeat({ name: 'sweep', isCritical: false, intervalMs: 10, ...schedule }, () => {
    startsMs.push(clock.monotonicMs() - originMs)
    return run(clock)
  })
  const advance = async (ms: number): Promise<void> => {
    for (let step = 0; step < ms; step++) {
      clock.advance(1)
      await new Promise(resolve => setImmediate(resolve))
      clock.advance(0)
    }
  }
  return { clock, task, startsMs, failures, advance }
}

function fail(error: Error = BUG): never {
  throw error
}

describe('the schedule', () => {
  test.each<[string, Partial<TaskSchedule>, number, number[]]>([
    ['the interval follows the end of a run', {}, 4, [10, 24, 38]],
    ['a fixed rate includes the run', { isFixedRate: true }, 4, [10, 20, 30, 40]],
    ['runs at a fixed rate do not overlap', { isFixedRate: true }, 25, [10, 35]],
    ['the first delay applies once', { firstDelayMs: 1 }, 4, [1, 15, 29]],
    ['the first run may start at once', { firstDelayMs: 'now' }, 4, [0, 14, 28]]
  ])('%s', async (_, schedule, runMs, expected) => {
    const { startsMs, advance } = setup(schedule, clock => sleep(clock, runMs))
    await advance(40)
    expect(startsMs).toEqual(expected)
  })

  test('a variable interval is read after each run', () => {
    let intervalMs = 1
    const { clock, startsMs } = setup({ intervalMs: () => intervalMs }, () => void (intervalMs *= 2))
    clock.advance(20)
    expect(startsMs).toEqual([1, 3, 7, 15])
  })

  test('runAfter replaces one delay, and waits for the end of a run', async () => {
    const { task, startsMs, advance } = setup({}, clock => sleep(clock, 4))
    task.runAfter(2)
    await advance(3)
    task.runAfter(1)
    await advance(20)
    expect(startsMs).toEqual([2, 7, 21])
  })

  test.each([
    ['between runs', 16],
    ['during a run', 12]
  ])('stop %s leaves no timer, and cannot be undone', async (_, stopMs) => {
    const { clock, task, startsMs, advance } = setup({}, each => sleep(each, 4))
    await advance(stopMs)
    task.stop()
    task.runAfter(1)
    await advance(4)
    expect([startsMs, clock.timerCount]).toEqual([[10], 0])
  })
})

describe('a failure', () => {
  test.each([
    ['an exception', () => fail()],
    ['a rejection', () => Promise.reject(BUG)]
  ])('%s is reported, and the task runs again', async (_, run) => {
    const { failures, advance } = setup({}, run)
    await advance(20)
    expect(failures).toEqual(Array(2).fill({ task: 'sweep', error: BUG, isFatal: false }))
  })

  test.each([
    ['in a critical task', true, BUG],
    ['of an assertion', false, new AssertionError('broken')]
  ])('%s is reported and rethrown, and ends the task', (_, isCritical, error) => {
    const { clock, failures } = setup({ isCritical }, () => fail(error))
    expect(() => clock.advance(10)).toThrow(error)
    expect([failures, clock.timerCount]).toEqual([[{ task: 'sweep', error, isFatal: true }], 0])
  })

  test('after stop is still reported', () => {
    const { clock, task, failures } = setup({}, () => {
      task.stop()
      fail()
    })
    clock.advance(10)
    expect([failures, clock.timerCount]).toEqual([[{ task: 'sweep', error: BUG, isFatal: false }], 0])
  })
})

test('paced work does not overlap, waits for its interval, and has the same policy for failures', async () => {
  const clock = new ManualClock()
  const failures: TaskFailure[] = []
  const tasks = new PeriodicTasks({ clock, onFailure: failure => void failures.push(failure) })
  const offer = tasks.paced({ name: 'sweep', isCritical: false, intervalMs: 10 })
  const startsMs: number[] = []
  for (let ms = 0; ms < 30; ms++) {
    offer(() => (startsMs.push(ms), sleep(clock, 5).then(() => Promise.reject(BUG))))
    clock.advance(1)
    await new Promise(resolve => setImmediate(resolve))
  }
  expect(startsMs).toEqual([0, 15])
  expect(failures).toEqual(startsMs.map(() => ({ task: 'sweep', error: BUG, isFatal: false })))
})
