import { expect, test } from 'vitest'
import { simulated } from './simulated.ts'

// `planted.test.ts` checks the first seeds for violations, `npm run test:long cluster-sim` thousands.
test('the same seed is the same run, whatever went before', () => {
  const alone = simulated('--seed', '16', '--trace')
  expect(simulated('--seed', '15', '--seeds', '2', '--trace')).toContain(alone.slice(0, alone.lastIndexOf('\n1 seeds')))
})
