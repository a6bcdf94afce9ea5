// Agent commands behind the options `apply`, `topics` and `registry`. They bypass listeners, so any security works.
import type { Spec } from '@streambus/apply'
import { type BrokerMetrics, type Sample, samplesOf } from '@streambus/metrics'
import { createTopicsApi } from '@streambus/protocol'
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
