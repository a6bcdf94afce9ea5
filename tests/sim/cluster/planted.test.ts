import { test } from 'vitest'
import { RUNS_ALL_SEEDS, sharedSimulationTest } from './simulated.ts'

// Each planted bug that names this test fails one of the first 120 seeds.
test('the first seeds violate nothing', sharedSimulationTest('--seeds', RUNS_ALL_SEEDS ? '120' : '30'))
