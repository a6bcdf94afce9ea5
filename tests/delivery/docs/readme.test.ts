// The test in README.md is one that `npm run test:long package` runs.
import fs from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { examples } from '../package/examples.ts'
import { blocksOf } from './markdown.ts'

test('the test in README.md is an example of docs/TESTING.md', () => {
  const readme = fs.readFileSync(path.join(import.meta.dirname, '../../../README.md'), 'utf8')
  const [shown] = blocksOf(readme).filter(({ language }) => language === 'js')
  expect(shown?.text).toBe(`// orders.node.mjs\n${examples().get('orders.node.mjs')?.trim()}`)
})
