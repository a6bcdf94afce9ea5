import { expect, test } from 'vitest'
import { runSimulation } from '../simulated.ts'

// `planted.test.ts` checks a few seeds for violations, and `npm run test:long queues-sim` checks thousands.
test('a seed is the same run, whatever went before', () => {
  const alone = runSimulation('--scenario', 'queues', '--seed', '2', '--trace')
  const second = runSimulation('--scenario', 'queues', '--seed', '1,2', '--trace')
  expect(second).toContain(alone.slice(0, alone.lastIndexOf('\n1 seeds')))
})
