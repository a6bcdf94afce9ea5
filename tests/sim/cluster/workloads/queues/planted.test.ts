import { test } from 'vitest'
import { RUNS_ALL_SEEDS, sharedSimulationTest } from '../../simulated.ts'

// Each planted bug that names this test fails one of these seeds. If a change to the broker's timing lets a bug
// survive, make its edit and find another seed with `npm run test:long cluster-sim -- --only FEATURES`.
const SEEDS = [1, 5, 10, 14, 16, 34, 36, 38, 205, 337]
const FEATURES = 'queues,crashes,blackouts,pauses,partitions'
const seeds = RUNS_ALL_SEEDS ? SEEDS : SEEDS.slice(0, 3)

test('the chosen seeds violate nothing', sharedSimulationTest('--only', FEATURES, '--seed', seeds.join()))
