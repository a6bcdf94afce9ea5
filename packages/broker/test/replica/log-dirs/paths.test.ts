import fs from 'node:fs'
import { placeOf } from '@streambus/base/node'
import { tempDir } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { logDirPaths } from '../../../src/replica/log-dirs/paths.ts'

const HOME = '/home/me'

function root(): string {
  const directory = tempDir('places')
  onTestFinished(() => directory.remove())
  return directory.path
}

const pathsOf = (...given: string[]): readonly string[] => logDirPaths(given, { home: HOME, placeOf })

test('a home directory is expanded and a trailing slash removed; other paths are unchanged', () => {
  expect(pathsOf('~/a/', './b//', 'c', '/')).toEqual([`${HOME}/a`, './b', 'c', '/'])
  expect(pathsOf('~')).toEqual([HOME])
  expect(pathsOf('~other/a')).toEqual(['~other/a'])
})

test.skipIf(process.platform === 'win32')('two names of one directory are reported as duplicates', () => {
  const at = root()
  fs.mkdirSync(`${at}/d1`)
  fs.symlinkSync('d1', `${at}/d2`)
  expect(() => pathsOf(`${at}/d1`, `${at}/d2`)).toThrow(`${at}/d1 and ${at}/d2 are the same directory`)
  expect(() => pathsOf(`${at}/new`, `${at}/d1/../new`)).toThrow('are the same directory')
  expect(pathsOf(`${at}/d1`, `${at}/d3`)).toHaveLength(2)
})

test('a directory inside another one is rejected only where it would be taken for a partition', () => {
  const at = root()
  expect(() => pathsOf(at, `${at}/disk-1`)).toThrow('disk-1 would be a partition')
  expect(() => pathsOf(`${at}/disk-1/data`, at)).toThrow('disk-1 would be a partition')
  expect(pathsOf(at, `${at}/more`)).toEqual([at, `${at}/more`])
})
