import { expect, test } from 'vitest'
import { runSimulation } from '../simulated.ts'
import { drawPlan, FEATURES, TRIPLES } from './plan.ts'

function safety(...flags: readonly string[]): string {
  return runSimulation('--scenario', 'safety', ...flags)
}

test('consecutive seeds have every triple of features', () => {
  const count = (FEATURES.length * (FEATURES.length - 1) * (FEATURES.length - 2)) / 6
  expect(new Set(TRIPLES.map(triple => triple.toSorted().join())).size).toBe(count)
  for (let seed = 500; seed < 500 + count; seed++)
    expect(drawPlan(seed, {}).features).toEqual(expect.arrayContaining([...(TRIPLES[seed % count] ?? [])]))
})

// planted.test.ts runs the first seeds, and `npm run test:long cluster-sim` thousands.
test('the first seeds with an object store violate nothing, and are restored from it', () => {
  // A seed's own features may leave no remote segment to restore.
  const summary = runSimulation('--scenario', 'remote', '--only', 'crashes', '--seeds', '8')
  expect(summary).toContain(' 0 with a violation')
  expect(summary).toMatch(/restored remote segments.*verified cuts/)
})

test('a seed is the same run, whatever went before, and in a child process', () => {
  const alone = safety('--seed', '4', '--trace')
  expect(safety('--seed', '3,4', '--trace', '--jobs', '1')).toContain(alone.slice(0, alone.lastIndexOf('\n1 seeds')))
})
