import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { CommitSample } from '../../../src/cluster-view/lag/burrow.ts'
import { CommitWindow, WINDOW_WIDTH_MS } from '../../../src/cluster-view/lag/commit-window.ts'

const commits = fc.array(
  fc.record({ offset: fc.nat(100), ms: fc.nat(30), lag: fc.oneof(fc.nat(50), fc.constant(null)) }),
  { maxLength: 40 }
)

test('a window holds the last commits; a commit within the minimum distance replaces the previous one', async () => {
  await fc.assert(
    fc.property(commits, fc.integer({ min: 1, max: 6 }), fc.nat(20), (all, commitsMax, minDistanceMs) => {
      const window = new CommitWindow({ commitsMax, minDistanceMs })
      const list: CommitSample[] = []
      let timeMs = 0
      for (const { offset, ms, lag } of all) {
        timeMs += ms
        const before = list.at(-1)
        if (before !== undefined && timeMs - before.timeMs < minDistanceMs) {
          const lags = [before.lag, lag].filter(each => each !== null)
          list[list.length - 1] = { offset, timeMs: before.timeMs, lag: lags.length === 0 ? null : Math.min(...lags) }
        } else list.push({ offset, timeMs, lag })
        window.add({ offset, timeMs, lag })
        expect(window.commits()).toEqual(list.slice(-commitsMax))
      }
    }),
    { numRuns: 500 }
  )
})

test('a full default window spans a minute, however often the group commits', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 10, max: 30_000 }), fc.nat(1_000), (everyMs, jitterMs) => {
      const window = new CommitWindow()
      for (let i = 0; i * everyMs < 400_000; i++) {
        window.add({ offset: i, timeMs: i * everyMs + (i % 3 === 0 ? jitterMs : 0), lag: 1 })
      }
      const kept = window.commits()
      expect(kept).toHaveLength(10)
      expect((kept.at(-1)?.timeMs ?? 0) - (kept[0]?.timeMs ?? 0)).toBeGreaterThanOrEqual(WINDOW_WIDTH_MS)
    }),
    { numRuns: 60 }
  )
})

test('a window of size 0 is rejected', () => {
  expect(() => new CommitWindow({ commitsMax: 0, minDistanceMs: 0 })).toThrow('commitsMax must be at least 1, got 0')
})
