// `npm run test:long migration`: runs the commands of docs/MIGRATION.md, from Apache Kafka to three brokers and back.
import fs from 'node:fs'
import path from 'node:path'
import { SpawnedBroker, startBroker, tempDir } from '@streambus/testkit'
import { exitWithUsage, parseOptions } from '../../tools/script-options.ts'
import { jars, KAFKA } from '../client-commands.ts'
import { Application } from './application.ts'
import { Shell } from './guide.ts'
import { Kafka } from './kafka.ts'
import { Migration, PASSWORD } from './migration.ts'

const USAGE = `usage: npm run test:long migration -- [--classpath 'KAFKA_HOME/libs/*'] [--port N]

Starts Apache Kafka and MirrorMaker 2. Needs java and jq.

  --classpath PATH  Kafka's libraries (default: Maven downloads those of 4.3.1)
  --port N          the first of nine consecutive ports for the brokers (default 29300)`
const JVM_OPTIONS = [
  '-XX:TieredStopAtLevel=1',
  '-XX:+UseSerialGC',
  '-Xmx400m',
  '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn'
]
const ADMINISTRATOR = `SCRAM-SHA-256=[name=admin,password=${PASSWORD}]`
const SECURITY = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'sasl.enabled.mechanisms': 'SCRAM-SHA-256',
  'super.users': 'User:admin'
}

const { values } = parseOptions(USAGE, {
  options: { classpath: { type: 'string' }, port: { type: 'string', default: '29300' } }
})
const artifacts = ['kafka_2.13', 'connect-mirror', 'connect-runtime'].map(name => `${KAFKA}:${name}:4.3.1`)
const classpath = values.classpath ?? (await jars([...artifacts, 'org.slf4j:slf4j-simple:1.7.36']))
if (classpath === null) exitWithUsage(USAGE, 'mvn is not on the PATH; use --classpath')
const java = [...JVM_OPTIONS, '-cp', classpath]
const directory = tempDir('migration')
const port = Number(values.port)
const stops: (() => unknown)[] = []

try {
  // The topics inherit this retention, and StreamBus's default would delete their old records.
  const settings = { ...SECURITY, 'log.retention.ms': '-1' }
  const kafka = new Kafka({ java, directory: directory.path, port, administrator: ADMINISTRATOR, settings })
  await kafka.format()
  kafka.start()
  stops.push(() => kafka.stop('SIGKILL'))
  const users = path.join(directory.path, 'users')
  fs.writeFileSync(users, ADMINISTRATOR)
  const local = (offset: number): string => `127.0.0.1:${port + offset}`
  const addresses = [3, 4, 5].map(local)
  const brokers: SpawnedBroker[] = []
  // `startCluster` cannot authenticate.
  for (const [index, address] of addresses.entries()) {
    const config = {
      ...SECURITY,
      ...(index === 0 ? {} : { 'cluster.join': local(6) }),
      'node.id': index + 1,
      listeners: `SASL_PLAINTEXT://${address}`,
      'cluster.listener': local(6 + index),
      'scram.users.file': users,
      'group.initial.rebalance.delay.ms': 0,
      'log.retention.check.interval.ms': 1000
    }
    const broker = await SpawnedBroker.start({ config, dataDir: path.join(directory.path, `broker-${index + 1}`) })
    stops.push(() => broker.kill())
    brokers.push(broker)
  }
  const registry = await startBroker({ memory: true })
  stops.push(() => registry.stop())
  const application = new Application(java)
  stops.push(() => application.kill())
  const migration = new Migration({ directory: directory.path, shell: new Shell(directory.path, java), application })
  stops.push(() => migration.close())
  const apache = migration.side({ name: 'kafka', bootstrap: local(0), registry: registry.adminUrl, size: 1 })
  const own = { name: 'streambus', bootstrap: addresses.join(), registry: brokers[0]?.adminUrl ?? '', size: 3 }
  const streambus = migration.side(own)

  await migration.load(apache, async () => {
    await kafka.stop('SIGTERM')
    kafka.start()
  })
  await migration.move(apache, streambus, async () => {
    await brokers[2]?.kill()
    await brokers[2]?.start()
  })
  await migration.moveBack(streambus, apache)
  console.log('ok')
} catch (error) {
  console.error(error, `\nthe logs are in ${directory.path}`)
  process.exitCode = 1
} finally {
  for (const stop of stops.toReversed()) await stop()
}
if (process.exitCode !== 1) directory.remove()
