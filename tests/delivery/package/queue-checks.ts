// Checks of an installed `streambus/queue`: bundlers, Jest, and the recipes of docs/QUEUE-RECIPES.md.
import assert from 'node:assert/strict'
import fs from 'node:fs'
import path from 'node:path'
import { SpawnedBroker, tempDir } from '@streambus/testkit'
import { examples } from './examples.ts'
import { type Project, run } from './project.ts'

const CODECS = ['gzip', 'snappy', 'lz4', 'zstd']

/** The options of `nest new` that affect modules and types, by NestJS version. */
const NEST_OPTIONS = {
  10: '--module commonjs --target es2021',
  12: '--module nodenext --target es2023 --isolatedModules --strict'
}

export type BundleCommand = (input: string, format: string, output: string) => readonly string[]

export function copyApp(name: string, folder: string): void {
  fs.copyFileSync(path.join(import.meta.dirname, 'apps', name), path.join(folder, name))
}

/** Starts a broker with TLS, SASL and a compressed topic named after each codec. `use` gets queue options as JSON. */
async function withBroker(use: (options: string) => void): Promise<void> {
  const topics = Object.fromEntries(CODECS.map(codec => [codec, { config: { 'compression.type': codec } }]))
  await using broker = await SpawnedBroker.start({ memory: true, secure: true, topics })
  use(JSON.stringify(broker.clients.queue))
}

/** Bundles an application in both formats, and runs it in a folder without node_modules. */
export async function checkBundler(project: Project, command: BundleCommand): Promise<void> {
  copyApp('queue-app.mjs', project.folder)
  const deployed = tempDir('bundle')
  await withBroker(options => {
    for (const [format, file] of Object.entries({ esm: 'app.mjs', cjs: 'app.cjs' })) {
      run(project, command('queue-app.mjs', format, path.join(deployed.path, file)))
      const printed = run({ ...project, folder: deployed.path }, [project.node, file, options, ...CODECS])
      assert.equal(printed, CODECS.map(codec => `${codec.repeat(100)}\n`).join(''))
    }
  }).finally(() => deployed.remove())
}

export function checkJest(project: Project): Promise<void> {
  copyApp('queue-in-jest.cjs', project.folder)
  const jest = ['node_modules/jest/bin/jest.js', '--testRegex=queue-in-jest', '--testTimeout=60000']
  return withBroker(options => {
    fs.writeFileSync(path.join(project.folder, 'queue-options.json'), options)
    run(project, [project.node, ...jest])
  })
}

/** Writes a recipe and the program that checks it into a new subfolder. */
function writeRecipe(project: Project, recipe: string, check: string): Project {
  const folder = fs.mkdtempSync(path.join(project.folder, 'recipe-'))
  fs.writeFileSync(path.join(folder, recipe), examples(['QUEUE-RECIPES.md']).get(recipe) ?? '')
  copyApp(check, folder)
  return { ...project, folder }
}

export function checkRecipe(project: Project, name: 'outbox' | 'tracing'): void {
  run(writeRecipe(project, `${name}.mjs`, `${name}-check.mjs`), [project.node, `${name}-check.mjs`])
}

/** Needs TypeScript 5, which still has the module resolution that NestJS 10 configures. */
export function checkNest(project: Project): void {
  const compiler = path.join(project.folder, 'node_modules/typescript/bin/tsc')
  for (const options of Object.values(NEST_OPTIONS)) {
    const app = writeRecipe(project, 'emails.module.ts', 'nest-check.mjs')
    fs.writeFileSync(path.join(app.folder, 'mailer.ts'), 'export class Mailer { async send(_to: string) {} }\n')
    const args = `${options} --types node --skipLibCheck --declaration --experimentalDecorators --emitDecoratorMetadata`
    run(app, [app.node, compiler, 'emails.module.ts', ...args.split(' ')])
    run(app, [app.node, 'nest-check.mjs'])
  }
}

/** Checks that every entry point names the Node version that it needs. `node` is the command of an older one. */
export function checkOldNode(project: Project, node: readonly string[]): void {
  const scripts = ['', '/queue', '/testkit', '/vitest'].map(entry => ['-e', `import('streambus${entry}')`])
  for (const args of [...scripts, ['-e', "require('streambus/queue')"], ['node_modules/streambus/bin/streambus.js']])
    assert.throws(() => run(project, [...node, ...args]), /Node [\d.]+ is too old.* 26 or newer/)
}
