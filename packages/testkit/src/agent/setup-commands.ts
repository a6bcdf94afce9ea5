// Agent commands that a starter uses to wait for the cluster, and to apply the options `apply`, `topics` and
// `registry`. They bypass the listeners, so they work with any security settings.
import type { Spec } from '@streambus/apply'
import { type BrokerMetrics, type Sample, samplesOf } from '@streambus/metrics'
import { createTopicsApi, describeQuorumApi, metadataApi } from '@streambus/protocol'
import { newTopicsOf, type TopicSchema, type Topics, throwIfNotCreated, topicEntries } from '../create-topics.ts'
import type { AgentContext } from './context.ts'

export interface SetupCommands {
  /** Caps the replication factors at the number of live brokers. */
  applySpec(spec: Spec): Promise<void>
  /** Creates the topics that do not exist, and registers their schemas. */
  setUpTopics(topics: Topics): Promise<void>
  /** Whether this broker knows the topics, and serves the partitions that it leads. */
  servesTopics(names: readonly string[]): Promise<boolean>
  metricSamples(name: string): Promise<Sample[]>
}

const TIMEOUT_MS = 30_000
/** Leaves the choice to the broker (KIP-464). */
const BROKER_DEFAULT = -1

export function setupCommands({ nodeId, parts, admin }: AgentContext, metrics: BrokerMetrics): SetupCommands {
  const registerSchema = async (topic: string, schema: TopicSchema): Promise<void> => {
    const [[type, given]] = Object.entries(schema) as [[string, object | string]]
    const body = { schemaType: type.toUpperCase(), schema: typeof given === 'string' ? given : JSON.stringify(given) }
    const { status, text } = await admin().handleSchemaRequest({
      method: 'POST',
      path: `/subjects/${encodeURIComponent(`${topic}-value`)}/versions`,
      query: new URLSearchParams(),
      accept: 'application/json',
      body: JSON.stringify(body)
    })
    if (status === 200) return
    const { message = '' } = JSON.parse(text) as { readonly message?: string }
    throw new Error(`the schema of topic ${topic} was not registered: ${message}`)
  }
  return {
    async applySpec(spec) {
      const { applyForTest, localTarget } = await import('@streambus/apply')
      await applyForTest(spec, localTarget(admin()))
    },
    async setUpTopics(wanted) {
      const topics = newTopicsOf(wanted).map(({ name, partitions, replicationFactor, configs = [] }) => ({
        name,
        numPartitions: partitions ?? BROKER_DEFAULT,
        replicationFactor: replicationFactor ?? BROKER_DEFAULT,
        assignments: [],
        configs: [...configs]
      }))
      throwIfNotCreated((await admin().send(createTopicsApi, { topics, timeoutMs: TIMEOUT_MS })).topics)
      for (const [topic, { schema }] of topicEntries(wanted)) if (schema) await registerSchema(topic, schema)
    },
    async servesTopics(names) {
      const { controller, partitions } = parts()
      const isServed = (name: string): boolean =>
        controller.image
          .topicByName(name)
          ?.partitions.every(
            ({ leader }, at) => leader !== nodeId || typeof partitions.leader(name, at) !== 'string'
          ) ?? false
      return names.every(isServed)
    },
    metricSamples: name => samplesOf(metrics, name)
  }
}

export interface ClusterCommands {
  nodeId(): Promise<number>
  /** The state according to this broker's metadata. */
  membership(): Promise<{ readonly liveBrokers: number; readonly voters: number }>
  /** Rejects unless a controller confirms that this broker has the latest metadata. */
  isFenced(brokerId: number): Promise<boolean>
  /** The leader according to this broker's metadata; −1 if the partition is unknown or has no leader. */
  leaderOf(topic: string, partition: number): Promise<number>
}

export function clusterCommands({ nodeId, parts, admin }: AgentContext): ClusterCommands {
  return {
    nodeId: async () => nodeId,
    async membership() {
      const { send } = admin()
      const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
      const quorum = await send(describeQuorumApi, { topics })
      const { brokers } = await send(metadataApi, { topics: [] })
      return { liveBrokers: brokers.length, voters: quorum.topics[0]?.partitions[0]?.currentVoters.length ?? 0 }
    },
    async isFenced(brokerId) {
      const { peers, controller } = parts()
      if (!(await peers.isUpToDate())) throw new Error('there is no controller')
      return controller.image.brokers.get(brokerId)?.isFenced === true
    },
    leaderOf: async (topic, partition) =>
      parts().controller.image.topicByName(topic)?.partitions[partition]?.leader ?? -1
  }
}
