import { expect, test } from 'vitest'
import { simulated } from '../simulated.ts'

function safety(...flags: readonly string[]): string {
  return simulated('--scenario', 'safety', ...flags)
}

// `npm run test:long safety-sim` runs thousands.
test('the first seeds violate nothing', () => {
  expect(safety('--seeds', '30')).toContain(' 0 with a violation')
})

test('the first seeds with an object store violate nothing, and are restored from it', () => {
  const summary = simulated('--scenario', 'remote', '--seeds', '10')
  expect(summary).toContain(' 0 with a violation')
  expect(summary).toMatch(/restored remote segments.*verified cuts/)
})

test('a seed is the same run, whatever went before', () => {
  const alone = safety('--seed', '4', '--trace')
  expect(safety('--seed', '3,4', '--trace')).toContain(alone.slice(0, alone.lastIndexOf('\n1 seeds')))
})
