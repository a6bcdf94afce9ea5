// Starts a StreamBus cluster and an Apache Kafka cluster with the same brokers, log directories and settings.
import path from 'node:path'
import { startCluster } from '@streambus/testkit'
import type { Cleanup } from '../../../faults/durability/cleanup.ts'
import { bootstrapOf, startKafka } from '../../../support/kafka-cluster.ts'

export interface Cluster {
  /** The address of broker 1, which is never stopped. */
  readonly bootstrap: string
  /** Contains the log directories, and the files that the tools read. */
  readonly directory: string
  /** A clean shutdown. */
  stopBroker(nodeId: number): Promise<void>
  /** Kills the brokers that still run. */
  kill(): Promise<unknown>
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

export async function startStreamBus(directory: string, cleanup: Cleanup): Promise<Cluster> {
  const cluster = await startCluster(NODE_IDS.length, {
    dataDir: directory,
    config: SETTINGS,
    own: nodeId => ({ config: { 'log.dirs': logDirs(directory, nodeId).join(',') } })
  })
  cleanup.add('brokers', () => cluster.kill())
  return {
    bootstrap: cluster.brokers[0]?.bootstrap ?? '',
    directory,
    stopBroker: async nodeId => cluster.brokers[nodeId - 1]?.stop(),
    kill: () => cluster.kill()
  }
}

export async function startReference(java: readonly string[], directory: string, cleanup: Cleanup): Promise<Cluster> {
  const brokers = await startKafka({
    java,
    directory,
    cleanup,
    nodeIds: NODE_IDS,
    settings: nodeId => ({ ...SETTINGS, 'log.dirs': logDirs(directory, nodeId).join(), 'log.initial.task.delay.ms': 0 })
  })
  return {
    bootstrap: bootstrapOf(brokers.slice(0, 1)),
    directory,
    stopBroker: async nodeId => brokers[nodeId - 1]?.stop(),
    kill: () => Promise.all(brokers.map(broker => broker.kill()))
  }
}
