import fs from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { SLOW_TESTS } from '../slow-tests.ts'

const find = (globs: string | readonly string[]) => fs.globSync(globs, { cwd: path.join(import.meta.dirname, '../..') })

test('each entry of the slow tests matches a file', () => {
  expect(SLOW_TESTS.filter(glob => find(glob).length === 0)).toEqual([])
})

test('npm test keeps most test files of every package', () => {
  const slow = new Set(find(SLOW_TESTS))
  const byPackage = Map.groupBy(find('packages/*/test/**/*.test.ts'), file => file.split(path.sep)[1])
  expect(byPackage.size).toBe(find('packages/*/package.json').length)
  for (const [name, files] of byPackage)
    expect(files.filter(file => slow.has(file)).length, name).toBeLessThan(files.length / 2)
})
