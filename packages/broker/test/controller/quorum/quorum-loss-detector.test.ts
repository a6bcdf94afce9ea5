import { PauseDetector } from '@streambus/base/scheduling'
import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { QuorumLossDetector } from '../../../src/controller/quorum/quorum-loss-detector.ts'

function watched() {
  const clock = new ManualClock()
  const notified = { lastContactMs: 0 as number | null, mayHaveOthers: true }
  const cutOffMs: number[] = []
  const beganMs = clock.monotonicMs()
  const pauses = new PauseDetector(clock)
  const watch = new QuorumLossDetector({
    clock,
    pauses,
    sessionTimeoutMs: () => 1_500,
    lastContactMs: () => notified.lastContactMs,
    mayHaveOthers: () => notified.mayHaveOthers,
    onQuorumLost: () => void cutOffMs.push(clock.monotonicMs() - beganMs)
  })
  const pass = (ms: number, hasContact: boolean) => {
    for (let i = 0; i < ms; i += 100) {
      clock.advance(100)
      notified.lastContactMs = hasContact ? clock.monotonicMs() : null
      pauses.tick()
      watch.tick()
    }
  }
  return { clock, notified, cutOffMs, pass }
}

test('clients are disconnected after the failover, and repeatedly while the quorum is lost', () => {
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

test('the last running broker keeps its clients', () => {
  const { notified, cutOffMs, pass } = watched()
  notified.mayHaveOthers = false
  pass(60_000, false)
  expect(cutOffMs).toEqual([])
})

test('after a process pause, a broker first waits for messages from its peers', () => {
  const { clock, cutOffMs, pass } = watched()
  pass(5_000, true)
  clock.advance(60_000)
  pass(1_800, false)
  expect(cutOffMs).toEqual([])
  pass(100, false)
  expect(cutOffMs).toEqual([66_900])
})
