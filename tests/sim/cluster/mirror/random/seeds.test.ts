import { expect, test } from 'vitest'
import { runSimulation } from '../../simulated.ts'

test.each([
  ['planned promotions', 'groups,transactions,target-cluster', 'standby,forced'],
  ['switches', 'groups,standby,reversal', 'forced,source-cluster,target-cluster'],
  ['rejoins', 'groups,transactions,standby,forced,reversal', 'source-cluster']
])('a seed with %s passes', { timeout: 180_000 }, (event, added, removed) => {
  expect(runSimulation('--scenario', 'mirror', '--seed', '1', '--with', added, '--without', removed)).toContain(event)
})
