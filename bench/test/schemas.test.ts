import { expect, test } from 'vitest'
import type { Figures } from '../figures.ts'
import { measureRegistry, TINY } from '../schemas/measure.ts'

test('a small registry is killed, keeps the schemas that it acknowledged, and is timed', async () => {
  const figures: Figures = new Map()
  await measureRegistry(TINY, figures)
  for (const { name, samples } of figures.values()) expect(samples[0], name).toBeGreaterThan(0)
  expect([...figures.values()].map(({ name }) => name)).toContain('look-up by id, p99')
})
