import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { BackgroundTasks, lockstepQueue } from '../../src/scheduling/time-slices.ts'

/** A clock that tasks can advance from inside a timer callback. */
class BusyClock extends ManualClock {
  #busyMs = 0

  spend(ms: number): void {
    this.#busyMs += ms
  }

  override monotonicMs(): number {
    return super.monotonicMs() + this.#busyMs
  }
}

function setup() {
  const clock = new BusyClock()
  const errors: unknown[] = []
  const sliced = new BackgroundTasks({ clock, onError: error => void errors.push(error) })
  const done: string[] = []
  /** `count` steps of a millisecond each. */
  function* work(name: string, count: number): Generator<void, void> {
    for (let i = 0; i < count; i++) {
      clock.spend(1)
      done.push(`${name}${i}`)
      yield
    }
  }
  return { clock, sliced, done, errors, work }
}

test('a slice runs for 2 ms, and the next starts 2 ms later', () => {
  const { clock, sliced, done, work } = setup()
  sliced.add('a', work('a', 12))
  expect(done).toEqual([])
  clock.advance(0)
  expect(done.length).toBe(2)
  clock.advance(1)
  expect(done.length).toBe(2)
  clock.advance(1)
  expect(done.length).toBe(4)
  clock.advance(100)
  expect([done.length, clock.timerCount]).toEqual([12, 0])
})

test('tasks run in order and share the budget of a slice', () => {
  const { clock, sliced, done, work } = setup()
  sliced.add('a', work('a', 1))
  sliced.add('b', work('b', 2))
  clock.advance(0)
  expect(done).toEqual(['a0', 'b0'])
  clock.advance(2)
  expect(done.at(-1)).toBe('b1')
})

test('a key cannot be queued again until its task has finished', () => {
  const { clock, sliced, done, work } = setup()
  sliced.add('a', work('a', 7))
  clock.advance(0)
  sliced.add('a', work('x', 2))
  clock.advance(1_000)
  expect([done.length, done.includes('x0')]).toEqual([7, false])
  sliced.add('a', work('x', 2))
  clock.advance(1_000)
  expect(done.length).toBe(9)
})

test('a task that throws is reported and dropped, and the others continue', () => {
  const { clock, sliced, done, errors, work } = setup()
  const boom = new Error('boom')
  function* broken(): Generator<void, void> {
    yield
    throw boom
  }
  sliced.add('broken', broken())
  sliced.add('a', work('a', 1))
  clock.advance(0)
  expect([errors, done]).toEqual([[boom], ['a0']])
})

test('nothing happens after a stop', () => {
  const { clock, sliced, done, work } = setup()
  sliced.add('a', work('a', 20))
  clock.advance(0)
  sliced.stop()
  clock.advance(1_000)
  expect([done.length, clock.timerCount]).toEqual([2, 0])
})

test('a lockstep queue runs every task, at most eight at a time', async () => {
  const enqueue = lockstepQueue(new ManualClock())
  const counts = { running: 0, runningMax: 0, done: 0 }
  function* task() {
    counts.runningMax = Math.max(counts.runningMax, ++counts.running)
    yield () => Promise.resolve()
    counts.running--
    counts.done++
  }
  for (const done of [30, 60]) {
    for (let i = 0; i < 30; i++) enqueue(task())
    await new Promise(resolve => setImmediate(resolve))
    expect(counts).toEqual({ running: 0, runningMax: 8, done })
  }
})
