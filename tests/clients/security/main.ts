// `npm run test:long security`: starts StreamBus and Apache Kafka with the same security settings and keytool's
// keystores, and compares the results that the same clients get.
import { execFileSync, spawn } from 'node:child_process'
import { openSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { startBroker, tempDir } from '@streambus/testkit'
import { parseBootstrap } from '@streambus/wire-client'
import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { kafkaClasspath, NO_KAFKA } from '../compat/runtimes.ts'
import { listenerSettings, probe } from './configuration.ts'
import { encodeStore, type WriteStore } from './keystores.ts'
import { createMatrix, type Matrix, SCRAM_USERS } from './matrix.ts'

const START_MS_MAX = 300_000
/** Tuned for JVMs that run only for seconds. */
const JVM_OPTIONS = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Xmx512m']

const USAGE = `usage: npm run test:long security -- [--classpath 'KAFKA_HOME/libs/*'] [--port N]

Starts Apache Kafka itself. Needs java and keytool.

  --classpath PATH  Kafka's libraries (default: Maven downloads them)
  --port N          the first of the consecutive ports that Kafka listens on (default 31200)`

const { values } = parseOptions(USAGE, {
  // The ports are between the range of `freePort` and the ephemeral ports, so that nothing else is given one of them.
  options: { classpath: { type: 'string' }, port: { type: 'string', default: '31200' } }
})
const classpath = values.classpath ?? (await kafkaClasspath()) ?? exitWithUsage(USAGE, NO_KAFKA)
const java = [...JVM_OPTIONS, '-cp', classpath]
/** The port of Kafka's controller. The inter-broker listener and the other listeners use the next ports. */
const firstPort = Number(values.port)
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

function kafkaProperties({ global, configurations }: Matrix): string {
  const own = listenerSettings(configurations, index => firstPort + 2 + index)
  const settings = {
    ...global,
    ...own,
    listeners: `CONTROLLER://127.0.0.1:${firstPort},INTERNAL://127.0.0.1:${firstPort + 1},${own.listeners}`,
    'listener.security.protocol.map': `CONTROLLER:PLAINTEXT,INTERNAL:PLAINTEXT,${own['listener.security.protocol.map']}`,
    'process.roles': 'broker,controller',
    'node.id': '1',
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.voters': `1@127.0.0.1:${firstPort}`,
    'inter.broker.listener.name': 'INTERNAL',
    'num.network.threads': '1',
    'log.dirs': at('kafka')
  }
  const escaped = (text: string): string =>
    text.replaceAll(/[^ -[\]-~]/g, unit => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
  return Object.entries(settings)
    .map(([name, value]) => `${name}=${escaped(value)}\n`)
    .join('')
}

/** Resolves with a function that stops Kafka. */
async function startKafka(matrix: Matrix): Promise<() => void> {
  const properties = at('server.properties')
  writeFileSync(properties, kafkaProperties(matrix))
  const users = SCRAM_USERS.flatMap(user => ['--add-scram', user])
  const format = ['kafka.tools.StorageTool', 'format', '-t', 'c3RyZWFtYnVzLXRlc3RzMA', '-c', properties, ...users]
  execFileSync('java', [...java, ...format], { env: { ...process.env, LC_ALL: 'C.UTF-8' } })
  const log = openSync(at('kafka.log'), 'w')
  const allowed = `-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=${matrix.jwksUrls.join(',')}`
  const kafka = spawn('java', [...java, allowed, 'kafka.Kafka', properties], { stdio: ['ignore', log, log] })
  const stop = (): void => void kafka.kill('SIGKILL')
  const isUp = (index: number): Promise<boolean> =>
    probe(firstPort + 1 + index, { tls: null, login: null }).then(Boolean, () => false)
  for (const untilMs = Date.now() + START_MS_MAX; !((await isUp(0)) && (await isUp(matrix.configurations.length))); ) {
    if (kafka.exitCode !== null || Date.now() > untilMs) {
      stop()
      throw new Error(`Kafka has not started:\n${readFileSync(at('kafka.log'), 'utf8').slice(0, 4_000)}`)
    }
    await setTimeout(1_000)
  }
  return stop
}

async function compare(matrix: Matrix): Promise<number> {
  writeFileSync(at('users'), SCRAM_USERS.join('\n'))
  const listeners = listenerSettings(matrix.configurations, () => 0)
  const broker = await startBroker({ config: { ...matrix.global, ...listeners, 'scram.users.file': at('users') } })
  let [clients, differences] = [0, 0]
  try {
    for (const [index, { title, clients: all }] of matrix.configurations.entries()) {
      for (const [client, security, expected] of all) {
        const kafka = await probe(firstPort + 2 + index, security)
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
  const stopKafka = await startKafka(matrix)
  process.exitCode = (await compare(matrix).finally(stopKafka)) === 0 ? 0 : 1
} finally {
  matrix.close()
  directory.remove()
}
