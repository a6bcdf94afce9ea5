import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { CommitHold, DRAIN_MS_MAX, HOLD_MS_MAX } from '../../../src/coordinator/transaction/commit-hold.ts'

function setup() {
  const clock = new ManualClock()
  const hold = new CommitHold(clock)
  const started: string[] = []
  /** Submits a commit, and returns a function that completes its transaction markers. */
  const commit = (name: string): (() => void) => {
    const { promise, resolve } = Promise.withResolvers<void>()
    void hold.run(name, () => {
      started.push(name)
      return promise
    })
    return resolve
  }
  return { clock, hold, started, commit }
}

const stateOf = (promise: Promise<string>): Promise<string> =>
  Promise.race([promise, new Promise<string>(resolve => void setImmediate(resolve, 'pending'))])

test('a hold waits for earlier commits and delays later ones until its release', async () => {
  const { hold, started, commit } = setup()
  const finish = commit('before')
  const begun = hold.begin('a')
  commit('during')
  expect(await stateOf(begun)).toBe('pending')
  finish()
  expect(await begun).toBe('held')
  expect([await hold.begin('b'), hold.release('b'), started]).toEqual(['busy', false, ['before']])
  expect([hold.release('a'), started]).toEqual([true, ['before', 'during']])
  // The next hold waits for the commit that the last one delayed.
  expect(await stateOf(hold.begin('b'))).toBe('pending')
})

test('a hold that is never released expires, and its release then fails', async () => {
  const { clock, hold, started, commit } = setup()
  await hold.begin('a')
  commit('during')
  clock.advance(HOLD_MS_MAX - 1)
  expect(started).toEqual([])
  clock.advance(1)
  expect([started, hold.release('a')]).toEqual([['during'], false])
})

test('a commit that is stuck does not keep the others waiting', async () => {
  const { clock, hold, started, commit } = setup()
  commit('stuck')
  const begun = hold.begin('a')
  commit('other')
  clock.advance(DRAIN_MS_MAX)
  expect([await begun, started]).toEqual(['not-drained', ['stuck', 'other']])
})

test('a second kind of hold waits for the commits that the first delays, and delays later ones beyond it', async () => {
  const { hold, started, commit } = setup()
  await hold.begin('a')
  const finish = commit('first')
  const begun = hold.begin('b', { holdMsMax: 1, drainMsMax: 1 })
  commit('second')
  expect([hold.release('a'), started, await stateOf(begun)]).toEqual([true, ['first'], 'pending'])
  finish()
  expect([await begun, hold.release('b'), started]).toEqual(['held', true, ['first', 'second']])
})
