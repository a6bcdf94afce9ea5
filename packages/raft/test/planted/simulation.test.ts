import { expect, test } from 'vitest'
import { firstViolation } from '../sim/first-violation.ts'

// Each planted bug that names this test violates a property in one of these seeds.
test('the first 100 seeds violate nothing', () => {
  expect(firstViolation(100)).toBeNull()
})
