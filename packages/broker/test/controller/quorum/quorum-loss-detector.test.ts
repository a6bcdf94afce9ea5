import { PauseDetector } from '@streambus/base/scheduling'
import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { QuorumLossDetector } from '../../../src/controller/quorum/quorum-loss-detector.ts'

function watched() {
  const clock = new ManualClock()
  const heard = { lastContactMs: 0 as number | null, mayHaveOthers: true }
  const cutOffMs: number[] = []
  const beganMs = clock.monotonicMs()
  const pauses = new PauseDetector(clock)
  const watch = new QuorumLossDetector({
    clock,
    pauses,
    sessionTimeoutMs: () => 1_500,
    lastContactMs: () => heard.lastContactMs,
    mayHaveOthers: () => heard.mayHaveOthers,
    onQuorumLost: () => void cutOffMs.push(clock.monotonicMs() - beganMs)
  })
  const pass = (ms: number, isHeard: boolean) => {
    for (let i = 0; i < ms; i += 100) {
      clock.advance(100)
      heard.lastContactMs = isHeard ? clock.monotonicMs() : null
      pauses.tick()
      watch.tick()
    }
  }
  return { clock, heard, cutOffMs, pass }
}

test('clients are sent away when others lead in its place, and now and then while that lasts', () => {
  const { cutOffMs, pass } = watched()
  pass(5_000, true)
  pass(1_700, false)
  expect(cutOffMs).toEqual([])
  pass(20_000, false)
  expect(cutOffMs).toEqual([6_800, 8_900, 13_100, 21_500])
  pass(1_000, true)
  pass(2_000, false)
  expect(cutOffMs.at(-1)).toBe(29_500)
})

test('the only one that is left keeps its clients', () => {
  const { heard, cutOffMs, pass } = watched()
  heard.mayHaveOthers = false
  pass(60_000, false)
  expect(cutOffMs).toEqual([])
})

test('a broker that has stood still itself hears the others first', () => {
  const { clock, cutOffMs, pass } = watched()
  pass(5_000, true)
  clock.advance(60_000)
  pass(1_800, false)
  expect(cutOffMs).toEqual([])
  pass(100, false)
  expect(cutOffMs).toEqual([66_900])
})
