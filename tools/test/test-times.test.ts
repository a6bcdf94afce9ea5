import fs from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { SLOW_TESTS, updatedTimes } from '../test-times.ts'

const ROOT = path.join(import.meta.dirname, '../..')

test('each recorded file exists', () => {
  expect(Object.keys(SLOW_TESTS).filter(file => !fs.existsSync(path.join(ROOT, file)))).toEqual([])
})

test('npm test runs test files of every package', () => {
  const files = fs.globSync('packages/*/test/**/*.test.ts', { cwd: ROOT }).map(file => file.replaceAll(path.sep, '/'))
  const tested = new Set(files.filter(file => !(file in SLOW_TESTS)).map(file => file.split('/')[1]))
  expect(fs.readdirSync(path.join(ROOT, 'packages')).filter(name => name !== 'README.md' && !tested.has(name))).toEqual(
    []
  )
})

test('the last run of a file decides, and a file that has not run its tests keeps its duration', () => {
  const run = (duration: number, lastRun: number) => ({ duration, lastRun })
  const projects = {
    slow: { files: { faster: run(200, 2), skipped: run(0, 2), moved: run(7_400, 2) } },
    quick: { files: { slower: run(2_600, 1), moved: run(300, 1), quick: run(900, 1) } },
    win32: { files: { quick: run(5_000, 3) } }
  }
  expect(updatedTimes({ faster: 2, skipped: 9, other: 4 }, { projects })).toEqual({
    moved: 7,
    other: 4,
    skipped: 9,
    slower: 3
  })
})
