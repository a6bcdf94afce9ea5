import { expect, test } from 'vitest'
import { runSimulation } from '../../simulated.ts'

/** Two seeds with small clusters. `npm run test:long mirror-sim` runs many more. */
const SEEDS = { migration: 81, standby: 1_190 }

test('a migration and a standby keep their guarantees under random faults', { timeout: 180_000 }, () => {
  const output = runSimulation('--scenario', 'mirror', '--seed', Object.values(SEEDS).join())
  for (const event of ['planned promotions', 'forced promotions', 'rejoins']) expect(output).toContain(event)
})
