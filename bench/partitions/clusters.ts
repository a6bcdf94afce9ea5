// Starts three brokers of StreamBus or of Apache Kafka, behind one interface.
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import { promisify } from 'node:util'
import { freePort } from '@streambus/testkit'
import { jars, KAFKA, SLF4J } from '../../tests/support/client-commands.ts'
import { eventually } from '../../tools/wait.ts'
import { bootstrapOf, discardBrokers, scrape, startBrokers } from '../broker-cluster.ts'
import { BrokerProcess } from '../broker-process.ts'
import { temporaryDirectory } from '../temporary-directory.ts'
import { withBenchClient } from '../topics.ts'

const KAFKA_READY_MS_MAX = 180_000

export interface Cluster {
  readonly bootstrap: string
  readonly directories: readonly string[]
  pids(): readonly number[]
  /** How many replicas have left an ISR. NaN if the brokers do not report it. */
  isrShrinks(): Promise<number>
  /** Kills the first broker with SIGKILL. */
  kill(): Promise<void>
  /** Starts the first broker again. */
  restart(): Promise<void>
  close(): Promise<void>
}

/** `main` is the entry script. The first broker is the active controller. */
export async function startStreamBus(main: string): Promise<Cluster> {
  const brokers = await startBrokers(() => ({ main, environment: { STREAMBUS_DELETE_TOPIC_RETENTION_MS: undefined } }))
  const first = brokers[0] as BrokerProcess
  return {
    bootstrap: bootstrapOf(brokers),
    directories: brokers.map(({ directory }) => directory),
    pids: () => brokers.map(({ pid }) => pid),
    async isrShrinks() {
      const metrics = await Promise.all(brokers.map(scrape))
      return metrics.reduce((sum, each) => sum + each('streambus_isr_shrinks_total'), 0)
    },
    kill: () => first.kill(),
    async restart() {
      const { address, directory, environment } = first
      brokers[0] = await BrokerProcess.start({ main, address, directory, environment })
    },
    close: () => discardBrokers(brokers)
  }
}

/** Kafka with its defaults and a heap of 1 GiB. Each broker is also a voter of the controller quorum. */
export async function startKafka(version: string): Promise<Cluster> {
  const classpath = await jars([`${KAFKA}:kafka_2.13:${version}`, SLF4J])
  if (classpath === null) throw new Error('mvn, which fetches Kafka, is not on the PATH')
  const java = ['-Xmx1g', '-XX:+UseG1GC', '-XX:MaxGCPauseMillis=20', '-cp', classpath]
  const root = temporaryDirectory('kafka')
  const nodes = await Promise.all(
    [1, 2, 3].map(async id => ({ id, port: await freePort(), quorumPort: await freePort(), data: `${root}/${id}` }))
  )
  for (const { id, port, quorumPort, data } of nodes) {
    const settings = [
      'process.roles=broker,controller',
      `node.id=${id}`,
      `listeners=PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${quorumPort}`,
      'controller.listener.names=CONTROLLER',
      `controller.quorum.voters=${nodes.map(each => `${each.id}@127.0.0.1:${each.quorumPort}`).join()}`,
      `log.dirs=${data}`
    ]
    fs.writeFileSync(`${data}.properties`, settings.join('\n'))
    const format = ['kafka.tools.StorageTool', 'format', '-t', 'c3RyZWFtYnVzLWJlbmNoMA', '-c', `${data}.properties`]
    await promisify(execFile)('java', [...java, ...format])
  }
  const start = (id: number): ChildProcess =>
    spawn('java', [...java, 'kafka.Kafka', `${root}/${id}.properties`], { stdio: 'ignore' })
  const children = nodes.map(({ id }) => start(id))
  const close = async (): Promise<void> => {
    await Promise.all(children.map(kill))
    fs.rmSync(root, { recursive: true, force: true })
  }
  const untilJoined = (): Promise<void> =>
    eventually(async () => {
      for (const { port } of nodes) {
        const { brokers } = await withBenchClient({ host: '127.0.0.1', port }, client => client.metadata([]))
        if (brokers.length < nodes.length) throw new Error(`Kafka has ${brokers.length} live brokers`)
      }
    }, KAFKA_READY_MS_MAX)
  try {
    await untilJoined()
  } catch (error) {
    await close()
    throw error
  }
  return {
    bootstrap: nodes.map(({ port }) => `127.0.0.1:${port}`).join(),
    directories: nodes.map(({ data }) => data),
    pids: () => children.map(({ pid }) => pid ?? 0),
    isrShrinks: async () => Number.NaN,
    kill: () => kill(children[0]),
    restart() {
      children[0] = start(1)
      return untilJoined()
    },
    close
  }
}

async function kill(child: ChildProcess | undefined): Promise<void> {
  if (child?.kill('SIGKILL') === true) await once(child, 'exit')
}
