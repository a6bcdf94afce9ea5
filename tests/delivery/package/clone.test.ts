// A clone runs from its sources, and uses their bundle only while no source has changed.
import { execFileSync, spawnSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { type TempDir, tempDir } from '@streambus/testkit'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'

const ROOT = path.join(import.meta.dirname, '../../..')
const COMMAND = 'packages/cli/bin/streambus.js'
const CHILD = 'packages/testkit/src/agent/child-main.js'
const TOOLS = ['setup', 'package/bundle', 'package/for-clone', 'package/in-clone', 'package/same-file']
const COPIED = [COMMAND, CHILD, ...TOOLS.map(name => `tools/${name}.mjs`)]
const MAIN = `
export async function main(): Promise<void> {
  const { word } = await import('./word.ts')
  const isBundle = new Error().stack?.includes('.cache') === true
  console.log(isBundle ? 'bundle' : 'sources', word, new URL('../x', import.meta.url).pathname)
}`

let clone: TempDir

function write(file: string, text: string): void {
  fs.mkdirSync(path.dirname(path.join(clone.path, file)), { recursive: true })
  fs.writeFileSync(path.join(clone.path, file), text)
}

function run(file: string): string {
  return execFileSync(process.execPath, [path.join(clone.path, file)], { encoding: 'utf8' }).trim()
}

beforeEach(() => {
  clone = tempDir('clone')
  for (const file of COPIED) write(file, fs.readFileSync(path.join(ROOT, file), 'utf8'))
  write('package.json', '{ "type": "module" }')
  write('packages/cli/src/main.ts', MAIN)
  write('packages/testkit/src/agent/child.ts', "export { main as runChild } from '../../../cli/src/main.ts'")
  write('packages/embedded/src/broker/main.ts', "export { main as runEmbedded } from '../../../cli/src/main.ts'")
  write('packages/cli/src/word.ts', "export const word: string = 'one'")
  for (const file of ['package-lock.json', 'node_modules/.package-lock.json']) write(file, '{}')
  fs.mkdirSync(path.join(clone.path, 'node_modules/.bin'))
  fs.symlinkSync(path.join(ROOT, 'node_modules/rolldown'), path.join(clone.path, 'node_modules/rolldown'), 'junction')
})

afterEach(() => clone.remove())

test('the bundle behaves like the sources, until a source changes', () => {
  const place = pathToFileURL(path.join(fs.realpathSync(clone.path), 'packages/cli/x')).pathname
  expect(run(COMMAND)).toBe(`sources one ${place}`)
  run('tools/package/for-clone.mjs')
  expect(run(COMMAND)).toBe(`bundle one ${place}`)
  expect(run(CHILD), 'a spawned test broker').toBe(`bundle one ${place}`)
  write('packages/cli/src/word.ts', "export const word: string = 'two'")
  expect(run(COMMAND)).toBe(`sources two ${place}`)
  run('tools/package/for-clone.mjs')
  expect(run(COMMAND)).toBe(`bundle two ${place}`)
  fs.rmSync(path.join(clone.path, 'packages/cli/src/word.ts'))
  expect(() => run(COMMAND)).toThrow('word.ts')
})

test('a bundle is outdated after a change to a source that only re-exports', () => {
  write('packages/cli/package.json', '{ "type": "module", "sideEffects": false }')
  write('packages/cli/src/word.ts', "export { word } from './index.ts'")
  write('packages/cli/src/index.ts', "export { one as word } from './words.ts'")
  write('packages/cli/src/words.ts', "export const [one, two] = ['one', 'two']")
  run('tools/package/for-clone.mjs')
  expect(run(COMMAND)).toMatch(/^bundle one/)
  write('packages/cli/src/index.ts', "export { two as word } from './words.ts'")
  expect(run(COMMAND)).toMatch(/^sources two/)
})

/** The clone's path through a link. Windows keeps a link in the working directory, from which npm runs its scripts. */
function throughLink(file = ''): string {
  const link = path.join(clone.path, 'link')
  if (!fs.existsSync(link)) fs.symlinkSync(clone.path, link, 'junction')
  return path.join(link, file)
}

/** Runs the two commands of `npm start`, and returns the output of both. */
function npmStart(): string {
  const setup = throughLink('tools/setup.mjs')
  const { status, stderr } = spawnSync(process.execPath, [setup, '--quiet', '--bundle'], { encoding: 'utf8' })
  expect(status).toBe(0)
  return stderr + run(COMMAND)
}

test('npm start runs a bundle on the first start and after an edit, and otherwise reuses it', () => {
  expect(npmStart()).toMatch(/^bundle one/)
  write('packages/cli/src/word.ts', "export const word: string = 'two'")
  const tomorrow = new Date(Date.now() + 86_400_000)
  fs.utimesSync(path.join(clone.path, 'packages/cli/src/word.ts'), tomorrow, tomorrow)
  expect(npmStart()).toMatch(/^bundle two/)
  write('tools/package/for-clone.mjs', 'process.exit(1)')
  expect(npmStart()).toMatch(/^bundle two/)
  write('node_modules/.package-lock.json', '{ "packages": {} }')
  expect(npmStart(), 'after an installation').toMatch(/^setup: bundling failed.*\nsources two/)
})

function bundledWordFiles(): string[] {
  const names = fs.globSync('node_modules/.cache/streambus/parts/cli-word-*.js', { cwd: clone.path })
  return names.map(name => path.join(clone.path, name))
}

test('npm start replaces a bundle that has an empty or missing file', () => {
  npmStart()
  const [file = ''] = bundledWordFiles()
  fs.truncateSync(file)
  expect(npmStart()).toMatch(/^bundle one/)
  fs.rmSync(file)
  expect(npmStart()).toMatch(/^bundle one/)
})

test('the retention time of a bundle starts when it is replaced', () => {
  const bundleWith = (word: string): string[] => {
    write('packages/cli/src/word.ts', `export const word: string = '${word}'`)
    run('tools/package/for-clone.mjs')
    return bundledWordFiles()
  }
  const [file = ''] = bundleWith('one')
  fs.utimesSync(file, 1, 1)
  for (const word of ['two', 'three']) expect(bundleWith(word)).toContain(file)
  fs.utimesSync(file, 1, 1)
  expect(bundleWith('four')).not.toContain(file)
})

test.skipIf(process.platform === 'win32')("npm start bundles a read-only clone into the user's cache", () => {
  // A file in place of the folder also stops root, which file modes would not.
  write('node_modules/.cache', '')
  write('node_modules/library/index.js', "exports.word = 'library'")
  write('packages/cli/src/word.ts', "export { word } from 'library'")
  const home = tempDir('home')
  onTestFinished(() => home.remove())
  vi.stubEnv('XDG_CACHE_HOME', path.join(home.path, '.cache'))
  const place = pathToFileURL(path.join(fs.realpathSync(clone.path), 'packages/cli/x')).pathname
  expect(npmStart()).toBe(`bundle library ${place}`)
})

test('npm pack in a fresh clone installs the dependencies, and fails if it still cannot build', () => {
  for (const file of ['build', 'bundle-for-applications', 'node-check'].map(name => `tools/package/${name}.mjs`))
    write(file, fs.readFileSync(path.join(ROOT, file), 'utf8'))
  write('package.json', fs.readFileSync(path.join(ROOT, 'package.json'), 'utf8'))
  write('tools/setup.mjs', "console.error('installing')")
  const prepare = (command: string) =>
    spawnSync(process.execPath, [throughLink('tools/package/build.mjs')], {
      env: { ...process.env, npm_command: command, INIT_CWD: throughLink() },
      encoding: 'utf8'
    })
  expect(prepare('pack')).toMatchObject({ status: 1, stderr: expect.stringMatching(/installing.*cannot be built/s) })
  expect(prepare('ci'), 'an installation without dev dependencies').toMatchObject({ status: 0, stderr: '' })
  write('node_modules/typescript/bin/tsc', 'process.exit(1)')
  expect(
    ['pack', 'ci'].map(command => prepare(command).status),
    'sources that do not compile'
  ).toEqual([1, 0])
})
