// Runs real Confluent schema registry clients against a broker, and checks the compatibility of generated schemas.
import fs from 'node:fs'
import path from 'node:path'
import { SpawnedBroker } from '@streambus/testkit'
import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { installed, isOnPath, step } from '../../support/installed.ts'
import { runOk } from '../compat/run.ts'

const CLIENTS = path.join(import.meta.dirname, 'clients')
const CLIENT_MS = 3 * 60_000
const PAIRS_MS = 60 * 60_000
const COMPATIBILITY = 'compatibility'
const PAIRS = path.join(import.meta.dirname, '../../../packages/schema-registry/test/schema/main.ts')

interface Client {
  readonly name: string
  /** The program that is needed to install the client. */
  readonly tool: string
  readonly packages: readonly string[]
  /** Installs `packages` into the directory `home`. */
  install(home: string, packages: readonly string[]): Promise<void>
  command(home: string): readonly string[]
}

const python: Client = {
  name: 'confluent-kafka',
  tool: 'python3',
  packages: ['confluent-kafka[schemaregistry,avro,json,protobuf]==2.16.2'],
  async install(home, packages) {
    await step('python3', '-m', 'venv', home)
    await step(path.join(home, 'bin/pip'), 'install', '--quiet', ...packages)
  },
  command: home => [path.join(home, 'bin/python'), path.join(CLIENTS, 'confluent_kafka_client.py')]
}

const node = (name: string, file: string, packages: readonly string[]): Client => ({
  name,
  tool: 'npm',
  packages,
  async install(home) {
    fs.writeFileSync(path.join(home, 'package.json'), '{ "private": true }')
    await step('npm', 'install', '--prefix', home, '--ignore-scripts', '--no-audit', '--no-fund', ...packages)
  },
  command(home) {
    // Copy the script next to its packages, so that its imports resolve.
    fs.copyFileSync(path.join(CLIENTS, file), path.join(home, file))
    return [process.execPath, '--no-warnings', path.join(home, file)]
  }
})

const go: Client = {
  name: 'franz-go',
  tool: 'go',
  packages: [
    'github.com/twmb/franz-go@v1.22.6',
    'github.com/twmb/franz-go/pkg/sr@v1.9.0',
    'github.com/hamba/avro/v2@v2.31.0'
  ],
  async install(home, packages) {
    fs.writeFileSync(path.join(home, 'go.mod'), 'module streambus.test/registry\n\ngo 1.27\n')
    await step('go', '-C', home, 'get', ...packages)
  },
  command(home) {
    fs.copyFileSync(path.join(CLIENTS, 'franz_go_client.go'), path.join(home, 'main.go'))
    return ['go', '-C', home, 'run', '-mod=mod', '.']
  }
}

/** The order matters: the first client writes the data that the others read. */
const clients: readonly Client[] = [
  python,
  node('@kafkajs/confluent-schema-registry', 'kafkajs-client.mjs', [
    '@kafkajs/confluent-schema-registry@4.1.0',
    'kafkajs@2.2.4'
  ]),
  node('@confluentinc/schemaregistry', 'schemaregistry-client.mjs', ['@confluentinc/schemaregistry@1.10.1']),
  go
]

const USAGE = `usage: npm run test:long registry -- [NAME]

Installs the clients once, below node_modules/.cache, and skips those whose toolchain is missing.

  NAME  only this part: ${[COMPATIBILITY, ...clients.map(({ name }) => name)].join(', ')}`

const [wanted = null] = parseOptions(USAGE, { allowPositionals: true }).positionals
if (wanted !== null && wanted !== COMPATIBILITY && !clients.some(({ name }) => name === wanted)) exitWithUsage(USAGE)
const counts = { passed: 0, failed: 0, skipped: 0 }
if (wanted === null || wanted === COMPATIBILITY) {
  counts[await passes(COMPATIBILITY, async () => [process.execPath, '--no-warnings', PAIRS], PAIRS_MS)]++
}
const broker = await SpawnedBroker.start()
for (const client of clients) if (wanted === null || client.name === wanted) counts[await check(client)]++
await broker.stop()
console.log('\nSKIP  Java: its serializers are not on Maven Central')
console.log(`${counts.passed} passed, ${counts.failed} failed, ${counts.skipped + 1} skipped`)
process.exitCode = counts.failed === 0 ? 0 : 1

async function check(client: Client): Promise<keyof typeof counts> {
  if (!(await isOnPath(client.tool))) {
    console.log(`\n${client.name}\nSKIP  ${client.tool} is not on the PATH`)
    return 'skipped'
  }
  const command = async (): Promise<readonly string[]> => [
    ...client.command(await installed(homeOf(client), client.packages, client.install)),
    broker.bootstrap,
    broker.adminUrl
  ]
  return passes(client.name, command, CLIENT_MS)
}

function homeOf({ name }: Client): string {
  return `streambus-registry/${name.replaceAll(/\W+/g, '-')}`
}

async function passes(
  name: string,
  command: () => Promise<readonly string[]>,
  timeoutMs: number
): Promise<'passed' | 'failed'> {
  console.log(`\n${name}`)
  try {
    const [program = '', ...args] = await command()
    const printed = await runOk(program, args, { timeoutMs })
    console.log(printed.toString().trimEnd().replaceAll(/^/gm, '  '))
    return 'passed'
  } catch (error) {
    console.log(`FAIL  ${(error as Error).message}`)
    return 'failed'
  }
}
