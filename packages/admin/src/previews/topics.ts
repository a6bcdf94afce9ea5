// Plans the creation, configuration, expansion and deletion of a topic.

import { counted } from '@streambus/base/format'
import { deleteTopicsApi, hasDeletionProtection, protectedTopicMessage } from '@streambus/protocol'
import { CLUSTER_NAME } from '../acl/rule.ts'
import { type ChangeOf, ChangeRejected, type Plan } from '../changes/changes.ts'
import { type ConfigChange, ConfigResourceType, incrementalAlterConfigs } from '../requests/configs.ts'
import { TIMEOUT_MS } from '../requests/sender.ts'
import { ADDED_PARTITIONS_WARNING, createPartitions, createTopics } from '../requests/topics.ts'
import {
  requireConfigAccess,
  requirePermission,
  requireSuccess,
  requireTopic,
  type TaskContext,
  type TopicImage
} from './context.ts'
import { undeletionNotice } from './deleted-topics.ts'
import { originalReplicas } from './reassignments.ts'
import { measure } from './replica-sizes.ts'
import { configWarnings, type EffectiveConfigValues, TOPIC_DELETION } from './topic-warnings.ts'

export async function planCreateTopic(context: TaskContext, requestedChange: ChangeOf<'create-topic'>): Promise<Plan> {
  const { topic: name } = requestedChange
  if (!context.access.wouldAllow('CREATE', 'CLUSTER', CLUSTER_NAME)) {
    requirePermission(context, 'CREATE', 'TOPIC', name)
  }
  const send = async ({ partitions, replicationFactor, configs }: typeof requestedChange, validateOnly: boolean) => {
    const topic = { name, partitions, replicationFactor, configs: configChangesOf(configs) }
    const topics = await createTopics(context.sender, [topic], validateOnly)
    requireSuccess(topics)
    return topics[0]
  }
  // The response has the default partition count and replication factor, unless the caller lacks DESCRIBE_CONFIGS.
  const validationResult = context.isPreview ? await send(requestedChange, true) : undefined
  const positiveOrNull = (count = -1): number | null => (count > 0 ? count : null)
  const partitions = requestedChange.partitions ?? positiveOrNull(validationResult?.numPartitions)
  const replicationFactor = requestedChange.replicationFactor ?? positiveOrNull(validationResult?.replicationFactor)
  const change = { ...requestedChange, partitions, replicationFactor }
  const overrides = new Map(requestedChange.configs)
  const values = [...valuesOf(context, overrides)].filter(([key]) => overrides.has(key))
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

export async function planTopicConfigs(
  context: TaskContext,
  requestedChange: ChangeOf<'alter-topic-configs'>
): Promise<Plan> {
  requireConfigAccess(context, 'TOPIC', requestedChange.topic)
  const topic = requireTopic(context, requestedChange.topic)
  const oldOverrides = context.topicRules.overridesOf(topic)
  const configs = requestedChange.configs.filter(([name, value]) => value !== (oldOverrides.get(name) ?? null))
  if (configs.length === 0) throw new ChangeRejected('Nothing would change: the topic already has this configuration.')
  const update = { type: ConfigResourceType.topic, name: topic.name, changes: configChangesOf(configs) }
  if (context.isPreview) requireSuccess(await incrementalAlterConfigs(context.sender, [update], true))
  const newOverrides = new Map(oldOverrides)
  for (const [name, value] of configs) {
    if (value === null) newOverrides.delete(name)
    else newOverrides.set(name, value)
  }
  const before = valuesOf(context, oldOverrides, topic)
  const after = valuesOf(context, newOverrides, topic)
  const valueText = (name: string, values: EffectiveConfigValues, overrides: EffectiveConfigValues): string =>
    `${values.get(name) ?? ''}${overrides.has(name) ? '' : ' (default)'}`.trim()
  return {
    change: { ...requestedChange, configs },
    differences: configs.map(([name]) => ({
      name,
      before: valueText(name, before, oldOverrides),
      after: valueText(name, after, newOverrides)
    })),
    warnings: [
      ...internalWarnings(context, topic),
      ...configWarnings(before, after, lowestReplicationFactor(topic), context.clock?.wallMs())
    ],
    basis: topic.id,
    async apply() {
      requireSuccess(await incrementalAlterConfigs(context.sender, [update], false))
      return `Updated the configuration of topic ${topic.name}.`
    }
  }
}

export async function planAddPartitions(context: TaskContext, change: ChangeOf<'add-partitions'>): Promise<Plan> {
  requirePermission(context, 'ALTER', 'TOPIC', change.topic)
  const topic = requireTopic(context, change.topic)
  const expansion = { name: topic.name, count: change.partitions }
  if (context.isPreview) requireSuccess(await createPartitions(context.sender, [expansion], true))
  return {
    change,
    differences: [{ name: 'Partitions', before: String(topic.partitions.length), after: String(change.partitions) }],
    warnings: [
      ...internalWarnings(context, topic),
      `Partitions cannot be removed again, and ${ADDED_PARTITIONS_WARNING}.`
    ],
    basis: topic.id,
    async apply() {
      requireSuccess(await createPartitions(context.sender, [expansion], false))
      return `Topic ${topic.name} now has ${counted(change.partitions, 'partition')}.`
    }
  }
}

export async function planDeleteTopic(context: TaskContext, change: ChangeOf<'delete-topic'>): Promise<Plan> {
  if (!context.access.wouldAllow('DELETE', 'CLUSTER', CLUSTER_NAME)) {
    requirePermission(context, 'DELETE', 'TOPIC', change.topic)
  }
  if (!context.settings['delete.topic.enable']) {
    throw new ChangeRejected('Topic deletion is disabled: delete.topic.enable is false.')
  }
  const topic = requireTopic(context, change.topic)
  const { id: topicId, name, partitions } = topic
  if (hasDeletionProtection(context.topicRules.overridesOf(topic)))
    throw new ChangeRejected(`POLICY_VIOLATION: ${protectedTopicMessage(name)}.`)
  const partitionsToDelete = partitions.map(({ index, leader }) => ({ topicId, index, leader, copies: 1 }))
  return {
    change,
    differences: [{ name: 'Topic', before: `${name}, ${counted(partitions.length, 'partition')}`, after: null }],
    warnings: [
      ...internalWarnings(context, topic),
      TOPIC_DELETION.warning,
      await undeletionNotice(context.sender, [name])
    ],
    confirmation: name,
    ...(context.isPreview && {
      volume: { action: 'delete', ...(await measure(context.replicaSizes, partitionsToDelete)) }
    }),
    basis: topicId,
    async apply() {
      // Deletes by topic id, so that a topic that was just recreated with the same name is not deleted.
      const request = { topics: [{ name: null, topicId }], timeoutMs: TIMEOUT_MS }
      requireSuccess((await context.sender.send(deleteTopicsApi, request)).responses)
      return `Deleted topic ${name}.`
    }
  }
}

function valuesOf(
  { topicRules }: TaskContext,
  overrides: ReadonlyMap<string, string>,
  topic?: TopicImage
): EffectiveConfigValues {
  return new Map(topicRules.effectiveConfigs(overrides, topic).map(({ name, value }) => [name, value]))
}

function lowestReplicationFactor({ partitions }: TopicImage): number {
  return partitions.reduce((min, each) => Math.min(min, originalReplicas(each).length), Number.POSITIVE_INFINITY)
}

function internalWarnings({ topicRules }: TaskContext, { name }: TopicImage): string[] {
  if (!topicRules.isInternal(name)) return []
  return [`${name} is an internal topic. Changing it can break consumer groups, transactions or the schema registry.`]
}

function configChangesOf(pairs: readonly (readonly [string, string | null])[]): ConfigChange[] {
  return pairs.map(([name, value]) => ({ name, value }))
}
