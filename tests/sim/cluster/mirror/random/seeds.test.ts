import { expect, test } from 'vitest'
import { runSimulation } from '../../simulated.ts'

test.each([
  ['planned promotions', 'groups,transactions,target-cluster', 'standby,forced'],
  ['switches', 'groups,standby,reversal', 'forced,source-cluster,target-cluster'],
  ['rejoins', 'groups,transactions,standby,forced,reversal', 'source-cluster']
])('a seed with %s passes', { timeout: 180_000 }, (event, added, removed) => {
  const features = ['--with', added, '--without', `episodes,${removed}`]
  expect(runSimulation('--scenario', 'mirror', '--seed', '1', ...features)).toContain(event)
})

test('a seed in which both clusters play episodes passes', { timeout: 180_000 }, () => {
  expect(runSimulation('--scenario', 'mirror', '--seed', '21', '--only', 'episodes,link')).toContain('verified copies')
})
