// Agent commands for startup: they wait for the cluster, and apply the options `apply`, `topics` and `registry`. They
// bypass the listeners, so they work with any security settings.
import { createTopics } from '@streambus/admin/requests'
import type { Spec } from '@streambus/apply'
import { type BrokerMetrics, type Sample, samplesOf } from '@streambus/metrics'
import { describeQuorumApi, metadataApi } from '@streambus/protocol'
import { newTopicsOf, type TopicSchema, type Topics, throwIfNotCreated, topicEntries } from '../create-topics.ts'
import type { AgentContext } from './context.ts'

export function setupCommands({ nodeId, parts, admin }: AgentContext, metrics: BrokerMetrics) {
  const registerSchema = async (topic: string, schema: TopicSchema): Promise<void> => {
    const [[type, value]] = Object.entries(schema) as [[string, object | string]]
    const body = { schemaType: type.toUpperCase(), schema: typeof value === 'string' ? value : JSON.stringify(value) }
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
    /** Applies a parsed `streambus apply` file, with its replication factors capped at the number of live brokers. */
    async applySpec(spec: Spec) {
      const { applyForTest, localTarget } = await import('@streambus/apply')
      await applyForTest(spec, localTarget(admin()))
    },
    /** Creates the topics that do not exist, and registers their schemas. */
    async setUpTopics(requestedTopics: Topics) {
      throwIfNotCreated(await createTopics(admin(), newTopicsOf(requestedTopics), false))
      for (const [topic, { schema }] of topicEntries(requestedTopics)) if (schema) await registerSchema(topic, schema)
    },
    /** Whether this broker knows the topics, and serves the partitions that it leads. */
    async servesTopics(names: readonly string[]) {
      const { controller, partitions } = parts()
      const isServed = (name: string): boolean =>
        controller.image
          .topicByName(name)
          ?.partitions.every(
            ({ leader }, index) => leader !== nodeId || typeof partitions.leader(name, index) !== 'string'
          ) ?? false
      return names.every(isServed)
    },
    metricSamples: (name: string): Promise<Sample[]> => samplesOf(metrics, name)
  }
}

export function clusterCommands({ nodeId, parts, admin }: AgentContext) {
  return {
    nodeId: async () => nodeId,
    /** The numbers of live brokers and voters, according to this broker's metadata. */
    async membership() {
      const { send } = admin()
      const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
      const quorum = await send(describeQuorumApi, { topics })
      const { brokers } = await send(metadataApi, { topics: [] })
      return { liveBrokers: brokers.length, voters: quorum.topics[0]?.partitions[0]?.currentVoters.length ?? 0 }
    },
    /** Whether `brokerId` is fenced. Rejects unless the controller confirms that the local metadata is current. */
    async isFenced(brokerId: number) {
      const { peers, controller } = parts()
      if (!(await peers.isUpToDate())) throw new Error('there is no controller')
      return controller.image.brokers.get(brokerId)?.isFenced === true
    },
    /** The leader according to this broker's metadata; −1 if the partition is unknown or has no leader. */
    leaderOf: async (topic: string, partition: number) =>
      parts().controller.image.topicByName(topic)?.partitions[partition]?.leader ?? -1
  }
}
