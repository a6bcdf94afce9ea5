import { spawnSync } from 'node:child_process'
import path from 'node:path'
import { expect, test } from 'vitest'
import { headerOf } from '../map.ts'

test.skipIf(process.platform === 'win32')('a reader of the map may stop after a line', () => {
  const map = path.join(import.meta.dirname, '../map.ts')
  const { stdout, stderr } = spawnSync('sh', ['-c', '"$0" "$1" | head -n 1', process.execPath, map], {
    encoding: 'utf8'
  })
  expect(stdout).toMatch(/^bench\/ /)
  expect(stderr).toBe('')
})

test('a triple-slash directive is not part of the header', () => {
  expect(headerOf('// Starts brokers.\n/// <reference lib="esnext" />\n')).toBe('Starts brokers.')
})
