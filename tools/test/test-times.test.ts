import fs from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { BUDGET_SECONDS, SLOW_TESTS, totalSeconds, unrecordedFiles, updatedTimes } from '../test-times.ts'

const ROOT = path.join(import.meta.dirname, '../..')

test('each recorded file exists', () => {
  expect(Object.keys(SLOW_TESTS).filter(file => !fs.existsSync(path.join(ROOT, file)))).toEqual([])
})

test('the slow tests stay within the budget of CI: a new one must replace or shorten another', () => {
  expect(totalSeconds(SLOW_TESTS)).toBeLessThanOrEqual(BUDGET_SECONDS)
})

test.each([200, 9_000])('a machine that needs %i ms for a recorded second finds the same slow file', ms => {
  const recorded = Object.fromEntries(Array.from({ length: 30 }, (_, index) => [`file${index}`, 10]))
  const actual = Object.entries({ ...recorded, file0: 13, quick: 1, added: 40 })
  const files = Object.fromEntries(actual.map(([file, seconds]) => [file, { duration: seconds * ms, lastRun: 1 }]))
  const results = { projects: { slow: { files } } }
  expect(updatedTimes(recorded, results)).toEqual({ ...recorded, added: 40 })
  expect(unrecordedFiles(recorded, results)).toEqual(['added takes 40 s, and 0 s are recorded'])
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
