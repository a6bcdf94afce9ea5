import { expect, test } from 'vitest'
import { countRun, describeStalls, undisturbed } from '../stalls.ts'

/** Runs of 10 s, of which each adds the next stalls. The result of a run is its number. */
function measure(...runs: { returnedMb?: number; stolenMs?: number; fails?: boolean }[]) {
  const totals = { returnedMb: 0, stolenMs: 0 }
  let count = 0
  const host = { stalls: () => ({ ...totals }), nowMs: () => count * 10_000, sleep: async () => {} }
  return undisturbed(async () => {
    const { returnedMb = 0, stolenMs = 0, fails = false } = runs[count++]!
    totals.returnedMb += returnedMb
    totals.stolenMs += stolenMs
    return fails ? null : count
  }, host)
}

test('repeats disturbed runs, keeps the third in any case, and counts each kind of run', async () => {
  const calm = await measure({ returnedMb: 50, stolenMs: 100 })
  const repeated = await measure({ returnedMb: 51 }, { stolenMs: 110 }, { returnedMb: 3 })
  const kept = await measure({ returnedMb: 300 }, { returnedMb: 300 }, { returnedMb: 200 })
  expect([calm, repeated, kept].map(({ result }) => result)).toEqual([1, 3, 3])
  expect(describeStalls(kept)).toBe('returned 200 MB, stolen 0 ms, 3 disturbed')
  const figures = new Map()
  const failed = await measure({ returnedMb: 300, fails: true })
  const unknown = await measure({ stolenMs: Number.NaN })
  for (const run of [calm, repeated, kept, failed, unknown]) countRun(figures, 'a', run)
  expect([...figures.values()].map(({ name, samples }) => [name, samples])).toEqual([
    ['disturbed and repeated', [4]],
    ['disturbed but kept', [1]],
    ['stalls partly unknown', [1]],
    ['failed', [1]]
  ])
})

test('a counter that the machine lacks is unknown, and disturbs no run', async () => {
  const run = await measure({ returnedMb: Number.NaN })
  expect(describeStalls(run)).toBe('returned unknown MB, stolen 0 ms, 0 disturbed')
})
