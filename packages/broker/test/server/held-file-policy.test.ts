import { DiskError, retryWhileHeld } from '@streambus/base'
import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { HeldFilePolicy } from '../../src/server/wiring/held-file-policy.ts'

const HELD = new DiskError({ code: 'EBUSY', operation: 'unlink', path: '/data/t-0/a.log', mayBeInUse: true })

function newPolicy(): { policy: HeldFilePolicy; clock: ManualClock; blockedMs: () => number } {
  const clock = new ManualClock()
  const policy = new HeldFilePolicy({ clock, onDelayed() {} })
  const fail = (): never => {
    throw HELD
  }
  /** How long one operation on a held file blocks. */
  const blockedMs = (): number => {
    let totalMs = 0
    const sleep = (ms: number): void => {
      totalMs += ms
      clock.advance(ms)
    }
    expect(() => retryWhileHeld(fail, policy.mayWait, sleep)).toThrow(HELD)
    return totalMs
  }
  return { policy, clock, blockedMs }
}

test('a running broker blocks for 15 ms per operation, and for 50 ms per second', () => {
  const { clock, blockedMs } = newPolicy()
  expect(Array.from({ length: 7 }, blockedMs)).toEqual([15, 15, 15, 3, 1, 1, 0])
  clock.advance(1_000)
  expect(blockedMs()).toBe(15)
})

test("it outlasts a scanner's hold on a new file, but does not block again and again for a longer hold", () => {
  const { policy, clock, blockedMs } = newPolicy()
  const blockedAfterWriteMs = (): number => (policy.onWritten(HELD.path), blockedMs())
  expect([blockedAfterWriteMs(), blockedAfterWriteMs()]).toEqual([1_023, 15])
  clock.advance(10_000)
  expect([blockedMs(), blockedAfterWriteMs()]).toEqual([15, 1_023])
})

test('a scanner that holds every file for almost a second soon gets only short waits', () => {
  const { policy, clock } = newPolicy()
  const waitsMs = Array.from({ length: 10 }, () => {
    policy.onWritten(HELD.path)
    let waitedMs = 0
    for (; waitedMs < 900 && policy.mayWait(HELD, 100, waitedMs); waitedMs += 100) clock.advance(100)
    return waitedMs
  })
  expect([waitsMs[0], Math.max(...waitsMs.slice(2))]).toEqual([900, 200])
})

test('all operations of a startup or shutdown share its allowance', () => {
  const { policy, blockedMs } = newPolicy()
  policy.allow(3_000)
  expect(blockedMs()).toBeGreaterThan(2_800)
  expect(blockedMs()).toBeLessThan(200)
})
