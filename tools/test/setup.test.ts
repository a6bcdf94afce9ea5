import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'

interface Setup {
  isInstalled(root: string): boolean
  findNode(root: string, own?: string): string | undefined
  pathWithoutLocalBin(path: string): string
  provideExec(root: string): void
}

// Imported through a variable, so that TypeScript does not look for types of this JavaScript file.
const file = pathToFileURL(path.resolve(import.meta.dirname, '../setup.mjs')).href
const { findNode, isInstalled, pathWithoutLocalBin, provideExec } = (await import(file)) as Setup

let root: string

beforeEach(() => {
  root = fs.mkdtempSync(path.join(os.tmpdir(), 'streambus-setup-'))
  fs.mkdirSync(path.join(root, 'node_modules/.bin'), { recursive: true })
})

afterEach(() => fs.rmSync(root, { recursive: true }))

test('dependencies count as installed if they match the lock file, however npm was run', () => {
  const write = (target: string, versions: Readonly<Record<string, object>>): void =>
    fs.writeFileSync(path.join(root, target), JSON.stringify({ packages: versions }))
  const installed = { 'node_modules/a': { version: '1.0.0' }, 'node_modules/@streambus/b': { link: true } }
  const forOthers = { 'node_modules/win': { version: '1.0.0', optional: true } }
  const locked = { '': { version: '9' }, 'packages/b': { version: '0.1.0' }, ...installed, ...forOthers }
  write('package-lock.json', locked)
  expect(isInstalled(root)).toBe(false)
  write('node_modules/.package-lock.json', installed)
  expect(isInstalled(root)).toBe(true)
  write('package-lock.json', { ...locked, 'node_modules/a': { version: '1.0.1' } })
  expect(isInstalled(root)).toBe(false)
  write('package-lock.json', { ...locked, 'node_modules/c': { version: '1.0.0', dev: true } })
  expect(isInstalled(root), 'NODE_ENV=production npm ci').toBe(false)
  write('package-lock.json', { ...locked, 'node_modules/@streambus/new': { link: true } })
  expect(isInstalled(root), 'a workspace that is not linked').toBe(false)
})

test('npm ci does not run on the Node that it deletes', () => {
  const separator = path.delimiter
  expect(pathWithoutLocalBin(['/x/node_modules/.bin', '/usr/bin', '/y/node_modules/.bin/'].join(separator))).toBe(
    '/usr/bin'
  )
})

describe.skipIf(process.platform === 'win32')('the Node that runs the commands', () => {
  const fakeNode = (place: string, version: string): string => {
    const node = path.join(root, place)
    fs.writeFileSync(node, `#!/bin/sh\necho ${version}\n`, { mode: 0o755 })
    return node
  }

  test('is the packaged Node, else a recent Node of the machine, else none', () => {
    const [old, recent] = [fakeNode('old', 'v24.21.0'), fakeNode('recent', 'v26.0.0')]
    expect(findNode(root, old)).toBeUndefined()
    expect(findNode(root, recent)).toBe(recent)
    const packaged = fakeNode('node_modules/.bin/node', 'v26.15.1')
    expect(findNode(root, old)).toBe(packaged)
    expect(findNode(root, recent)).toBe(packaged)
  })

  test('a packaged Node that cannot run here is deleted, so that it does not shadow the others', () => {
    const packaged = path.join(root, 'node_modules/.bin/node')
    fs.writeFileSync(packaged, 'for another system', { mode: 0o755 })
    const recent = fakeNode('recent', 'v26.0.0')
    expect(findNode(root, recent)).toBe(recent)
    expect(fs.existsSync(packaged)).toBe(false)
  })
})

test.skipIf(process.platform === 'win32')('prints the path of Node, except with --quiet', () => {
  const script = path.join(root, 'tools/setup.mjs')
  for (const name of ['setup.mjs', 'package/same-file.mjs'])
    fs.cpSync(new URL(name, file), path.join(root, 'tools', name))
  for (const lock of ['package-lock.json', 'node_modules/.package-lock.json'])
    fs.writeFileSync(path.join(root, lock), '{ "packages": {} }')
  const stdout = (...args: string[]): string => execFileSync(process.execPath, [script, ...args], { encoding: 'utf8' })
  expect([stdout(), stdout('--quiet')]).toEqual([`${process.execPath}\n`, ''])
})

test.skipIf(process.platform === 'win32')('an old Node reports why the packaged one does not run', () => {
  for (const name of ['setup.mjs', 'package/same-file.mjs'])
    fs.cpSync(new URL(name, file), path.join(root, 'tools', name))
  for (const lock of ['package-lock.json', 'node_modules/.package-lock.json'])
    fs.writeFileSync(path.join(root, lock), '{ "packages": {} }')
  const broken = '#!/bin/sh\necho libatomic.so.1: cannot open shared object file >&2\nexit 127\n'
  fs.writeFileSync(path.join(root, 'node_modules/.bin/node'), broken, { mode: 0o755 })
  const args = ['--import', "data:text/javascript,process.execPath = 'old'", path.join(root, 'tools/setup.mjs')]
  expect(() => execFileSync(process.execPath, args, { stdio: 'pipe' })).toThrow(/libatomic\.so\.1: cannot.*libatomic1/s)
})

test('every npm script uses only syntax that sh and cmd.exe share', () => {
  const manifest = fs.readFileSync(path.resolve(import.meta.dirname, '../../package.json'), 'utf8')
  const { scripts } = JSON.parse(manifest) as { readonly scripts: Readonly<Record<string, string>> }
  for (const script of Object.values(scripts)) {
    // Without `exec`, a signal to npm kills only the shell. On Windows, the setup provides an `exec` for cmd.exe.
    const rest = script.replace(/^\(node tools\/setup\.mjs --quiet( --bundle)?\) && exec /, '')
    for (const command of rest.split(' && '))
      expect(command).toMatch(/^(node|npm run|vitest|tsc|oxlint|biome) [\w ./:-]+$/)
  }
  provideExec(root)
  expect(fs.readFileSync(path.join(root, 'node_modules/.bin/exec.cmd'), 'utf8')).toBe('@%*\r\n')
})

describe('package-lock.json', () => {
  interface Locked {
    readonly os?: string | readonly string[]
    readonly cpu?: string | readonly string[]
    readonly libc?: string | readonly string[]
    readonly bin?: Readonly<Record<string, string>>
    readonly hasInstallScript?: boolean
    readonly optionalDependencies?: Readonly<Record<string, string>>
  }
  const { packages } = JSON.parse(
    fs.readFileSync(path.resolve(import.meta.dirname, '../../package-lock.json'), 'utf8')
  ) as { readonly packages: Readonly<Record<string, Locked>> }

  const allows = (wanted: string | readonly string[] | undefined, value: string | undefined): boolean =>
    wanted === undefined || (value !== undefined && [wanted].flat().includes(value))
  const fits = (name: string, [system, cpu, libc]: readonly (string | undefined)[]): boolean => {
    const locked = packages[`node_modules/${name}`]
    return locked !== undefined && allows(locked.os, system) && allows(locked.cpu, cpu) && allows(locked.libc, libc)
  }
  /** Packages with a native optional dependency for each platform. */
  const families = Object.entries(packages)
    .map(([place, { optionalDependencies = {} }]) => [place, Object.keys(optionalDependencies)] as const)
    .filter(([, parts]) => parts.some(name => packages[`node_modules/${name}`]?.os !== undefined))
  /** Packages whose native binary is optional: see `codec.ts` and `crc32c.ts`. */
  const HAS_FALLBACK = /lz4-napi|snappy|crc32|msgpackr|vite$/

  test.each([
    [['linux', 'x64', 'glibc']],
    [['linux', 'arm64', 'glibc']],
    [['darwin', 'arm64', undefined]],
    [['darwin', 'x64', undefined]],
    [['win32', 'x64', undefined]]
  ])('%s has a Node and a native part of all that need one', system => {
    expect(families.length).toBeGreaterThan(3)
    const without = families.filter(([, parts]) => !parts.some(name => fits(name, system))).map(([place]) => place)
    expect(without.filter(place => !HAS_FALLBACK.test(place))).toEqual([])
  })

  // These packages do not declare their libc. After an update, add the field to the lock file again.
  test('a Node for glibc does not get in the way of the one that Alpine has', () => {
    const nodes = Object.keys(packages).filter(place => packages[place]?.bin?.['node'] !== undefined)
    expect(nodes.length).toBeGreaterThan(3)
    expect(nodes.filter(place => fits(place.replace('node_modules/', ''), ['linux', 'x64', 'musl']))).toEqual([])
  })
})
