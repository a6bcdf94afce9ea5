import fs from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'

const PACKAGES = path.join(import.meta.dirname, '../../..')
const sources = fs
  .globSync('*/{src,bin}/**/*.ts', { cwd: PACKAGES })
  .map(file => file.replaceAll(path.sep, '/'))
  .filter(file => !file.startsWith('testkit/'))
  .map(file => ({ file, text: fs.readFileSync(path.join(PACKAGES, file), 'utf8') }))

const filesWith = (pattern: RegExp): string[] =>
  sources
    .filter(({ text }) => pattern.test(text))
    .map(({ file }) => file)
    .sort()

test('production code neither imports the testkit nor passes hooks to a broker', () => {
  expect(filesWith(/(from |import\()['"][^'"]*testkit/)).toEqual([])
  expect(filesWith(/testHooks/)).not.toEqual([])
  // Every use is a declaration, an optional call, or the argument that leaves the handlers unwrapped if it is absent.
  expect(filesWith(/testHooks(?!\?: TestHooks|\?\.\w+\(|\),\n)/)).toEqual([])
})

test('no request leads to a forced rebalance', () => {
  const definitions = ['classic/classic-group-manager.ts', 'group-shard.ts'].map(
    file => `broker/src/coordinator/group/${file}`
  )
  expect(filesWith(/forceRebalance/)).toEqual(definitions)
})
