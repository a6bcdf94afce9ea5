// Plans the creation, configuration, expansion and deletion of a topic.
import { type ChangeOf, ChangeRejected, type Plan } from '@streambus/console'
import { createPartitionsApi, createTopicsApi, deleteTopicsApi, incrementalAlterConfigsApi } from '@streambus/protocol'
import { SCHEMAS_TOPIC } from '@streambus/schema-registry/log'
import type { TopicImage } from '../../../metadata/image.ts'
import { explicitConfigs, replicationFactorOf } from '../../../metadata/min-in-sync.ts'
import { INTERNAL_TOPICS } from '../../../metadata/topic-names.ts'
import { CLUSTER_NAME } from '../../../security/acl/terms.ts'
import {
  counted,
  requireConfigAccess,
  requirePermission,
  requireSuccess,
  requireTopic,
  type TaskContext,
  TIMEOUT_MS
} from './context.ts'
import { measure } from './replica-sizes.ts'
import { configWarnings, type Values } from './topic-warnings.ts'

/** Kafka's codes of resource types in configuration requests. */
export const CONFIG_RESOURCES = { topic: 2, broker: 4 } as const

export async function planCreateTopic(context: TaskContext, wanted: ChangeOf<'create-topic'>): Promise<Plan> {
  const { topic: name } = wanted
  if (!context.connection.access.wouldAllow('CREATE', 'CLUSTER', CLUSTER_NAME)) {
    requirePermission(context, 'CREATE', 'TOPIC', name)
  }
  const send = async ({ partitions, replicationFactor, configs }: typeof wanted, validateOnly: boolean) => {
    const topic = {
      name,
      numPartitions: partitions ?? -1,
      replicationFactor: replicationFactor ?? -1,
      assignments: [],
      configs: configs.map(([key, value]) => ({ name: key, value }))
    }
    const request = { topics: [topic], timeoutMs: TIMEOUT_MS, validateOnly }
    const { topics } = await context.connection.send(createTopicsApi, request)
    requireSuccess(topics)
    return topics[0]
  }
  // The response has the defaults, unless the caller lacks DESCRIBE_CONFIGS.
  const validated = context.isPreview ? await send(wanted, true) : undefined
  const known = (count = -1): number | null => (count > 0 ? count : null)
  const partitions = wanted.partitions ?? known(validated?.numPartitions)
  const replicationFactor = wanted.replicationFactor ?? known(validated?.replicationFactor)
  const change = { ...wanted, partitions, replicationFactor }
  const own = new Map(wanted.configs)
  const values = [...valuesOf(context, own)].filter(([key]) => own.has(key))
  const isUnreplicated = replicationFactor === 1 && context.image.brokers.size > 1
  return {
    change,
    differences: [
      { name: 'Topic', before: null, after: name },
      { name: 'Partitions', before: null, after: String(partitions ?? 'broker default') },
      { name: 'Replication factor', before: null, after: String(replicationFactor ?? 'broker default') },
      ...values.map(([key, value]) => ({ name: key, before: null, after: value }))
    ],
    warnings: [
      ...(isUnreplicated
        ? ['Reduced durability: with replication factor 1, a lost disk loses the records on it.']
        : []),
      ...configWarnings(null, new Map(values), replicationFactor ?? 1)
    ],
    async apply() {
      await send(change, false)
      return `Created topic ${name}.`
    }
  }
}

export async function planTopicConfigs(context: TaskContext, wanted: ChangeOf<'alter-topic-configs'>): Promise<Plan> {
  requireConfigAccess(context, 'TOPIC', wanted.topic)
  const topic = requireTopic(context, wanted.topic)
  const own = explicitConfigs(topic)
  const configs = wanted.configs.filter(([name, value]) => value !== (own.get(name) ?? null))
  if (configs.length === 0) throw new ChangeRejected('Nothing would change: the topic already has this configuration.')
  const resource = { resourceType: CONFIG_RESOURCES.topic, resourceName: topic.name }
  if (context.isPreview) await alterConfigs(context, resource, configs, true)
  const next = new Map(own)
  for (const [name, value] of configs) {
    if (value === null) next.delete(name)
    else next.set(name, value)
  }
  const [before, after] = [valuesOf(context, own, topic), valuesOf(context, next, topic)]
  const shown = (name: string, values: Values, overrides: Values): string =>
    `${values.get(name) ?? ''}${overrides.has(name) ? '' : ' (default)'}`.trim()
  return {
    change: { ...wanted, configs },
    differences: configs.map(([name]) => ({ name, before: shown(name, before, own), after: shown(name, after, next) })),
    warnings: [...internalWarnings(topic), ...configWarnings(before, after, lowestReplicationFactor(topic))],
    basis: topic.id,
    async apply() {
      await alterConfigs(context, resource, configs, false)
      return `Updated the configuration of topic ${topic.name}.`
    }
  }
}

export async function planAddPartitions(context: TaskContext, change: ChangeOf<'add-partitions'>): Promise<Plan> {
  requirePermission(context, 'ALTER', 'TOPIC', change.topic)
  const topic = requireTopic(context, change.topic)
  const send = async (validateOnly: boolean): Promise<void> => {
    const topics = [{ name: topic.name, count: change.partitions, assignments: null }]
    const request = { topics, timeoutMs: TIMEOUT_MS, validateOnly }
    requireSuccess((await context.connection.send(createPartitionsApi, request)).results)
  }
  if (context.isPreview) await send(true)
  return {
    change,
    differences: [{ name: 'Partitions', before: String(topic.partitions.length), after: String(change.partitions) }],
    warnings: [
      ...internalWarnings(topic),
      'Partitions cannot be removed again. Keys will map to other partitions, which breaks per-key ordering across this change.'
    ],
    basis: topic.id,
    async apply() {
      await send(false)
      return `Topic ${topic.name} now has ${counted(change.partitions, 'partition')}.`
    }
  }
}

export async function planDeleteTopic(context: TaskContext, change: ChangeOf<'delete-topic'>): Promise<Plan> {
  if (!context.connection.access.wouldAllow('DELETE', 'CLUSTER', CLUSTER_NAME)) {
    requirePermission(context, 'DELETE', 'TOPIC', change.topic)
  }
  if (!context.settings['delete.topic.enable']) {
    throw new ChangeRejected('Topic deletion is disabled: delete.topic.enable is false.')
  }
  const topic = requireTopic(context, change.topic)
  const { id: topicId, name, partitions } = topic
  const measured = partitions.map(({ index, leader }) => ({ topicId, index, leader, copies: 1 }))
  return {
    change,
    differences: [{ name: 'Topic', before: `${name}, ${counted(partitions.length, 'partition')}`, after: null }],
    warnings: [
      ...internalWarnings(topic),
      'Data loss: all records of the topic, and the offsets that groups have committed for it, are deleted permanently.'
    ],
    confirmation: name,
    ...(context.isPreview && { volume: { action: 'delete', ...(await measure(context.replicaSizes, measured)) } }),
    basis: topicId,
    async apply() {
      // By id, so that a topic that was just created with the same name is safe.
      const request = { topics: [{ name: null, topicId }], timeoutMs: TIMEOUT_MS }
      requireSuccess((await context.connection.send(deleteTopicsApi, request)).responses)
      return `Deleted topic ${name}.`
    }
  }
}

/** Sends IncrementalAlterConfigs. A null value deletes the override. */
export async function alterConfigs(
  { connection }: TaskContext,
  resource: { readonly resourceType: number; readonly resourceName: string },
  changes: readonly (readonly [name: string, value: string | null])[],
  validateOnly: boolean
): Promise<void> {
  const [set, remove] = [0, 1]
  const configs = changes.map(([name, value]) => ({ name, value, configOperation: value === null ? remove : set }))
  const request = { resources: [{ ...resource, configs }], validateOnly }
  requireSuccess((await connection.send(incrementalAlterConfigsApi, request)).responses)
}

function valuesOf({ configs }: TaskContext, own: ReadonlyMap<string, string>, topic?: TopicImage): Values {
  return new Map(configs.describeTopic(own, topic).map(({ name, value }) => [name, value]))
}

function lowestReplicationFactor({ partitions }: TopicImage): number {
  return partitions.reduce((least, each) => Math.min(least, replicationFactorOf(each)), Number.POSITIVE_INFINITY)
}

function internalWarnings({ name }: TopicImage): string[] {
  if (!INTERNAL_TOPICS.has(name) && name !== SCHEMAS_TOPIC) return []
  return [`${name} is an internal topic. Changing it can break consumer groups, transactions or the schema registry.`]
}
