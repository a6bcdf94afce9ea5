// `npm run test:long security`: starts StreamBus and Apache Kafka with the same security settings and keytool's
// keystores, and compares the results that the same clients get.
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { startBroker, tempDir } from '@streambus/testkit'
import { parseBootstrap } from '@streambus/wire-client'
import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { eventually } from '../../../tools/wait.ts'
import { type Cleanup, withCleanup } from '../../faults/durability/cleanup.ts'
import { type KafkaBroker, startKafka } from '../../support/kafka-cluster.ts'
import { kafkaClasspath, NO_KAFKA } from '../compat/runtimes.ts'
import { listenerSettings, listenersOf, probe } from './configuration.ts'
import { encodeStore, type WriteStore } from './keystores.ts'
import { createMatrix, type Matrix, SCRAM_USERS } from './matrix.ts'

/** Tuned for JVMs that run only for seconds. */
const JVM_OPTIONS = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Xmx512m']

const USAGE = `usage: npm run test:long security -- [--classpath 'KAFKA_HOME/libs/*']

Starts Apache Kafka itself. Needs java and keytool.

  --classpath PATH  Kafka's libraries (default: Maven downloads them)`

const { values } = parseOptions(USAGE, { options: { classpath: { type: 'string' } } })
const classpath = values.classpath ?? (await kafkaClasspath()) ?? exitWithUsage(USAGE, NO_KAFKA)
const directory = tempDir('security')
const at = (name: string): string => path.join(directory.path, name)

const writeWithKeytool: WriteStore = (file, content) => {
  const { type, password, key, keyPassword, trusted = [], isLegacy = false } = content
  const options = [...JVM_OPTIONS, ...(isLegacy ? ['-Dkeystore.pkcs12.legacy'] : [])].map(each => `-J${each}`)
  const keytool = (...args: string[]): unknown =>
    execFileSync('keytool', [...options, '-noprompt', ...args], { stdio: 'pipe' })
  if (key !== undefined) {
    writeFileSync(at('source.p12'), encodeStore({ ...content, type: 'PKCS12', trusted: [] }))
    const source = ['-srckeystore', at('source.p12'), '-srcstorepass', password, '-srcalias', 'key']
    const target = ['-destkeystore', file, '-deststoretype', type, '-deststorepass', password]
    keytool('-importkeystore', ...source, ...target, '-destkeypass', keyPassword ?? password)
  }
  for (const [index, pem] of trusted.entries()) {
    writeFileSync(at('source.pem'), pem)
    const store = ['-keystore', file, '-storetype', type, '-storepass', password]
    keytool('-importcert', '-alias', `ca-${index}`, '-file', at('source.pem'), ...store)
  }
}

async function startReference({ global, configurations, jwksUrls }: Matrix, cleanup: Cleanup): Promise<KafkaBroker> {
  const allowed = `-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=${jwksUrls.join(',')}`
  const listeners = listenersOf(configurations)
  const [broker] = (await startKafka({
    java: [...JVM_OPTIONS, allowed, '-cp', classpath],
    directory: at('kafka'),
    cleanup,
    nodeIds: [1],
    listeners,
    settings: () => ({ ...global, ...listenerSettings(configurations), 'num.network.threads': 1 }),
    scramUsers: SCRAM_USERS
  })) as [KafkaBroker]
  // Kafka opens its listeners one by one.
  for (const name of Object.keys(listeners))
    await eventually(() => probe(broker.port(name), { tls: null, login: null }))
  return broker
}

async function compare(matrix: Matrix, reference: KafkaBroker): Promise<number> {
  writeFileSync(at('users'), SCRAM_USERS.join('\n'))
  const listeners = listenerSettings(matrix.configurations)
  const broker = await startBroker({ config: { ...matrix.global, ...listeners, 'scram.users.file': at('users') } })
  let [clients, differences] = [0, 0]
  try {
    for (const [index, { title, clients: all }] of matrix.configurations.entries()) {
      for (const [client, security, expected] of all) {
        const kafka = await probe(reference.port(`L${index}`), security)
        const streambus = await probe(parseBootstrap(broker.bootstrap)[index]?.port ?? 0, security)
        clients++
        if (kafka === expected && streambus === expected) continue
        differences++
        console.log(`${title}, ${client}: expected ${expected}, Kafka ${kafka}, StreamBus ${streambus}`)
      }
    }
  } finally {
    await broker.stop()
  }
  console.log(`${matrix.configurations.length} configurations, ${clients} clients, ${differences} differences`)
  return differences
}

const matrix = await createMatrix(directory.path, writeWithKeytool)
try {
  const differences = await withCleanup(async cleanup => compare(matrix, await startReference(matrix, cleanup)))
  process.exitCode = differences === 0 ? 0 : 1
} finally {
  matrix.close()
  directory.remove()
}
