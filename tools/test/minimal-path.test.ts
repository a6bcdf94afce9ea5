import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { filesWithSkips, linkPrograms, REQUIRED_PROGRAMS, summaryLine } from '../minimal-path.ts'

test.skipIf(process.platform === 'win32')('the quick tests get Node, npm and a shell, and no other tools', () => {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'minimal-path-'))
  onTestFinished(() => fs.rmSync(directory, { recursive: true }))
  linkPrograms(directory, REQUIRED_PROGRAMS.quick, process.env)
  const runs = (command: string): boolean => spawnSync('sh', ['-c', command], { env: { PATH: directory } }).status === 0
  expect(['node --version', 'npm --version', 'ls', 'tar --version'].map(runs)).toEqual([true, true, false, false])
})

test('files with skipped tests run again, each test counts once, and no failure is forgotten', () => {
  const first = new Map([
    ['a', ['passed']],
    ['b', ['passed', 'skipped', 'skipped']],
    ['c', ['failed', 'pending']]
  ])
  const second = new Map([
    ['b', ['passed', 'passed', 'skipped']],
    ['c', ['passed', 'passed']]
  ])
  expect(filesWithSkips(first)).toEqual(['b', 'c'])
  expect(summaryLine(first, second)).toBe('Tests  1 failed | 3 passed | 2 skipped (6)')
})
