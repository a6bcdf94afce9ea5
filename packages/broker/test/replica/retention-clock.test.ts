import { ManualClock } from '@streambus/testkit'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { type ClockCheckpoint, RetentionClock } from '../../src/replica/retention-clock.ts'

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS
const DAY_MS = 24 * HOUR_MS
const LIMITS = { jumpMs: 10 * MINUTE_MS, confirmMs: HOUR_MS }
/** A clock jump may be accepted this much later than its configured wait. */
const LATE_MS = HOUR_MS / 64 + 2 * MINUTE_MS

interface Given {
  readonly lastTrustedMs?: number
  readonly checkpoint?: ClockCheckpoint
  readonly limits?: Partial<typeof LIMITS>
  readonly clock?: ManualClock
  readonly agreedMs?: (wallMs: number) => number
}

function setup(options: Given = {}) {
  const clock = options.clock ?? new ManualClock()
  const { lastTrustedMs: trustedMs, checkpoint = null } = options
  const events: string[] = []
  const steps: number[][] = []
  let behindMs = Number.NaN
  const retention = new RetentionClock({
    clock,
    agreedMs: options.agreedMs,
    limits: () => ({ ...LIMITS, ...options.limits }),
    checkpoint:
      trustedMs === undefined
        ? checkpoint
        : { trustedMs, runningMs: 0, minimumOffsets: [{ sinceMs: 0, offsetMs: trustedMs }] },
    reporter: {
      stepped(direction, wallMs, expectedMs) {
        events.push(direction)
        steps.push([wallMs, expectedMs])
      },
      trusted: () => void events.push('trusted'),
      behind: ms => void (behindMs = ms)
    }
  })
  /** Advances the time, and reads the retention clock once a minute. Housekeeping reads it more often. */
  const pass = (ms: number): void => {
    for (let left = ms; left > 0; left -= MINUTE_MS) {
      clock.advance(Math.min(left, MINUTE_MS))
      retention.nowMs()
    }
  }
  return { clock, retention, events, steps, pass, behind: () => behindMs }
}

test('the first reading of the cluster time is not a jump', () => {
  const clock = new ManualClock()
  const agreed = { aheadMs: 0 }
  const { retention, events, behind } = setup({ clock, agreedMs: wallMs => wallMs + agreed.aheadMs })
  agreed.aheadMs = -HOUR_MS
  expect(retention.nowMs()).toBe(clock.wallMs() - HOUR_MS)
  expect([events, behind()]).toEqual([[], HOUR_MS])
  agreed.aheadMs = HOUR_MS
  expect(retention.nowMs()).toBe(clock.wallMs() - HOUR_MS)
  expect(events).toEqual(['forward'])
})

describe('a jump of the wall clock', () => {
  test('forward is accepted when it has lasted, and reported once with both times', () => {
    const { clock, retention, events, steps, pass, behind } = setup()
    pass(5 * MINUTE_MS)
    const before = clock.wallMs()
    clock.jumpWall(365 * DAY_MS)
    expect(retention.nowMs()).toBe(before)
    pass(HOUR_MS - MINUTE_MS)
    expect(retention.nowMs()).toBe(before + HOUR_MS - MINUTE_MS)
    expect([events, steps, behind()]).toEqual([['forward'], [[before + 365 * DAY_MS, before]], 365 * DAY_MS])
    pass(LATE_MS)
    expect(retention.nowMs()).toBe(clock.wallMs())
    expect([events, behind()]).toEqual([['forward', 'trusted'], 0])
  })

  test('forward is ignored if it is reverted', () => {
    const { clock, retention, events, pass } = setup()
    const start = clock.wallMs()
    clock.jumpWall(DAY_MS)
    pass(HOUR_MS - 2 * MINUTE_MS)
    clock.jumpWall(-DAY_MS)
    pass(MINUTE_MS)
    clock.jumpWall(DAY_MS)
    pass(10 * MINUTE_MS)
    expect(retention.nowMs()).toBe(start + HOUR_MS + 9 * MINUTE_MS)
    expect(events).toEqual(['forward', 'trusted', 'forward'])
  })

  test('backward is accepted at once, and the jump back takes an hour', () => {
    const { clock, retention, events, steps, pass } = setup()
    pass(MINUTE_MS)
    const before = clock.wallMs()
    clock.jumpWall(-DAY_MS)
    expect(retention.nowMs()).toBe(before - DAY_MS)
    expect(steps).toEqual([[before - DAY_MS, before]])
    clock.jumpWall(DAY_MS)
    expect(retention.nowMs()).toBe(before - DAY_MS)
    pass(HOUR_MS + LATE_MS)
    expect(retention.nowMs()).toBe(clock.wallMs())
    expect(events).toEqual(['backward', 'forward', 'trusted'])
  })

  test('of less than the limit is followed, but many of them are one large one', () => {
    const { clock, retention, events, pass } = setup()
    clock.jumpWall(9 * MINUTE_MS)
    expect(retention.nowMs()).toBe(clock.wallMs())
    pass(MINUTE_MS)
    clock.jumpWall(9 * MINUTE_MS)
    expect(retention.nowMs()).toBe(clock.wallMs() - 18 * MINUTE_MS)
    expect(events).toEqual(['forward'])
  })

  test('is always accepted if the wait is 0', () => {
    const { clock, retention } = setup({ limits: { confirmMs: 0 } })
    clock.jumpWall(DAY_MS)
    expect(retention.nowMs()).toBe(clock.wallMs())
  })

  test('counts from its first reading, however late that is', () => {
    const { clock, retention } = setup()
    retention.nowMs()
    clock.advance(3 * HOUR_MS)
    clock.jumpWall(DAY_MS)
    expect(retention.nowMs()).toBe(clock.wallMs() - DAY_MS)
  })
})

describe('at a start', () => {
  test('a machine that was off for a month is accepted after an hour', () => {
    const clock = new ManualClock()
    const off = clock.wallMs() - 30 * DAY_MS
    const { retention, events, steps, pass } = setup({ clock, lastTrustedMs: off })
    expect(retention.nowMs()).toBe(off)
    expect([events, steps]).toEqual([['off'], [[clock.wallMs(), off]]])
    pass(30 * MINUTE_MS)
    expect(retention.nowMs()).toBe(off + 30 * MINUTE_MS)
    pass(30 * MINUTE_MS + LATE_MS)
    expect(retention.nowMs()).toBe(clock.wallMs())
  })

  test('a jump is distinguished from downtime, also when it follows downtime', () => {
    const clock = new ManualClock()
    const { retention, events, steps, pass } = setup({ clock, lastTrustedMs: clock.wallMs() - DAY_MS })
    pass(10 * MINUTE_MS)
    const before = clock.wallMs()
    clock.jumpWall(HOUR_MS)
    retention.nowMs()
    expect(events).toEqual(['off', 'forward'])
    expect(steps[1]).toEqual([before + HOUR_MS, before])
    pass(2 * HOUR_MS + LATE_MS)
    clock.jumpWall(DAY_MS)
    retention.nowMs()
    expect(events).toEqual(['off', 'forward', 'trusted', 'forward'])
  })

  test('a short stop and an unknown last time are accepted at once, an earlier clock too', () => {
    const clock = new ManualClock()
    for (const lastTrustedMs of [clock.wallMs() - 9 * MINUTE_MS, clock.wallMs() + 1, undefined]) {
      const { retention, events } = setup({ clock, ...(lastTrustedMs === undefined ? {} : { lastTrustedMs }) })
      expect([retention.nowMs(), events]).toEqual([clock.wallMs(), []])
    }
    const { retention, events } = setup({ clock, lastTrustedMs: clock.wallMs() + DAY_MS })
    expect([retention.nowMs(), events]).toEqual([clock.wallMs(), ['backward']])
  })
})

describe('across restarts', () => {
  const restart = ({ clock, retention }: ReturnType<typeof setup>, downMs: number) => {
    const next = setup({ clock: new ManualClock(clock.wallMs() + downMs), checkpoint: retention.checkpoint() })
    next.retention.nowMs()
    return next
  }

  test('short runs add up to confirm a downtime, and to make a periodic task due', () => {
    const second = restart(setup(), 10 * DAY_MS)
    second.pass(45 * MINUTE_MS)
    const third = restart(second, 10 * DAY_MS)
    expect(third.clock.wallMs() - third.retention.nowMs()).toBe(20 * DAY_MS)
    expect(third.retention.msUntilNext(HOUR_MS)).toBe(15 * MINUTE_MS)
    third.pass(15 * MINUTE_MS + LATE_MS)
    expect(third.clock.wallMs() - third.retention.nowMs()).toBe(10 * DAY_MS)
  })

  test('a wrong clock that is corrected during a downtime is never trusted', () => {
    const first = setup()
    const second = restart(first, 365 * DAY_MS)
    second.pass(50 * MINUTE_MS)
    const third = restart(second, -365 * DAY_MS)
    third.pass(2 * HOUR_MS)
    expect(third.retention.nowMs()).toBe(first.clock.wallMs() + 170 * MINUTE_MS)
  })

  test('an age in running time is never too high, and stays close with any number of restarts', async () => {
    const run = fc.record({
      minutes: fc.integer({ min: 2, max: 90 }),
      downMs: fc.constantFrom(0, 5_000, HOUR_MS, 30 * DAY_MS)
    })
    await fc.assert(
      fc.property(fc.array(run, { minLength: 1, maxLength: 400, size: 'max' }), runs => {
        let [current, runningMs] = [setup(), 0]
        const events = runs.map(({ minutes, downMs }) => {
          const event = { wallMs: current.clock.wallMs() + MINUTE_MS, atRunningMs: runningMs + MINUTE_MS }
          current.pass(minutes * MINUTE_MS)
          runningMs += minutes * MINUTE_MS
          current = restart(current, downMs)
          return event
        })
        expect(current.retention.checkpoint().minimumOffsets.length).toBeLessThan(132)
        for (const { wallMs, atRunningMs } of events) {
          const ratio = current.retention.runningMsSince(wallMs) / (runningMs - atRunningMs)
          expect(ratio).toBeLessThanOrEqual(1)
          expect(ratio).toBeGreaterThan(0.7)
        }
      }),
      { numRuns: 10 }
    )
  })
})

test('the retention time is never ahead of the wall clock or of a lasting jump, and eventually catches up', async () => {
  const step = fc.record({
    jumpMs: fc.constantFrom(0, 0, 0, -DAY_MS, DAY_MS, 9 * MINUTE_MS, -9 * MINUTE_MS, 11 * MINUTE_MS),
    passMs: fc.integer({ min: 1, max: 40 }).map(minutes => minutes * MINUTE_MS)
  })
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 20 }), steps => {
      const { clock, retention } = setup()
      const seen: { atMs: number; offsetMs: number }[] = []
      const checkBounds = (): void => {
        const [atMs, wallMs, nowMs] = [clock.monotonicMs(), clock.wallMs(), retention.nowMs()]
        seen.push({ atMs, offsetMs: wallMs - atMs })
        expect(nowMs).toBeLessThanOrEqual(wallMs)
        // The minimum offset of the wall clock from the monotonic clock, starting at the last reading up to `sinceMs`.
        const slowestSince = (sinceMs: number): number => {
          const first = seen.findLastIndex(each => each.atMs <= sinceMs)
          return Math.min(...seen.slice(Math.max(0, first)).map(({ offsetMs }) => offsetMs))
        }
        expect(nowMs - atMs).toBeLessThanOrEqual(slowestSince(atMs - HOUR_MS) + LIMITS.jumpMs)
        expect(nowMs - atMs).toBeGreaterThanOrEqual(slowestSince(atMs - HOUR_MS - LATE_MS))
      }
      checkBounds()
      for (const { jumpMs, passMs } of steps) {
        clock.jumpWall(jumpMs)
        checkBounds()
        for (let left = passMs; left > 0; left -= MINUTE_MS) {
          clock.advance(MINUTE_MS)
          checkBounds()
        }
      }
    }),
    { numRuns: 60 }
  )
})
