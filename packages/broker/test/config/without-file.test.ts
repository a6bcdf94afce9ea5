import { createRequire } from 'node:module'
import { expect, test } from 'vitest'
import { loadConfig } from '../../src/config/load.ts'

test('the YAML parser is loaded only if there is a file', async () => {
  const modules = (): number =>
    Object.keys(createRequire(import.meta.url).cache).filter(path => path.includes('/node_modules/yaml/')).length
  await loadConfig({})
  expect(modules()).toBe(0)
  await loadConfig({ fileText: 'node.id: 7' })
  expect(modules()).toBeGreaterThan(0)
})
