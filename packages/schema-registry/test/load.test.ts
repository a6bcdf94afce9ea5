import { expect, test } from 'vitest'
import { Registry } from '../src/index.ts'
import { loadRegistry } from '../src/load.ts'

test('loading waits for each pause, and resolves with the package', async () => {
  let [pauses, isPaused] = [0, false]
  const loaded = await loadRegistry(async () => {
    expect(isPaused).toBe(false)
    isPaused = true
    await import('../src/index.ts')
    isPaused = false
    pauses++
  })
  expect(pauses).toBeGreaterThan(1)
  expect(loaded.Registry).toBe(Registry)
})
