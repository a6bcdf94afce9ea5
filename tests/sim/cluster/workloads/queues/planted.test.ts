import { expect, test } from 'vitest'
import { RUNS_ALL_SEEDS, runSimulation } from '../../simulated.ts'

// Each planted bug that names this test fails one of these seeds. If a change to the broker's timing lets a bug
// survive, make its edit and find another seed with `npm run test:long cluster-sim -- --only FEATURES`.
const SEEDS = [1, 5, 8, 10, 14, 16, 34, 36, 38, 205, 337]
const FEATURES = 'queues,crashes,blackouts,pauses,partitions'
const seeds = RUNS_ALL_SEEDS ? SEEDS : SEEDS.slice(0, 3)

// It has no time limit, because a timeout would look like a caught bug.
test('the chosen seeds violate nothing', { timeout: 0 }, () => {
  expect(runSimulation('--only', FEATURES, '--seed', seeds.join(), '--bail')).toContain(' 0 with a violation')
})
