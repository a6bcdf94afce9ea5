// The package `streambus` declares the dependencies of its workspaces, in the versions that they are tested with.
import fs from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'

interface Manifest {
  readonly name: string
  readonly version: string
  readonly private?: boolean
  readonly scripts?: Readonly<Record<string, string>>
  readonly dependencies?: Readonly<Record<string, string>>
  readonly optionalDependencies?: Readonly<Record<string, string>>
  readonly peerDependencies?: Readonly<Record<string, string>>
  readonly peerDependenciesMeta?: Readonly<Record<string, { readonly optional?: boolean }>>
}

const ROOT = path.join(import.meta.dirname, '../../..')
// The import path is a variable, because the JavaScript module has no type declarations.
const build = pathToFileURL(path.join(ROOT, 'tools/package/bundle.mjs')).href
const { CARRIED } = (await import(build)) as { readonly CARRIED: RegExp }
const read = (file: string): Manifest => JSON.parse(fs.readFileSync(path.join(ROOT, file), 'utf8')) as Manifest
const root = read('package.json')
const workspaces = fs.globSync('packages/*/package.json', { cwd: ROOT }).map(read)
/** The CLI, the testkit, and the workspaces that they depend on. */
const parts = new Set(workspaces.filter(({ name }) => /\/(cli|testkit)$/.test(name)))
for (const { dependencies = {} } of parts) for (const each of workspaces) if (each.name in dependencies) parts.add(each)

test('it depends on the dependencies of its workspaces, except for tracing and bundled packages', () => {
  const needed = [...parts]
    .flatMap(({ dependencies = {} }) => Object.entries(dependencies))
    .filter(([name]) => !name.startsWith('@streambus/') && !CARRIED.test(name))
  const [tracing, always] = [true, false].map(isTracing =>
    Object.fromEntries(needed.filter(([name]) => name.startsWith('@opentelemetry/') === isTracing))
  )
  expect(root.dependencies).toEqual(always)
  const forTracing = Object.keys(tracing ?? {})
  expect(forTracing).not.toEqual([])
  expect(root.optionalDependencies).toBeUndefined()
  // Strict package managers link only declared peers. Any version is allowed, because a range could fail an install.
  expect(root.peerDependencies).toEqual(Object.fromEntries(forTracing.map(name => [name, '*'])))
  for (const name of forTracing) expect(root.peerDependenciesMeta?.[name]?.optional).toBe(true)
})

test('workspaces are never published, and have its version', () => {
  for (const part of workspaces)
    expect([part.name, part.private, part.version]).toEqual([part.name, true, root.version])
})

test('@streambus/testkit is of the same version, and installs it', () => {
  const testkit = read('tools/package/testkit/package.json')
  expect([testkit.version, testkit.dependencies]).toEqual([root.version, { streambus: root.version }])
})

test('nothing that it installs runs a script, nor does it itself', () => {
  const { packages } = JSON.parse(fs.readFileSync(path.join(ROOT, 'package-lock.json'), 'utf8')) as {
    readonly packages: Readonly<Record<string, Manifest & { readonly hasInstallScript?: boolean }>>
  }
  const installed = new Set(Object.keys(root.dependencies ?? {}))
  for (const name of installed) {
    const { dependencies, optionalDependencies } = packages[`node_modules/${name}`] ?? {}
    for (const needed of Object.keys({ ...dependencies, ...optionalDependencies })) installed.add(needed)
  }
  expect(installed.size).toBeGreaterThan(30)
  expect([...installed].filter(name => packages[`node_modules/${name}`]?.hasInstallScript)).toEqual([])
  for (const script of ['preinstall', 'install', 'postinstall']) expect(root.scripts).not.toHaveProperty(script)
})
