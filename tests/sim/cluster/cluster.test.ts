import { expect, test } from 'vitest'
import { simulated } from './simulated.ts'

// `planted.test.ts` looks whether anything is violated in the first seeds, `npm run test:long cluster-sim` in thousands.
test('the same seed is the same run, whatever went before', () => {
  const alone = simulated('--seed', '16', '--trace')
  expect(simulated('--seed', '15', '--seeds', '2', '--trace')).toContain(alone.slice(0, alone.lastIndexOf('\n1 seeds')))
})
