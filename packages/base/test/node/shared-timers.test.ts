import { expect, test } from 'vitest'
import { afterAbout, nodeClock } from '../../src/node/index.ts'
import { expiryOf } from '../../src/node/shared-timers.ts'

test('timers with similar delays expire together, and a cancelled one does not affect the others', async () => {
  const lates = await Promise.all(
    Array.from({ length: 20 }, (_, index) => {
      afterAbout(60 + index, () => expect.unreachable()).cancel()
      return new Promise<number>(resolve => afterAbout(60 + index, resolve))
    })
  )
  // Each expiry measures its lateness once. A pause of this process could spread the timers over more slots.
  expect(new Set(lates).size).toBeLessThan(6)
})

test('a timer can cancel one that expires with it', async () => {
  const runs: string[] = []
  const timers = ['a', 'b'].map(name =>
    afterAbout(50, () => {
      runs.push(name)
      for (const timer of timers) timer.cancel()
    })
  )
  await new Promise(resolve => afterAbout(200, resolve))
  expect(runs).toEqual(['a'])
})

test('a short delay is not shortened', async () => {
  for (let i = 0; i < 5; i++) {
    const startMs = nodeClock.monotonicMs()
    await new Promise(resolve => afterAbout(20, resolve))
    expect(nodeClock.monotonicMs() - startMs).toBeGreaterThan(15)
  }
})

test('multiples of 250 ms share their wakeups, and no timer is more than 25 ms late', () => {
  for (let nowMs = 1_000; nowMs < 1_250; nowMs += 7) {
    for (const delayMs of [50, 100, 130, 250, 1_000, 4_997]) {
      const lateMs = expiryOf(nowMs, delayMs) - nowMs - delayMs
      const slotMs = delayMs % 250 === 0 ? 250 : 50
      expect([expiryOf(nowMs, delayMs) % slotMs, lateMs <= 25, lateMs > 25 - slotMs]).toEqual([0, true, true])
    }
  }
})
