// Starts three brokers of StreamBus or of Apache Kafka, behind one interface.
import fs from 'node:fs'
import path from 'node:path'
import { Cleanup } from '../../tests/faults/durability/cleanup.ts'
import { jars, KAFKA, SLF4J } from '../../tests/support/client-commands.ts'
import * as kafka from '../../tests/support/kafka-cluster.ts'
import { bootstrapOf, discardBrokers, scrape, startBrokers } from '../broker-cluster.ts'
import { BrokerProcess } from '../broker-process.ts'
import { temporaryDirectory } from '../temporary-directory.ts'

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
  const directory = temporaryDirectory('kafka')
  const cleanup = new Cleanup()
  cleanup.add('files', () => fs.rmSync(directory, { recursive: true, force: true }))
  const brokers = await kafka.startKafka({ java, directory, cleanup, nodeIds: [1, 2, 3] }).catch(async error => {
    await cleanup.run()
    throw error
  })
  const first = brokers[0] as kafka.KafkaBroker
  return {
    bootstrap: kafka.bootstrapOf(brokers),
    directories: brokers.map(({ nodeId }) => path.join(directory, String(nodeId))),
    pids: () => brokers.map(({ pid }) => pid),
    isrShrinks: async () => Number.NaN,
    kill: () => first.kill(),
    restart: () => first.start(),
    close: () => cleanup.run()
  }
}
