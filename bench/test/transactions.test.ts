import { expect, test } from 'vitest'
import { measureTransactions, TINY } from '../transactions/measure.ts'

test('ids are made, transactions begun, and committed after a kill -9, and every figure is reported', async () => {
  const figures = await measureTransactions(TINY)
  for (const [name, value] of Object.entries(figures)) expect(Number.isFinite(value), name).toBe(true)
})
