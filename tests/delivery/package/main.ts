// `npm run test:long package`: packs and installs StreamBus as its users do, and runs the examples of the manual.
import assert from 'node:assert/strict'
import fs from 'node:fs'
import path from 'node:path'
import { tempDir } from '@streambus/testkit'
import { parseOptions } from '../../../tools/script-options.ts'
import { checkEmbeddedApp, checkEmbeddedBundle, checkEmbeddedExample } from './embedded-checks.ts'
import { checkTypes, faultExamplesWith, writeExamples } from './examples.ts'
import { createProject, type Project, pack, roundTripThroughCli, run } from './project.ts'
import { type BundleCommand, checkBundler, checkJest, checkNest, checkOldNode, checkRecipe } from './queue-checks.ts'

const USAGE = `usage: npm run test:long package -- [options]

  --only TEXT  only the steps whose name contains TEXT
  --keep       keeps the installation folders and prints their location

Confluent's client downloads a native module. To compile it against an installed librdkafka instead, set
BUILD_LIBRDKAFKA=0 and NPM_CONFIG_BUILD_FROM_SOURCE=true.`

const ROOT = path.join(import.meta.dirname, '../../..')
const TOOLS = [
  'publint@0.3.25',
  '@arethetypeswrong/cli@0.18.6',
  'pnpm@12.31.0',
  'yarn@1.22.22',
  '@yarnpkg/cli-dist@4.19.0'
]
const CLIENT = '@platformatic/kafka@2.20.0'
const RUNNERS = [CLIENT, 'vitest@5.1.2', 'jest@30.5.2', 'mocha@12.0.3', 'typescript@7.1.2', '@types/node@26.6.13']
/** The fault examples also run with these. Confluent's client downloads or compiles a native module. */
const CLIENTS = [
  ['kafkajs', 'kafkajs@2.2.4'],
  ['confluent', '@confluentinc/kafka-javascript@1.11.1']
] as const
const NODES = [26]
const OLD_NODES = [18, 24]
/** What the checks of `streambus/queue` and its recipes need. */
const QUEUE_TOOLS = [
  'esbuild@0.28.2',
  'jest@30.5.2',
  'typescript@5.9.3',
  '@types/node@26.6.13',
  '@nestjs/common@12.9.0',
  '@nestjs/core@12.9.0',
  '@opentelemetry/api@1.10.0',
  '@opentelemetry/sdk-node@0.303.0',
  '@opentelemetry/sdk-trace@3.2.0'
]

/** The limits on what installing StreamBus adds to an application. */
const PACKAGES_MAX = 20
/** Includes 2.6 MiB of LevelDB binaries for five platforms, and 4 MiB of manual, dashboards and examples. */
const MEBIBYTES_MAX = 27

/** The Node arguments that run each example. */
const EXAMPLES: Readonly<Record<string, readonly string[]>> = {
  vitest: ['node_modules/vitest/vitest.mjs', 'run', 'orders.test.js'],
  'the Vitest fixture': ['node_modules/vitest/vitest.mjs', 'run', 'fixture.test.js'],
  'arrange and assert': ['assert.mjs'],
  jest: ['node_modules/jest/bin/jest.js', 'orders.jest.test.js'],
  mocha: ['node_modules/mocha/bin/mocha.js', 'orders.mocha.cjs'],
  'node:test': ['--test', 'orders.node.mjs'],
  TypeScript: ['orders.mts'],
  faults: ['node_modules/vitest/vitest.mjs', 'run', 'faults.test.js'],
  'TLS and SASL': ['secure.mts'],
  'broker time': ['time.mts'],
  'a broker that is killed': ['crash.mts'],
  chaos: ['chaos.mts'],
  'a cluster that loses a broker': ['cluster.mts']
}

const { values: flags } = parseOptions(USAGE, {
  options: { only: { type: 'string' }, keep: { type: 'boolean' } }
})
const directory = tempDir('packages')
const failed: string[] = []
let packed = ''

/** Prints a failure instead of throwing, so that the next step still runs. */
async function step(name: string, work: () => unknown): Promise<void> {
  if (!name.includes(flags.only ?? '')) return
  const startedMs = Date.now()
  try {
    const result = await work()
    const seconds = ((Date.now() - startedMs) / 1000).toFixed(0)
    console.log(`ok      ${name}${typeof result === 'string' ? `: ${result}` : ''} (${seconds} s)`)
  } catch (error) {
    failed.push(name)
    console.log(`FAILED  ${name}\n${(error as Error).message}`)
  }
}

function install(name: string, packages: readonly string[], node?: string): Project {
  const project = createProject(path.join(directory.path, name), node)
  if (packages.length > 0) run(project, ['npm', 'install', '--no-audit', '--no-fund', '--loglevel=error', ...packages])
  return project
}

/** Returns the path of the executable. */
function installNode(major: number): string {
  const name = `node-${process.platform}-${process.arch}`
  return path.join(install(`node-${major}`, [`${name}@${major}`]).folder, 'node_modules', name, 'bin/node')
}

/** Checks the number of installed packages and their size on disk. */
function footprint({ folder }: Project): string {
  const lock = fs.readFileSync(path.join(folder, 'node_modules/.package-lock.json'), 'utf8')
  const packages = Object.keys((JSON.parse(lock) as { readonly packages: object }).packages).length
  const files = fs.readdirSync(path.join(folder, 'node_modules'), { recursive: true, encoding: 'utf8' })
  const blocks = files.map(file => fs.lstatSync(path.join(folder, 'node_modules', file)).blocks)
  const mebibytes = (blocks.reduce((sum, count) => sum + count, 0) * 512) / 2 ** 20
  const summary = `${packages} packages, ${mebibytes.toFixed(1)} MiB on the disk`
  if (packages > PACKAGES_MAX || mebibytes > MEBIBYTES_MAX)
    throw new Error(`${summary}; at most ${PACKAGES_MAX} and ${MEBIBYTES_MAX}`)
  return summary
}

async function checkCommand(project: Project): Promise<void> {
  const sent = ['one book', '', 'zwei Bücher']
  const got = await roundTripThroughCli(project, sent)
  if (got.join('\n') !== sent.join('\n')) throw new Error(`sent ${JSON.stringify(sent)}, got ${JSON.stringify(got)}`)
}

async function checkRunners(): Promise<void> {
  const project = install('runners', [packed, ...RUNNERS])
  writeExamples(project.folder)
  await step('types, strict', () => checkTypes(project, 'node_modules/typescript/bin/tsc'))
  for (const major of NODES) {
    const node = installNode(major)
    await step(`Node ${major}: streambus start, produce, consume`, () => checkCommand({ ...project, node }))
    await step(`Node ${major}: embedded broker`, () => checkEmbeddedExample({ ...project, node }))
    for (const [runner, args] of Object.entries(EXAMPLES))
      await step(`Node ${major}: ${runner}`, () => void run({ ...project, node }, [node, ...args]))
  }
}

async function checkQueue(): Promise<void> {
  const project = install('queue', [packed, ...QUEUE_TOOLS])
  const esbuild = [path.join(project.folder, 'node_modules/.bin/esbuild'), '--bundle', '--platform=node', '--minify']
  const bundle: BundleCommand = (input, format, file) => [...esbuild, input, `--format=${format}`, `--outfile=${file}`]
  await step('queue: esbuild', () => checkBundler(project, bundle))
  await step('embedded: esbuild', () => checkEmbeddedBundle(project, bundle))
  await step('queue: Jest', () => checkJest(project))
  await step('queue: NestJS', () => checkNest(project))
  await step('queue: trace propagation', () => checkRecipe(project, 'tracing'))
  for (const major of OLD_NODES) {
    await step(`Node ${major} is rejected`, () => {
      const node = installNode(major)
      checkOldNode(project, [node])
      assert.throws(() => run(project, [node, path.join(ROOT, 'tools/package/build.mjs')]), /26 or newer/)
    })
  }
}

async function checkManagers(tools: Project): Promise<void> {
  const bin = (file: string): string[] => [process.execPath, path.join(tools.folder, 'node_modules', file)]
  const yarn = bin('@yarnpkg/cli-dist/bin/yarn.js')
  const managers: readonly (readonly [name: string, add: readonly string[], node: readonly string[]])[] = [
    ['pnpm', [...bin('pnpm/bin/pnpm.mjs'), 'add'], [process.execPath]],
    ['yarn 1', [...bin('yarn/bin/yarn.js'), 'add'], [process.execPath]],
    ['yarn 4, without node_modules', [...yarn, 'add'], [...yarn, 'node']]
  ]
  for (const [name, add, node] of managers) {
    await step(name, () => {
      const project = install(name.replaceAll(/\W+/g, '-'), [])
      fs.writeFileSync(path.join(project.folder, 'yarn.lock'), '')
      writeExamples(project.folder)
      run(project, [...add, `streambus@file:${packed}`, CLIENT])
      run(project, [...node, '--test', 'orders.node.mjs'])
      checkEmbeddedApp(project, node)
    })
  }
}

/** Every module must load under Bun for the message to appear. */
function checkBun(): void {
  const project = install('bun', [packed, 'bun@1.5.0'])
  const code = "import('streambus/testkit').then(kit => kit.startBroker()).catch(error => console.log(error.message))"
  const printed = run(project, [path.join(project.folder, 'node_modules/.bin/bun'), '-e', code])
  if (!printed.includes('Bun is not supported')) throw new Error(printed)
}

async function main(): Promise<void> {
  packed = pack(ROOT, directory.path)
  console.log(`packed ${path.basename(packed)}, ${(fs.statSync(packed).size / 1000).toFixed(0)} kB`)
  const tools = install('tools', TOOLS)
  const bin = (name: string): string => path.join(tools.folder, 'node_modules/.bin', name)
  await step('publint', () => void run(tools, [bin('publint'), 'run', packed, '--strict']))
  await step('attw', () => void run(tools, [bin('attw'), packed, '--profile', 'esm-only']))
  await step('attw, from CommonJS', () => void run(tools, [bin('attw'), packed, '--entrypoints', '.', 'queue']))
  await step('npm install', () => footprint(install('alone', [packed])))
  await checkRunners()
  await checkQueue()
  for (const [client, name] of CLIENTS) {
    await step(`faults with ${name}`, () => {
      const project = install(client, [packed, name, ...RUNNERS.filter(runner => runner.startsWith('vitest@'))])
      run(project, [project.node, ...faultExamplesWith(project.folder, client)])
    })
  }
  await step('@streambus/testkit', () => {
    const project = install('testkit', [packed, pack(path.join(ROOT, 'tools/package/testkit'), directory.path)])
    const code = "import('@streambus/testkit').then(async kit => (await kit.startBroker()).stop())"
    run(project, [project.node, '-e', code])
  })
  await step('Bun is rejected by name', checkBun)
  await checkManagers(tools)
  await step('npm install from Git, of what is committed', async () => {
    const project = install('git', [`git+file://${ROOT}`])
    await checkCommand(project)
    await checkEmbeddedExample(project)
  })
}

try {
  await main()
} catch (error) {
  // No step can run if the registry is unreachable or the build has failed.
  failed.push('preparation')
  console.log((error as Error).message)
} finally {
  if (flags.keep) console.log(`everything is in ${directory.path}`)
  else directory.remove()
}
console.log(failed.length === 0 ? 'all of it works' : `FAILED: ${failed.join(', ')}`)
process.exitCode = failed.length === 0 ? 0 : 1
