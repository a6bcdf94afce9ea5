import type { Clock, DiskWork } from '@streambus/base'
import { runInLockstep, runSliced, slicedResult } from '@streambus/base/scheduling'
import { Errors, produceApi } from '@streambus/protocol'
import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { batchOf, type DataPlane, openDataPlane } from './data-plane.ts'

/** A clock that advances by 1 ms at each reading, so that a time slice fits about 20 steps. */
function busyClock(time: ManualClock): Clock {
  let busyMs = 0
  return {
    monotonicMs: () => time.monotonicMs() + busyMs++,
    wallMs: () => time.wallMs(),
    after: (delayMs, run) => time.after(delayMs, run)
  }
}

function* steps(count: number, done: number[]): Generator<void, void> {
  for (let i = 0; i < count; i++) {
    done.push(i)
    yield
  }
}

test('short work runs synchronously, long work in time slices, and the promise resolves after the last', async () => {
  const time = new ManualClock()
  const done: number[] = []
  expect(runSliced(busyClock(time), steps(5, done))).toBe(null)
  expect([done.length, time.timerCount]).toEqual([5, 0])
  done.length = 0
  let isOver = false
  const rest = runSliced(busyClock(time), steps(50, done))?.then(() => (isOver = true))
  expect(done.length).toBeGreaterThan(0)
  expect(done.length).toBeLessThanOrEqual(20)
  await Promise.resolve()
  expect(isOver).toBe(false)
  time.advance(0)
  await rest
  expect([done.length, isOver]).toEqual([50, true])
})

test('an exception in any step rejects the promise', async () => {
  const time = new ManualClock()
  function* broken(count: number): Generator<void, void> {
    yield* steps(count, [])
    throw new Error('boom')
  }
  expect(() => runSliced(busyClock(time), broken(1))).toThrow('boom')
  const later = runSliced(busyClock(time), broken(50))
  time.advance(10)
  await expect(later).rejects.toThrow('boom')
})

test('the slice length is configurable, and work may return a result', async () => {
  const time = new ManualClock()
  const done: number[] = []
  function* work(count: number): Generator<void, string> {
    yield* steps(count, done)
    return 'result'
  }
  const small = await slicedResult(busyClock(time), work(3), 5)
  expect([small, done.length, time.timerCount]).toEqual(['result', 3, 0])
  done.length = 0
  const large = slicedResult(busyClock(time), work(30), 5)
  expect(done.length).toBeLessThanOrEqual(5)
  time.advance(0)
  expect(await large).toBe('result')
  expect(done.length).toBe(30)
  // oxlint-disable-next-line require-yield -- it fails before
  const broken = function* (): Generator<void, string> {
    throw new Error('boom')
  }
  await expect(slicedResult(busyClock(time), broken(), 5)).rejects.toThrow('boom')
})

function produce(plane: DataPlane, topic: string) {
  const topicData = [{ name: topic, partitionData: [{ index: 0, records: batchOf(['x']) }] }]
  return plane.inject(produceApi, 9, { transactionalId: null, acks: -1, timeoutMs: 1000, topicData })
}

test('creating a topic with many partitions does not block other requests, and responds once all are open', async () => {
  const time = new ManualClock()
  const plane = await openDataPlane({ turns: busyClock(time) })
  await plane.createTopic('small')
  let hasResponded = false
  const creation = plane.createTopic('large', 100).then(() => (hasResponded = true))
  await plane.settle()
  expect([hasResponded, plane.partitions.find('large', 0) === undefined]).toEqual([false, false])
  expect(plane.partitions.find('large', 99)).toBe(undefined)
  const other = produce(plane, 'small')
  await plane.settle()
  expect(other.body?.responses[0]?.partitionResponses[0]?.errorCode).toBe(Errors.NONE.code)
  expect(hasResponded).toBe(false)
  time.advance(100)
  await creation
  expect(plane.partitions.find('large', 99)).toBeDefined()
  expect([...plane.partitions.all()].length).toBe(101)
})

test('a time-sliced deletion hides the topic immediately, and a shutdown stops the remaining steps', async () => {
  const time = new ManualClock()
  const plane = await openDataPlane({ turns: busyClock(time) })
  const creation = plane.createTopic('t', 60)
  await plane.settle()
  time.advance(100)
  await creation
  const deletion = plane.controller.deleteTopic(plane.controller.image.topicByName('t')?.id ?? '')
  await plane.settle()
  expect([[...plane.partitions.all()].length, plane.partitions.find('t', 59)]).toEqual([0, undefined])
  const left = (): number => plane.disk.list('/data').filter(({ name }) => name.startsWith('t-')).length
  const before = left()
  expect(before).toBeGreaterThan(0)
  plane.partitions.close(false)
  time.advance(100)
  await deletion
  expect(left()).toBe(before)
})

test('generators advance in lockstep, wait concurrently, and receive their errors', async () => {
  const seen: string[] = []
  const ends: (() => void)[] = []
  const wait = (): Promise<void> => new Promise(resolve => void ends.push(resolve))
  function* work(name: string): DiskWork {
    seen.push(`${name}1`)
    yield wait
    seen.push(`${name}2`)
    try {
      yield () => (name === 'b' ? Promise.reject(new Error('planted')) : wait())
      seen.push(`${name}3`)
    } catch (error) {
      seen.push(String(error))
    }
  }
  const done = runInLockstep(new ManualClock(), [work('a'), work('b')])
  for (const underWay of [2, 1]) {
    await new Promise(setImmediate)
    expect(ends.length).toBe(underWay)
    for (const end of ends.splice(0)) end()
  }
  await done
  expect(seen).toEqual(['a1', 'b1', 'a2', 'b2', 'a3', 'Error: planted'])
  function* failing(): DiskWork {
    yield () => Promise.reject(new Error('planted'))
  }
  await expect(runInLockstep(new ManualClock(), [failing()])).rejects.toThrow('planted')
})
