import { expect, test } from 'vitest'
import { findFailure } from './model-runs.ts'
import { REGRESSIONS } from './regressions.ts'
import { run } from './runner.ts'

/** `npm run test:long model` runs this test with any seed and number of runs. */
const SEED = 1

test('a log matches its model and keeps its guarantees under any sequence of steps', async () => {
  expect((await findFailure({ runs: 400, seed: SEED, steps: 80 }))?.report ?? null).toBeNull()
})

for (const [name, once] of Object.entries(REGRESSIONS)) test(`regression: ${name}`, () => run(once))
