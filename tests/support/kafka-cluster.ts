// Starts Apache Kafka on reserved ports, with one JVM per broker. Each broker is also a voter of the KRaft quorum.
import assert from 'node:assert/strict'
import fs from 'node:fs'
import path from 'node:path'
import { withClient } from '@streambus/client'
import { freePort } from '@streambus/testkit'
import { eventually, withTimeout } from '../../tools/wait.ts'
import type { Cleanup } from '../faults/durability/cleanup.ts'
import { Program } from './program.ts'

const CLUSTER_ID = 'c3RyZWFtYnVzLXRlc3RzMA'
const WAIT_MS_MAX = 300_000

type Settings = Readonly<Record<string, string | number | boolean>>

export interface KafkaOptions {
  /** The JVM's arguments, including Kafka's class path. */
  readonly java: readonly string[]
  /** Gets the properties, the output and, unless `log.dirs` is set, the data of each broker, named by node id. */
  readonly directory: string
  readonly cleanup: Cleanup
  readonly nodeIds: readonly number[]
  /** The security protocol of each additional listener, by name. The inter-broker listener is always PLAINTEXT. */
  readonly listeners?: Readonly<Record<string, string>>
  readonly settings?: (nodeId: number) => Settings
  /** In the format of `kafka-storage format --add-scram`. Only with KRaft. */
  readonly scramUsers?: readonly string[]
  /** Keeps the metadata in one ZooKeeper server instead of KRaft. */
  readonly hasZooKeeper?: boolean
}

export interface KafkaBroker {
  readonly nodeId: number
  readonly pid: number
  /** The port of a listener; by default, of PLAINTEXT. */
  port(listener?: string): number
  /** Restarts the broker, and waits until every broker reports all brokers live. */
  start(): Promise<void>
  /** A clean shutdown. */
  stop(): Promise<void>
  kill(): Promise<void>
}

interface Node {
  readonly nodeId: number
  /** By listener name. */
  readonly ports: Record<string, number>
}

/** Resolves when every broker reports all brokers live. `cleanup` kills them. */
export async function startKafka(options: KafkaOptions): Promise<KafkaBroker[]> {
  const { directory, nodeIds, listeners, hasZooKeeper = false } = options
  fs.mkdirSync(directory, { recursive: true })
  const protocols = { PLAINTEXT: 'PLAINTEXT', ...listeners, ...(!hasZooKeeper && { CONTROLLER: 'PLAINTEXT' }) }
  const nodes: Node[] = nodeIds.map(nodeId => ({ nodeId, ports: {} }))
  for (const { ports } of nodes) for (const name of Object.keys(protocols)) ports[name] = await freePort()
  const metadata = hasZooKeeper ? await startZooKeeper(options) : quorumSettings(nodes)
  await Promise.all(nodes.map(node => configure(node, { ...metadata, ...listenerSettings(node, protocols) }, options)))

  const launch = ({ nodeId }: Node): Program =>
    java(`${nodeId}`, ['kafka.Kafka', fileOf(`${nodeId}`, options)], options)
  const programs = nodes.map(launch)
  const untilJoined = async (): Promise<void> => {
    await eventually(async () => {
      // A broker that has exited ends the wait, and is reported below.
      for (const node of nodes) if (programs.every(({ isRunning }) => isRunning)) await checkJoined(node, nodes.length)
    }, WAIT_MS_MAX)
    for (const program of programs) program.checkRunning()
  }
  await untilJoined()
  return nodes.map((node, index) => {
    const program = (): Program => programs[index] as Program
    return {
      nodeId: node.nodeId,
      get pid() {
        return program().pid
      },
      port: (listener = 'PLAINTEXT') => node.ports[listener] as number,
      start() {
        programs[index] = launch(node)
        return untilJoined()
      },
      stop: () => withTimeout(program().kill('SIGTERM'), `the shutdown of broker ${node.nodeId}`, WAIT_MS_MAX),
      kill: () => program().kill()
    }
  })
}

export function bootstrapOf(brokers: readonly KafkaBroker[], listener?: string): string {
  return brokers.map(broker => `127.0.0.1:${broker.port(listener)}`).join()
}

function quorumSettings(nodes: readonly Node[]): Settings {
  return {
    'process.roles': 'broker,controller',
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.voters': nodes.map(({ nodeId, ports }) => `${nodeId}@127.0.0.1:${ports['CONTROLLER']}`).join()
  }
}

function listenerSettings({ ports }: Node, protocols: Settings): Settings {
  const entries = Object.entries(protocols)
  return {
    listeners: entries.map(([name]) => `${name}://127.0.0.1:${ports[name]}`).join(),
    'listener.security.protocol.map': entries.map(entry => entry.join(':')).join()
  }
}

/** Resolves with the settings that connect a broker to the server. */
async function startZooKeeper(options: KafkaOptions): Promise<Settings> {
  const clientPort = await freePort()
  const settings = { dataDir: path.join(options.directory, 'zookeeper'), clientPortAddress: '127.0.0.1', clientPort }
  const file = writeProperties('zookeeper', { ...settings, 'admin.enableServer': false, forceSync: 'no' }, options)
  java('zookeeper', ['org.apache.zookeeper.server.ZooKeeperServerMain', file], options)
  return { 'zookeeper.connect': `127.0.0.1:${clientPort}`, 'zookeeper.connection.timeout.ms': 120_000 }
}

/** Writes the broker's properties, and formats its log directories. `assigned` overrides the caller's settings. */
async function configure({ nodeId }: Node, assigned: Settings, options: KafkaOptions): Promise<void> {
  const { directory, settings, scramUsers = [], hasZooKeeper = false } = options
  const own = { [hasZooKeeper ? 'broker.id' : 'node.id']: nodeId, 'log.dirs': path.join(directory, `${nodeId}`) }
  const file = writeProperties(`${nodeId}`, { ...own, ...settings?.(nodeId), ...assigned }, options)
  if (hasZooKeeper) return
  const flags = ['-t', CLUSTER_ID, '-c', file, ...scramUsers.flatMap(user => ['--add-scram', user])]
  await java(`${nodeId}`, ['kafka.tools.StorageTool', 'format', ...flags], options).completed()
}

function fileOf(name: string, { directory }: KafkaOptions): string {
  return path.join(directory, `${name}.properties`)
}

/** Returns the file's path. Java reads it as Latin-1, so all but printable ASCII is escaped, and so are backslashes. */
function writeProperties(name: string, settings: Settings, options: KafkaOptions): string {
  const escaped = (text: string): string =>
    text.replaceAll(/[^ -[\]-~]/g, unit => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
  const lines = Object.entries(settings).map(([key, value]) => `${key}=${escaped(String(value))}\n`)
  fs.writeFileSync(fileOf(name, options), lines.join(''))
  return fileOf(name, options)
}

function java(name: string, args: readonly string[], options: KafkaOptions): Program {
  return new Program(['java', ...options.java, ...args], {
    name: `${args[0]} (${name})`,
    cleanup: options.cleanup,
    // Java decodes its arguments, such as SCRAM passwords, by the locale.
    env: { ...process.env, LC_ALL: 'C.UTF-8' },
    onOutput: text => fs.appendFileSync(path.join(options.directory, `${name}.log`), text)
  })
}

async function checkJoined({ nodeId, ports }: Node, count: number): Promise<void> {
  const bootstrap = `127.0.0.1:${ports['PLAINTEXT']}`
  const { brokers } = await withClient({ bootstrap, clientId: 'setup' }, client => client.metadata([]))
  assert.equal(brokers.length, count, `Kafka's broker ${nodeId} knows ${brokers.length} live brokers`)
}
