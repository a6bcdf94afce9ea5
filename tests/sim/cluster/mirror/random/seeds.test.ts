import { expect, test } from 'vitest'
import { runSimulation } from '../../simulated.ts'

const FEATURES = 'crashes,link,transactions,compaction,growth,groups'
const TIMEOUT_MS = 180_000

// `npm run test:long mirror-sim` runs many more seeds.
test.each([
  { name: 'a migration', seed: '1', features: 'recreate', events: ['planned promotions'] },
  { name: 'a standby', seed: '1', features: 'standby,forced,reversal', events: ['forced promotions', 'rejoins'] }
])(
  '$name keeps its guarantees under random faults',
  ({ seed, features, events }) => {
    const output = runSimulation('--scenario', 'mirror', '--seed', seed, '--only', `${FEATURES},${features}`)
    for (const event of events) expect(output).toContain(event)
  },
  TIMEOUT_MS
)
