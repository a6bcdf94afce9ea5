// The short form of `npm run test:long package`: packs this checkout and uses it from another folder, with the
// clone's packages and no registry. Only the long form has jest, mocha, pnpm, yarn, other versions of Node, publint,
// attw, esbuild, NestJS and the OpenTelemetry SDK.
import { execFile, execFileSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { gunzipSync } from 'node:zlib'
import { type TempDir, tempDir } from '@streambus/testkit'
import * as fc from 'fast-check'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { encodeStore } from '../../clients/security/keystores.ts'
import { checkedPorts, LOCAL_DEFAULTS } from '../../clients/security/listed-ports.ts'
import { issue } from '../../clients/security/pki.ts'
import { MockS3 } from '../../sim/kit/mock-s3.ts'
import { brokenLinks } from '../docs/markdown.ts'
import { checkEmbeddedApp, checkEmbeddedBundle, checkEmbeddedExample } from './embedded-checks.ts'
import { checkTypes, faultExamplesWith, writeExamples } from './examples.ts'
import { createProject, type Project, pack, roundTripThroughCli, run } from './project.ts'
import { type BundleCommand, checkBundler, checkOldNode, checkRecipe } from './queue-checks.ts'

const ROOT = path.join(import.meta.dirname, '../../..')
/** The packages that the examples need besides StreamBus. */
const TOOLS = ['kafkajs', '@platformatic/kafka', 'vitest', '@types/node']

let directory: TempDir
let project: Project

beforeAll(() => {
  directory = tempDir('package')
  const modules = path.join(directory.path, 'node_modules')
  project = createProject(directory.path)
  fs.mkdirSync(modules)
  const file = pack(ROOT, directory.path)
  execFileSync('tar', ['xf', '-'], { cwd: directory.path, input: gunzipSync(fs.readFileSync(file)) })
  fs.renameSync(path.join(directory.path, 'package'), path.join(modules, 'streambus'))
  const manifest = fs.readFileSync(path.join(modules, 'streambus/package.json'), 'utf8')
  const { dependencies } = JSON.parse(manifest) as { readonly dependencies: object }
  // Link only the declared dependencies, so that an undeclared import fails.
  for (const name of [...Object.keys(dependencies), ...TOOLS]) {
    fs.mkdirSync(path.dirname(path.join(modules, name)), { recursive: true })
    fs.symlinkSync(path.join(ROOT, 'node_modules', name), path.join(modules, name), 'junction')
  }
  writeExamples(directory.path)
})

afterAll(() => directory.remove())

test('the installed command starts a broker, which gives back what it was sent', async () => {
  const seed = Number(process.env['SEED'] ?? Date.now())
  const text = fc.string({ unit: 'grapheme', minLength: 1 }).filter(line => !/[\r\n]/.test(line))
  const lines = await fc.sample(text, { seed, numRuns: 50 })
  expect(await roundTripThroughCli(project, lines), `SEED=${seed}`).toEqual(lines)
})

test.skipIf(process.platform !== 'linux')(
  'the installed broker reads PKCS12, and lists the ports that it has open',
  async () => {
    const { key, certificate } = issue('broker', null)
    const keystore = path.join(directory.path, 'broker.p12')
    fs.writeFileSync(keystore, encodeStore({ type: 'PKCS12', password: 'changeit', key, chain: [certificate] }))
    const tls = `ssl.keystore.location: ${keystore}\nssl.keystore.password: changeit\n`
    const defaults = LOCAL_DEFAULTS.replace('schema.registry.listener: ', '$&https://') + tls
    const command = path.join(directory.path, 'node_modules/streambus/dist/cli/bin/streambus.js')
    expect(await checkedPorts(command, defaults, false)).toContain('SCHEMA_REGISTRY: TLS, none')
  }
)

test('the installed broker serves the runbooks', () => {
  const script = `require('streambus/testkit').startBroker({ memory: true }).then(async broker => {
    console.log(await (await fetch(broker.adminUrl + '/runbooks/BrokerDown')).text())
    await broker.stop()
  })`
  expect(run(project, [project.node, '-e', script])).toContain('# BrokerDown')
})

test('a start that traces says what to install', () => {
  const start = ['node_modules/streambus/dist/cli/bin/streambus.js', 'start', '--listeners', 'PLAINTEXT://127.0.0.1:0']
  const tracing = ['--admin-listener', '127.0.0.1:0', '--set', 'tracing.otlp.endpoint=http://127.0.0.1:4318']
  expect(() => run(project, [project.node, ...start, ...tracing])).toThrow(/npm install @opentelemetry\/api@/)
})

test.each([
  ['vitest', ['node_modules/vitest/vitest.mjs', 'run', 'orders.test.js']],
  ['the Vitest fixture', ['node_modules/vitest/vitest.mjs', 'run', 'fixture.test.js']],
  ['arrange and assert', ['assert.mjs']],
  ['node:test', ['--test', 'orders.node.mjs']],
  ['TypeScript', ['orders.mts']],
  ['TLS and SASL', ['secure.mts']],
  ['CommonJS', ['-e', "require('streambus/testkit').startBroker({ memory: true }).then(broker => broker.stop())"]],
  ['faults', ['node_modules/vitest/vitest.mjs', 'run', 'faults.test.js']],
  ['broker time', ['time.mts']],
  ['a broker that is killed', ['crash.mts']],
  ['chaos', ['chaos.mts']],
  ['a cluster that loses a broker', ['cluster.mts']]
])('an example of docs/TESTING.md runs: %s', (_name, args) => {
  run(project, [project.node, ...args])
})

test('the fault examples of docs/TESTING.md run with KafkaJS', () => {
  run(project, [project.node, ...faultExamplesWith(project.folder, 'kafkajs')])
})

/** Runs an example against a new broker until it has printed a line, and then sends it SIGTERM. */
const WITH_BROKER = `
  const { startBroker } = await import('streambus/testkit')
  const { spawn } = await import('node:child_process')
  const { once } = await import('node:events')
  const broker = await startBroker({ memory: true })
  const env = { ...process.env, BOOTSTRAP: broker.bootstrap }
  const child = spawn(process.execPath, [process.argv[1]], { env, stdio: ['ignore', 'pipe', 'inherit'] })
  const exited = once(child, 'exit')
  const [line] = await Promise.race([once(child.stdout, 'data'), exited])
  child.kill('SIGTERM')
  console.log(String(line).trim(), '| exit code', String((await exited)[0]))
  await broker.stop()`

test.skipIf(process.platform === 'win32').each([
  ['emails.mjs', 'sending to ada@example.com'],
  ['invoices.mts', 'invoice 17 is done']
])('an example of docs/QUEUES.md runs, and shuts down gracefully: %s', (file, line) => {
  expect(run(project, [project.node, '--input-type=module', '-e', WITH_BROKER, file])).toBe(`${line} | exit code 0\n`)
})

test('the testing example of docs/QUEUES.md passes', () => {
  run(project, [project.node, '--test', 'reminders.node.mjs'])
})

test('the outbox of docs/QUEUE-RECIPES.md adds each job once', () => checkRecipe(project, 'outbox'))

const ROLLDOWN = [process.execPath, path.join(ROOT, 'node_modules/rolldown/bin/cli.mjs'), '--platform', 'node']
const rolldown: BundleCommand = (input, format, output) => [...ROLLDOWN, input, '--format', format, '--file', output]

test('an application that rolldown has bundled runs compressed jobs without node_modules', () =>
  checkBundler(project, rolldown))

test.skipIf(process.platform === 'win32')('the example of docs/EMBEDDED.md runs, and shuts down gracefully', () =>
  checkEmbeddedExample(project)
)

test('an embedded broker starts from CommonJS, and from a bundle', () => {
  checkEmbeddedApp(project, [project.node, '--no-experimental-require-module'])
  checkEmbeddedBundle(project, rolldown)
})

test('the package has the manual, and every file that its pages link to', () => {
  const home = path.join(directory.path, 'node_modules/streambus')
  const pages = fs.globSync('**/*.md', { cwd: home })
  expect(pages.map(page => path.basename(page))).toEqual(expect.arrayContaining(['EMBEDDED.md', 'QUEUES.md']))
  expect(pages.flatMap(page => brokenLinks(path.join(home, page)).map(link => `${page}: ${link}`))).toEqual([])
})

test('streambus/queue loads where require cannot load ES modules, as in Jest', () => {
  const args = ['--no-experimental-require-module', '-p', "require('streambus/queue').Queue.name"]
  expect(run(project, [project.node, ...args])).toBe('Queue\n')
})

test('every entry point rejects an old Node', () => {
  const imitate =
    "Object.defineProperty(process.versions, 'node', { value: '24.21.0' }); delete process.getBuiltinModule"
  const oldNode = [project.node, '--import', `data:text/javascript,${imitate}`]
  checkOldNode(project, oldNode)
  expect(() => run(project, [...oldNode, path.join(ROOT, 'tools/package/build.mjs')])).toThrow('26 or newer')
})

const LOADED_BY_QUEUE = `
  const loaded = []
  require('node:module').registerHooks({ load: (url, context, next) => (loaded.push(url), next(url, context)) })
  import('streambus/queue').then(queue => {
    const required = require('streambus/queue')
    console.log(JSON.stringify({ loaded, names: Object.keys(required).filter(name => queue[name] === required[name]) }))
  })`

test('importing streambus/queue loads no broker code, and gives the same classes as require', () => {
  const { loaded, names } = JSON.parse(run(project, [project.node, '-e', LOADED_BY_QUEUE])) as Record<string, string[]>
  expect(names).toEqual(['LockLostError', 'Queue', 'QueueError', 'RejectError', 'RetryError'])
  const files = loaded?.filter(url => !/^node:|crc-?32/.test(url)) ?? []
  expect(files).toEqual([expect.stringMatching(/\/streambus\/dist\/client\/src\/queue\/index\.js$/)])
  // These strings occur only in the code of the broker and its storage.
  expect(/log\.dirs|\.txnindex/.exec(fs.readFileSync(new URL(files[0] ?? ''), 'utf8'))?.[0]).toBeUndefined()
})

const LOADED_BY_BROKER = `
  const loaded = []
  require('node:module').registerHooks({ load: (url, context, next) => (loaded.push(url), next(url, context)) })
  const url = process.argv[1]
  require('streambus/testkit').startBroker({ config: { 'remote.storage.url': url } }).then(async broker => {
    const status = () => fetch(broker.adminUrl + '/api/v1/remote-storage').then(response => response.json())
    while (url && (await status()).remote_storage.brokers[0].state === 'checking');
    console.log(JSON.stringify({ loaded, state: (await status()).remote_storage?.brokers[0].state }))
    await broker.stop()
  })`

test('the package carries the S3 client and the credential chain, and loads them only for a store', async () => {
  const mock = await new MockS3().start()
  onTestFinished(() => mock.stop())
  const profile = path.join(directory.path, 'credentials')
  fs.writeFileSync(profile, '[default]\naws_access_key_id=from-profile\naws_secret_access_key=secret\n')
  const start = async (url: string): Promise<{ loaded: string[]; state?: string }> => {
    const options = { cwd: directory.path, env: { ...process.env, AWS_SHARED_CREDENTIALS_FILE: profile } }
    return JSON.parse((await promisify(execFile)(project.node, ['-e', LOADED_BY_BROKER, url], options)).stdout)
  }
  const ofStore = (urls: string[]): string[] =>
    urls.filter(url => /parts\/(tiered-storage|broker-wiring-remote)/.test(url))
  expect(ofStore((await start('')).loaded)).toEqual([])
  const { loaded, state } = await start(mock.url('a'))
  expect([state, ofStore(loaded).length > 0]).toEqual(['usable', true])
  expect(mock.requests[0]?.headers.authorization).toContain('from-profile')
})

const HISTORY = `
  const { startBroker } = await import('streambus/testkit')
  const broker = await startBroker({ dataDir: 'history-data' })
  console.log((await (await fetch(broker.adminUrl + '/console/api/graphs?hours=168')).json()).isStored)
  await broker.stop()`

test('the history store opens with the LevelDB binary that the package carries', () => {
  expect(run(project, [project.node, '--input-type=module', '-e', HISTORY]).trim()).toBe('true')
})

const REGISTER = `
  const schemas = {
    AVRO: '"string"',
    JSON: '{ "$schema": "http://json-schema.org/draft-07/schema#", "type": "object" }',
    PROTOBUF: 'syntax = "proto3"; message Order { string book = 1; }'
  }
  const { startBroker } = await import('streambus/testkit')
  const broker = await startBroker({ memory: true })
  for (const [schemaType, schema] of Object.entries(schemas)) {
    const answer = await fetch(broker.schemaRegistryUrl + '/subjects/' + schemaType + '/versions', {
      method: 'POST',
      headers: { 'content-type': 'application/vnd.schemaregistry.v1+json' },
      body: JSON.stringify({ schemaType, schema })
    })
    console.log(schemaType, answer.status)
  }
  await broker.stop()`

test('the schema registry has the libraries that the package carries', () => {
  const output = run(project, [project.node, '--input-type=module', '-e', REGISTER])
  expect(output.trim().split('\n')).toEqual(['AVRO 200', 'JSON 200', 'PROTOBUF 200'])
})

test('the types are strict, and need no others', () => {
  checkTypes(project, path.join(ROOT, 'node_modules/typescript/bin/tsc'))
})
