import { ManualClock } from '@streambus/testkit'
import { describe, expect, test } from 'vitest'
import { ClusterClock } from '../../src/cluster/cluster-clock.ts'
import { strictTasks } from '../strict-tasks.ts'

const HOUR_MS = 3_600_000

/** A broker whose peers' clocks are ahead of the true time by these amounts. Null is a peer that does not respond. */
async function withPeerClocks(others: readonly (number | null)[], ownMs = 0) {
  const machine = new ManualClock()
  const rightMs = (): number => machine.wallMs()
  const apart: number[] = []
  const aheads = new Map(others.map((aheadMs, i) => [i + 2, aheadMs]))
  const own = { ahead: ownMs }
  const clock = new ClusterClock({
    tasks: strictTasks(machine),
    clock: {
      monotonicMs: () => machine.monotonicMs(),
      after: (ms, run) => machine.after(ms, run),
      wallMs: () => rightMs() + own.ahead
    },
    others: () => [...aheads.keys()],
    async fetchWallClock(id) {
      const aheadMs = aheads.get(id) ?? null
      return aheadMs === null ? null : rightMs() + aheadMs
    },
    fetchUptime: async id => id * 1e6,
    onClockSkew: ms => void apart.push(ms)
  })
  await clock.start()
  const pass = async (ms: number): Promise<void> => {
    for (let left = ms; left > 0; left -= 1_000) {
      machine.advance(1_000)
      for (let i = 0; i < 10; i++) await Promise.resolve()
    }
  }
  /** How far the cluster clock is ahead of the true time: for timestamps, and for retention. */
  const aheadMs = (): number[] => [clock.wallMs() - rightMs(), clock.retentionTimeMs(rightMs() + own.ahead) - rightMs()]
  return { clock, rightMs, aheads, own, apart, pass, aheadMs }
}

describe('the cluster time', () => {
  test('the uptime restarts when the only peer corrects a clock that was behind', async () => {
    const { clock, aheads, pass } = await withPeerClocks([-HOUR_MS])
    await pass(60_000)
    aheads.set(2, 0)
    await pass(20_000)
    expect(clock.uptimeMs()).toBeLessThan(20_000)
  })

  test('a peer gets no uptime that began before the jump of the local clock', async () => {
    for (const peers of [[], [0, 0]]) {
      const { clock, own, pass } = await withPeerClocks(peers)
      await pass(60_000)
      expect(clock.uptimeForPeerMs()).toBeGreaterThanOrEqual(60_000)
      own.ahead = HOUR_MS
      expect(clock.uptimeForPeerMs()).toBe(0)
    }
  })

  test('a new broker continues the longest uptime of its peers that have the same time', async () => {
    const { clock, pass } = await withPeerClocks([0, 0, -HOUR_MS])
    await pass(2_000)
    expect(clock.uptimeMs()).toBe(3e6 + 2_000)
  })

  test('the uptime restarts when clocks that were behind are corrected, so that new offsets do not look old', async () => {
    const { clock, aheads, own, pass } = await withPeerClocks([-HOUR_MS, -HOUR_MS], -HOUR_MS)
    await pass(20_000)
    own.ahead = 0
    aheads.set(2, 0).set(3, 0)
    await pass(30_000)
    expect(clock.uptimeMs()).toBeLessThanOrEqual(30_000)
  })

  test.each([
    ['alone: its own', [], HOUR_MS, [HOUR_MS, HOUR_MS]],
    ['of two the earlier one, for what is deleted', [0], HOUR_MS, [HOUR_MS, 0]],
    ['of two the earlier one, also when that is its own', [HOUR_MS], 0, [0, 0]],
    ['of three: one that is ahead does not count', [0, 0], HOUR_MS, [0, 0]],
    ['of three: nor one that is behind', [0, 0], -HOUR_MS, [0, 0]],
    ['of three: nor others that are wrong in both directions', [HOUR_MS, -HOUR_MS], 0, [0, 0]],
    ['of three, one away: as of two', [0, null], HOUR_MS, [HOUR_MS, 0]],
    ['of four, two ahead: nothing is deleted by them', [HOUR_MS, 0, 0], HOUR_MS, [HOUR_MS, 0]],
    ['of five: two that are ahead do not count', [HOUR_MS, 0, 0, 0], HOUR_MS, [0, 0]],
    ['a difference of seconds is none', [0, 0], 5_000, [5_000, 5_000]]
  ])('%s', async (_name, others, ownMs, expected) => {
    const { aheadMs } = await withPeerClocks(others, ownMs)
    expect(aheadMs()).toEqual(expected)
  })

  test.each([
    ['is not held back, or it would refuse clients that are right', -HOUR_MS, 0, 0],
    ['is ahead with its own clock', 0, HOUR_MS, HOUR_MS],
    ['is not behind the others', 0, -HOUR_MS, 0]
  ])('in logs %s', async (_name, othersMs, ownMs, expected) => {
    const { clock, rightMs } = await withPeerClocks([othersMs, othersMs], ownMs)
    expect(clock.logClock.wallMs() - rightMs()).toBe(expected)
  })

  test('keeps running while the peers are down, and follows them when they return', async () => {
    const { aheads, own, pass, aheadMs, apart } = await withPeerClocks([0, 0], HOUR_MS)
    for (const id of aheads.keys()) aheads.set(id, null)
    await pass(2 * HOUR_MS)
    expect(aheadMs()).toEqual([0, 0])
    own.ahead = 0
    for (const id of aheads.keys()) aheads.set(id, 0)
    await pass(20_000)
    expect(aheadMs()).toEqual([0, 0])
    expect(apart).toEqual([HOUR_MS, 0])
  })

  test('forgets a removed broker, and polls a new one at once', async () => {
    const { aheads, pass, aheadMs } = await withPeerClocks([0], HOUR_MS)
    aheads.clear()
    await pass(10_000)
    expect(aheadMs()).toEqual([HOUR_MS, HOUR_MS])
    aheads.set(7, 0)
    await pass(11_000)
    expect(aheadMs()).toEqual([HOUR_MS, 0])
  })
})

test('a start does not wait for a broker that hangs', async () => {
  const machine = new ManualClock()
  const clock = new ClusterClock({
    clock: machine,
    tasks: strictTasks(machine),
    others: () => [2],
    fetchWallClock: () => new Promise(() => {}),
    fetchUptime: async () => null,
    onClockSkew() {}
  })
  const started = clock.start()
  machine.advance(500)
  await started
  clock.stop()
})

test("it defers work to the turn of the broker's clock, which a simulation controls", () => {
  const turns: (() => void)[] = []
  const clock = Object.assign(new ManualClock(), { nextTurn: (run: () => void) => void turns.push(run) })
  const run = (): void => {}
  new ClusterClock({
    clock,
    tasks: strictTasks(clock),
    others: () => [],
    fetchWallClock: async () => null,
    fetchUptime: async () => null,
    onClockSkew() {}
  }).nextTurn(run)
  expect(turns).toEqual([run])
})
