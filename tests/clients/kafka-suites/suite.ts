// What a suite runs on: three new brokers, and Apache Kafka's programs from Maven Central.
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createClient, createTopic } from '@streambus/client'
import type { TestCluster } from '@streambus/testkit'
import type { ClusterClient } from '@streambus/wire-client'
import type { Cleanup } from '../../faults/durability/cleanup.ts'
import type { Random } from '../../sim/kit/random.ts'
import { jars, KAFKA } from '../../support/client-commands.ts'
import { brokerOf, checkRunning, IDS, startCampaignCluster, untilHealthy } from '../../support/cluster.ts'
import { isOnPath } from '../../support/installed.ts'
import { Program } from '../../support/program.ts'

const VERSION = '4.3.1'
const PACKAGES = [
  ...['tools', 'streams'].map(name => `${KAFKA}:kafka-${name}:${VERSION}`),
  ...['clients', 'streams'].map(name => `${KAFKA}:kafka-${name}:${VERSION}:test`),
  'org.slf4j:slf4j-simple:1.7.36'
]
const JVM = ['-Xmx512m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn']
const SETTINGS = { 'offsets.topic.num.partitions': 3, 'transaction.state.log.num.partitions': 3 }
const DOWN_MS_MAX = 3_000

interface SuiteOptions {
  readonly classpath: string
  readonly directory: string
  readonly kills: number
  readonly random: Random
  readonly cleanup: Cleanup
  readonly log: (line: string) => void
}

export interface SuiteContext extends SuiteOptions {
  readonly cluster: TestCluster
  readonly client: ClusterClient
}

export interface Suite {
  readonly settings?: Readonly<Record<string, number>>
  /** Resolves with a summary if the suite has passed. */
  run(context: SuiteContext): Promise<string>
}

export async function suiteClasspath(): Promise<string> {
  const classpath = (await isOnPath('java')) ? await jars(PACKAGES) : null
  if (classpath === null) throw new Error('java (JDK 25 or newer) and mvn must be on the PATH')
  return classpath
}

export async function runSuite(suite: Suite, options: SuiteOptions): Promise<string> {
  const { directory, cleanup } = options
  const config = { ...SETTINGS, ...suite.settings }
  const cluster = await startCampaignCluster(IDS.length, { directory, cleanup, config })
  const client = createClient({ bootstrap: cluster.bootstrap, clientId: 'kafka-suites' })
  const closeClient = cleanup.add('client', () => client.destroy())
  await untilHealthy(client)
  const summary = await suite.run({ ...options, cluster, client })
  checkRunning(cluster)
  await closeClient()
  await cluster.kill()
  return summary
}

/** The program's temporary files and its output, `<name>.log`, are in the suite's directory. */
export function startJava(
  { classpath, directory, cleanup }: SuiteContext,
  name: string,
  args: readonly string[]
): Program {
  return new Program(['java', ...JVM, `-Djava.io.tmpdir=${directory}`, '-cp', classpath, ...args], {
    name,
    cleanup,
    // Number formats and the order of `sort` depend on the locale.
    env: { ...process.env, LC_ALL: 'C.UTF-8' },
    onOutput: text => fs.appendFileSync(path.join(directory, `${name}.log`), text)
  })
}

export async function createTopics(
  { client }: SuiteContext,
  names: readonly string[],
  partitions: number
): Promise<void> {
  for (const name of names) await createTopic(client, { name, partitions, replicationFactor: IDS.length })
  await untilHealthy(client)
}

/** Kills a random broker with SIGKILL, restarts it, and waits for full ISRs. */
export async function killBroker({ cluster, client, random, log }: SuiteContext): Promise<void> {
  const [id, downMs] = [random.pick(IDS), random.below(DOWN_MS_MAX)]
  checkRunning(cluster)
  log(`broker ${id} is killed for ${downMs} ms`)
  await brokerOf(cluster, id).kill()
  await sleep(downMs)
  await brokerOf(cluster, id).start()
  await untilHealthy(client)
}
