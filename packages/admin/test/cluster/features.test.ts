import { expect, test } from 'vitest'
import { describePendingUpgrade } from '../../src/cluster/features.ts'

test.each([
  [25, 3, true],
  [25, 1, false],
  [26, 3, false]
])('level %i with %i brokers warns of data loss: %s', (level, brokerCount, isUnsafe) => {
  const { summary, remedy } = describePendingUpgrade({ level, supportedLevel: 28 }, brokerCount)
  expect(summary.includes('can lose acknowledged records')).toBe(isUnsafe)
  expect(remedy).toContain('streambus feature set metadata.version=28')
})
