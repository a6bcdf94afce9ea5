import { expect, test } from 'vitest'
import { RUNS_ALL_SEEDS, runSimulation } from './simulated.ts'

// Each planted bug that names this test fails one of the first 120 seeds.
// It has no time limit, because a timeout would look like a caught bug.
test('the first seeds violate nothing', { timeout: 0 }, () => {
  expect(runSimulation('--seeds', RUNS_ALL_SEEDS ? '120' : '30', '--bail')).toContain(' 0 with a violation')
})
