// Makes dist/, what the package `streambus` consists of: JavaScript that any Node runs, and the types of what it exports.
// npm runs this (`prepare`) before it packs a checkout or installs one from Git, and after `npm ci` in a clone, where
// nothing needs it. Plain JavaScript, as the Node that installs from Git need not run TypeScript.
import { spawnSync } from 'node:child_process'
import fs, { copyFileSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { bundle, CLASSIC_LEVEL } from './bundle.mjs'
import { APPLICATION_ENTRIES, bundleForApplications } from './bundle-for-applications.mjs'
import { NODE_CHECK, nodeProblem } from './node-check.mjs'
import { isMain, isSameFile } from './same-file.mjs'

// A named import would fail on an old Node, before the check of its version.
const { globSync } = fs
const ROOT = fileURLToPath(new URL('../..', import.meta.url))
export const DIST = path.join(ROOT, 'dist')

/** What is run, imported, or a thread of its own. */
export const STARTS = [
  'cli/bin/streambus.js',
  'embedded/bin/streambus-embedded.js',
  'testkit/src/index.ts',
  'testkit/src/vitest.ts',
  'testkit/src/agent/child-main.js',
  'broker/src/replica/log-dirs/cleaner/worker-main.ts',
  'broker/src/replica/log-dirs/recovery/worker-main.ts',
  'broker/src/replica/large-batches/worker-main.ts',
  'broker/src/tiered/bulk/worker-main.ts',
  'broker/src/http/schema-registry/worker-main.ts'
]

/** The entry points of `streambus/testkit` and `streambus/vitest`, as paths below dist. */
const TESTKIT_ENTRIES = ['testkit/src/index', 'testkit/src/vitest']

/** '@streambus/base/node' → 'base/src/node/index': each entry point of our packages, as a path below dist. */
function entryPoints() {
  const entries = globSync('packages/*/package.json', { cwd: ROOT }).flatMap(manifest => {
    const { name, exports } = JSON.parse(readFileSync(path.join(ROOT, manifest), 'utf8'))
    const home = path.basename(path.dirname(manifest))
    return Object.entries(exports).map(([entry, file]) => [
      path.posix.join(name, entry),
      path.posix.join(home, file).replace(/\.ts$/, '')
    ])
  })
  return new Map(entries)
}

/** Imports of our packages by name become relative ones, and what ends in .ts ends in .js. */
function relativeImports(text, file, entries) {
  const toEntry = (whole, name) => {
    const target = entries.get(name)
    if (target === undefined) return whole
    const relative = path.posix.relative(path.posix.dirname(file), target)
    return `'${relative.startsWith('.') ? '' : './'}${relative}.js'`
  }
  return text
    .replaceAll(/["'](@streambus\/[\w/-]+)["']/g, toEntry)
    .replaceAll(/(["']\.{1,2}\/[^"']*)\.ts(["'])/g, '$1.js$2')
}

/** The declaration files that are reachable from `starts`. All others are internal. */
function reachedFrom(starts) {
  const reached = new Set(starts)
  for (const file of reached) {
    const text = readFileSync(path.join(DIST, file), 'utf8')
    for (const [, target] of text.matchAll(/["'](\.{1,2}\/[^"']*)\.js["']/g))
      reached.add(path.posix.join(path.posix.dirname(file), `${target}.d.ts`))
  }
  return reached
}

/** The pages of the console bundled with the libraries that they use; a clone serves their sources. */
export async function bundleConsole() {
  const { rolldown } = await import('rolldown')
  const home = path.join(ROOT, 'packages/console/browser')
  const pages = path.join(DIST, 'console/browser')
  const browserBundle = await rolldown({ input: path.join(home, 'main.ts'), platform: 'browser' })
  // What only some pages need. The broker serves names of small letters.
  const { output } = await browserBundle.write({ dir: pages, minify: true, chunkFileNames: 'part.js' })
  for (const file of globSync('*.{html,css,svg}', { cwd: home })) {
    copyFileSync(path.join(home, file), path.join(pages, file))
  }
  return output
}

function licenceOf(folder) {
  const read = file => readFileSync(path.join(folder, file), 'utf8')
  // This library has its two licenses only in the headers of its sources.
  if (folder.endsWith('/@bufbuild/protobuf'))
    return ['index.js', 'wire/varint.js'].map(file => /^(\/\/.*\n)+/.exec(read(`dist/esm/${file}`))[0]).join('\n')
  const [file] = globSync('{LICENSE,LICENCE,license}*', { cwd: folder })
  // Some packages of the AWS SDK lack the file, and have the license of its core.
  return read(file === undefined && folder.includes('/@aws-sdk/') ? '../core/LICENSE' : file)
}

/** Of the libraries that are in these bundles. */
export function writeLicences(output) {
  const folders = output
    .flatMap(({ moduleIds = [] }) => moduleIds)
    .flatMap(id => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id.replaceAll(path.sep, '/')) ?? [])
  const licences = [...new Set(folders)]
    .sort((a, b) => (a < b ? -1 : 1))
    .map(folder => `${folder.replace(/^.*node_modules\//, '')}\n\n${licenceOf(folder).trim()}\n`)
  for (const file of globSync('deps/{leveldb/*/LICENSE,snappy/*/COPYING}', { cwd: CLASSIC_LEVEL })) {
    licences.push(`${file} of classic-level\n\n${readFileSync(path.join(CLASSIC_LEVEL, file), 'utf8').trim()}\n`)
  }
  licences.push('google/type/*.proto of googleapis\n\nCopyright Google LLC. Apache License 2.0, as in LICENSE.\n')
  writeFileSync(path.join(DIST, 'LICENSES.txt'), licences.join('\n---\n\n'))
}

/** Records the Git commit for `streambus_build_info`. The file is empty if the sources are not a Git checkout. */
function writeRevision() {
  const { stdout } = spawnSync('git', ['--git-dir=.git', 'rev-parse', '--verify', 'HEAD'], { cwd: ROOT })
  writeFileSync(path.join(DIST, 'revision'), stdout ?? '')
}

/** The check is a module of its own, because the imports of an ES module run before its code. */
function addNodeCheckToTestkit() {
  writeFileSync(path.join(DIST, 'testkit/src/node-check.js'), NODE_CHECK)
  for (const file of TESTKIT_ENTRIES.map(entry => path.join(DIST, `${entry}.js`)))
    writeFileSync(file, `import './node-check.js'\n${readFileSync(file, 'utf8')}`)
}

async function build() {
  if (nodeProblem() !== null) {
    console.error(nodeProblem())
    return 1
  }
  const compiler = path.join(ROOT, 'node_modules/typescript/bin/tsc')
  if (!existsSync(compiler)) {
    // Installed for running alone (`--omit=dev`, NODE_ENV=production): a clone runs from its sources.
    if (!['pack', 'publish'].includes(process.env.npm_command)) return 0
    // The installation must really happen, and must not print into the output of `npm pack`.
    const env = { ...process.env, npm_config_dry_run: 'false' }
    spawnSync(process.execPath, [path.join(ROOT, 'tools/setup.mjs')], { stdio: ['ignore', 'ignore', 'inherit'], env })
    if (!existsSync(compiler)) {
      console.error('the package cannot be built without the dev dependencies: run npm ci --include=dev')
      return 1
    }
  }
  rmSync(DIST, { recursive: true, force: true })
  // Types are checked by `npm test`.
  const args = [compiler, '-p', path.join(ROOT, 'tools/package'), '--noCheck']
  const { status } = spawnSync(process.execPath, args, { stdio: 'inherit' })
  if (status !== 0) return 1
  const entries = entryPoints()
  const files = globSync('**/*.d.ts', { cwd: DIST }).map(file => file.replaceAll(path.sep, '/'))
  for (const file of files) {
    const place = path.join(DIST, file)
    writeFileSync(place, relativeImports(readFileSync(place, 'utf8'), file, entries))
  }
  const reached = reachedFrom([...TESTKIT_ENTRIES, ...APPLICATION_ENTRIES].map(entry => `${entry}.d.ts`))
  for (const file of files) if (!reached.has(file)) rmSync(path.join(DIST, file))
  writeLicences([...(await bundleForApplications(DIST)), ...(await bundle(STARTS, DIST)), ...(await bundleConsole())])
  addNodeCheckToTestkit()
  writeRevision()
  return 0
}

/** True during `npm ci` in a clone, where nothing needs dist: sources that do not compile must not fail it. */
function isOnlyInstalling() {
  const { npm_command: command, INIT_CWD: folder } = process.env
  return (command === 'ci' || command === 'install') && isSameFile(folder, ROOT)
}

// In a clone `npx streambus` makes a link to the clone, and runs its sources.
const isForLink = process.env.npm_command === 'exec'
if (isMain(import.meta.url) && !isForLink) {
  const code = await build().catch(error => {
    console.error(error)
    return 1
  })
  process.exitCode = isOnlyInstalling() ? 0 : code
}
