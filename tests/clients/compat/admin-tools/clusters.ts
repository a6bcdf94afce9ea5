// Starts a StreamBus cluster and an Apache Kafka cluster with the same brokers, log directories and settings.
import { mkdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { freePort, startCluster } from '@streambus/testkit'
import type { KafkaHost } from './kafka-host.ts'

export interface Cluster {
  /** The address of broker 1, which is never stopped. */
  readonly bootstrap: string
  /** Contains the log directories, and the files that the tools read. */
  readonly directory: string
  /** A clean shutdown. */
  stopBroker(nodeId: number): Promise<void>
}

export const NODE_IDS = [1, 2, 3] as const

const SETTINGS = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
  'auto.create.topics.enable': false,
  'auto.leader.rebalance.enable': false,
  'group.initial.rebalance.delay.ms': 0,
  'min.insync.replicas': 1,
  'offsets.topic.num.partitions': 1,
  'transaction.state.log.num.partitions': 1,
  'log.cleaner.backoff.ms': 1000,
  'log.cleaner.dedupe.buffer.size': 4 * 1024 * 1024
}

export function logDirs(directory: string, nodeId: number): string[] {
  return ['a', 'b'].map(disk => path.join(directory, `${nodeId}${disk}`))
}

export async function startStreamBus(directory: string): Promise<Cluster & { stop(): Promise<void> }> {
  const cluster = await startCluster(NODE_IDS.length, {
    dataDir: directory,
    config: SETTINGS,
    own: nodeId => ({ config: { 'log.dirs': logDirs(directory, nodeId).join(',') } })
  })
  return {
    bootstrap: cluster.brokers[0]?.bootstrap ?? '',
    directory,
    stopBroker: async nodeId => cluster.brokers[nodeId - 1]?.stop(),
    stop: async () => void (await Promise.all(cluster.brokers.map(broker => broker.kill())))
  }
}

export async function startKafka(host: KafkaHost, directory: string): Promise<Cluster> {
  const must = async (...words: string[]): Promise<void> => {
    const { code, output } = await host.request(words)
    if (code !== 0) throw new Error(`${words.join(' ')} failed:\n${output}`)
  }
  const address = async (): Promise<string> => `127.0.0.1:${await freePort()}`
  const nodes = await Promise.all(
    NODE_IDS.map(async id => {
      return {
        id,
        broker: await address(),
        controller: await address(),
        file: path.join(directory, `${id}.properties`)
      }
    })
  )
  mkdirSync(directory, { recursive: true })
  for (const { id, broker, controller, file } of nodes) {
    const settings = {
      ...SETTINGS,
      'node.id': id,
      'process.roles': 'broker,controller',
      listeners: `PLAINTEXT://${broker},CONTROLLER://${controller}`,
      'controller.listener.names': 'CONTROLLER',
      'controller.quorum.voters': nodes.map(node => `${node.id}@${node.controller}`).join(','),
      'log.dirs': logDirs(directory, id).join(','),
      'log.initial.task.delay.ms': 0
    }
    const lines = Object.entries(settings).map(([name, value]) => `${name}=${value}\n`)
    writeFileSync(file, lines.join(''))
    await must('kafka.tools.StorageTool', 'format', '-t', 'c3RyZWFtYnVzLXRlc3RzMA', '-c', file)
  }
  await must('start', ...nodes.map(({ file }) => file))
  return { bootstrap: nodes[0]?.broker ?? '', directory, stopBroker: nodeId => must('stop', String(nodeId - 1)) }
}
