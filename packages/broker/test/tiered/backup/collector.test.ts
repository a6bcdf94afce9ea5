import { expect, test } from 'vitest'
import { expiredCuts } from '../../../src/tiered/backup/collector.ts'

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS
const RETENTION = { retentionMs: 24 * HOUR_MS, intervalMs: MINUTE_MS, newestAgeMs: 0 }

/** Every minute, adds a cut (a restore point) and removes the expired cuts. */
function run(cuts: readonly { atMs: number }[], fromMs: number, hours: number): readonly { atMs: number }[] {
  let kept = cuts
  for (let atMs = fromMs; atMs < fromMs + hours * HOUR_MS; atMs += MINUTE_MS) {
    const all = [...kept, { atMs }]
    const expired = expiredCuts(all, RETENTION)
    kept = all.filter(cut => !expired.includes(cut))
  }
  return kept
}

test('all cuts of the last 15 minutes are kept, and one per 15 minutes for the retention time', () => {
  const minutes = run([], 0, 30).map(({ atMs }) => atMs / MINUTE_MS)
  const quarters = Array.from({ length: 95 }, (_, at) => 6 * 60 + 15 * at)
  const recent = Array.from({ length: 16 }, (_, at) => 30 * 60 - 16 + at)
  expect(minutes).toEqual([...quarters, ...recent])
})

test.each([
  ['forward', 9_000 * HOUR_MS],
  ['back', -9_000 * HOUR_MS]
])('a wall clock that jumps %s neither expires the history nor keeps it for ever', (_, jumpMs) => {
  const history = run([], 10_000 * HOUR_MS, 24)
  const oldOf = (hours: number) => run(history, 10_024 * HOUR_MS + jumpMs, hours).filter(cut => history.includes(cut))
  expect(oldOf(1).length).toBeGreaterThanOrEqual(90)
  expect(oldOf(25)).toEqual([])
})

test('the newest cut never expires', () => {
  const cuts = [{ atMs: 0 }, { atMs: 1 }]
  expect(expiredCuts(cuts, { ...RETENTION, newestAgeMs: 25 * HOUR_MS })).toEqual([cuts[0]])
})
