import { PauseDetector } from '@streambus/base/scheduling'
import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import type { MemberContext } from '../../src/controller/broker-liveness.ts'
import { Membership, type MembershipOptions } from '../../src/controller/membership.ts'
import { strictTasks } from '../strict-tasks.ts'

/** A sole broker whose ticks only record their times, because its controller is not active. */
function setUp() {
  const clock = new ManualClock()
  const status = { role: 'leader', appliedIndex: 1, commitIndex: 1 }
  const quorum = { isSoleLeader: true, members: [], status, files: null }
  const listeners: (() => void)[] = []
  const store = { knownIndex: 1, image: { brokers: new Map([[1, {}]]) }, onImage: listeners.push.bind(listeners) }
  const tickTimes: number[] = []
  const liveness = {
    pauses: new PauseDetector(clock),
    lastControllerContactMs: () => null,
    resetSessions: (nowMs: number) => void tickTimes.push(nowMs)
  }
  const context = { clock, tasks: strictTasks(clock), quorum, store, queue: {}, sessionTimeoutMs: () => 1000 }
  new Membership(context as unknown as MemberContext, { liveness } as unknown as MembershipOptions).start()
  /** The times of the ticks within the next `ms`. */
  const run = async (ms: number): Promise<number[]> => {
    const startMs = clock.monotonicMs()
    for (let passedMs = 0; passedMs <= ms; passedMs += 50) {
      clock.advance(passedMs === 0 ? 0 : 50)
      for (let i = 0; i < 5; i++) await Promise.resolve()
    }
    return tickTimes.splice(0).map(timeMs => timeMs - startMs)
  }
  const changeMetadata = (): void => {
    store.knownIndex++
    for (const listener of listeners) listener()
  }
  return { quorum, store, run, changeMetadata }
}

test('a sole broker ticks every 250 ms, and at once after a metadata change', async () => {
  const { run, changeMetadata } = setUp()
  expect(await run(650)).toEqual([100, 350, 600])
  changeMetadata()
  expect(await run(300)).toEqual([0, 250])
})

test('with a second broker, or a second member of the quorum, it ticks every 100 ms', async () => {
  const { quorum, store, run, changeMetadata } = setUp()
  await run(150)
  store.image.brokers.set(2, {})
  changeMetadata()
  expect(await run(200)).toEqual([0, 100, 200])
  store.image.brokers.delete(2)
  quorum.isSoleLeader = false
  expect(await run(200)).toEqual([100, 200])
})
