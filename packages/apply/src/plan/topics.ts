// Plans the creation, growth, configuration and deletion of topics.
import {
  ADDED_PARTITIONS_WARNING,
  type Configs,
  configsOf,
  createPartitions,
  createTopics,
  deleteTopics,
  protectedTopics,
  type Topic
} from '@streambus/admin'
import { isAuthorized } from '@streambus/admin/acl'
import { Errors, protectedTopicMessage } from '@streambus/protocol'
import type { TopicSpec } from '../spec.ts'
import { editsOf, planConfigs, positionOf } from './configs.ts'
import { change, inRequestOrder, type Plan } from './plan.ts'
import { queueTopics } from './queues.ts'

const SUCCESS = { errorCode: 0 }

export async function planTopics(
  plan: Plan,
  declaredTopics: readonly TopicSpec[],
  currentTopics: ReadonlyMap<string, Topic>
): Promise<void> {
  const { replicationFactorMax = Infinity } = plan.options
  const topics = declaredTopics.map(topic => {
    const { replicationFactor } = topic
    return { ...topic, replicationFactor: replicationFactor && Math.min(replicationFactor, replicationFactorMax) }
  })
  const topicsToUpdate = topics.filter(({ name }) => currentTopics.has(name))
  await planCreations(
    plan,
    topics.filter(({ name }) => !currentTopics.has(name))
  )
  await planPartitions(plan, topicsToUpdate, currentTopics)
  await planConfigs(plan, 'topic', topicsToUpdate)
}

async function planCreations(plan: Plan, topics: readonly TopicSpec[]): Promise<void> {
  // Default configs are cached by replication factor, because the default min.insync.replicas can depend on it.
  const defaults = new Map<number | undefined, Configs>()
  const items = []
  for (const topic of topics) {
    const { name, partitions, replicationFactor } = topic
    const inheritedConfigs = defaults.get(replicationFactor) ?? (await defaultsOf(plan, topic))
    defaults.set(replicationFactor, inheritedConfigs)
    const edits = editsOf(plan, topic, inheritedConfigs)
    const details = [
      `partitions: ${partitions ?? '(default)'}, replication factor: ${replicationFactor ?? '(default)'}`,
      ...edits.map(edit => `${edit.name}: ${edit.value}`)
    ]
    const records = 1 + (partitions ?? 1) + edits.length
    const locate = (message: string): string => positionOf(topic, message)
    items.push({ ...topic, configs: edits, records, locate, change: change('create', 'topic', name, details) })
  }
  await plan.addValidated(items, async (batch, validateOnly) => {
    const results = await createTopics(plan.target, batch, validateOnly)
    // A retried request or another broker that applies the same file may have created the topic.
    return inRequestOrder(batch, results, ({ name }) => name).map(result =>
      result?.errorCode === Errors.TOPIC_ALREADY_EXISTS.code ? SUCCESS : result
    )
  })
}

/** The config that the topic would inherit; empty if the broker does not return it. */
async function defaultsOf(plan: Plan, topic: TopicSpec): Promise<Configs> {
  const [result] = await createTopics(plan.target, [{ ...topic, partitions: 1, configs: [] }], true)
  const configs = configsOf('topic', result?.configs ?? [])
  return new Map([...configs].map(([name, value]) => [name, { ...value, isOwn: false }]))
}

async function planPartitions(plan: Plan, topics: readonly TopicSpec[], currentTopics: ReadonlyMap<string, Topic>) {
  const items = topics.flatMap(({ name, at, partitions, replicationFactor }) => {
    const currentTopic = currentTopics.get(name) as Topic
    const count = partitions ?? currentTopic.partitions
    if (replicationFactor !== undefined && replicationFactor !== currentTopic.replicationFactor) {
      const difference = `has replication factor ${currentTopic.replicationFactor}, not ${replicationFactor}`
      plan.conflicts.push({ at, message: `topic ${name} ${difference}; change it with \`streambus cluster reassign\`` })
    }
    if (count < currentTopic.partitions) {
      const message = `topic ${name} has ${currentTopic.partitions} partitions, not ${count}; partitions cannot be removed`
      plan.conflicts.push({ at, message })
    }
    if (count <= currentTopic.partitions) return []
    const update = change('update', 'topic', name, [`partitions: ${currentTopic.partitions} -> ${count}`])
    const warnings = [ADDED_PARTITIONS_WARNING]
    return [{ name, at, count, records: count - currentTopic.partitions, change: { ...update, warnings } }]
  })
  await plan.addValidated(items, async (batch, validateOnly) => {
    const results = await createPartitions(plan.target, batch, validateOnly)
    return inRequestOrder(batch, results, ({ name }) => name)
  })
}

/** Never deletes topics that begin with `__` or `_confluent`, which belong to the broker or its tools. */
export async function planTopicDeletions(plan: Plan, undeclaredTopics: readonly Topic[], at: string): Promise<void> {
  const candidates = undeclaredTopics.filter(({ name }) => !/^_(_|confluent)/.test(name))
  const kept = await queueTopics(plan, plan.options.prune === true ? candidates.map(({ name }) => name) : [])
  for (const name of kept)
    plan.notes.add(`topic ${name} has the settings of a job queue, and is not pruned: use \`streambus topic delete\``)
  const items = plan.pruned(candidates.filter(({ name }) => !kept.has(name))).map(topic => {
    const { name, authorizedOperations } = topic
    // Check the permission here, because DeleteTopics has no validateOnly flag.
    if (!isAuthorized(authorizedOperations, 'DELETE'))
      plan.errors.push({ at, message: `not authorized to delete topic ${name}` })
    return { name, at, change: { ...change('delete', 'topic', name), warnings: ['all its records are deleted'] } }
  })
  plan.deletedTopics = items.map(({ name }) => name)
  const onUnknown = (name: string): void => void plan.notes.add(`cannot check whether topic ${name} is protected`)
  for (const name of await protectedTopics(plan.target, plan.deletedTopics, onUnknown))
    plan.errors.push({ at, message: protectedTopicMessage(name) })
  plan.add(items, async batch => {
    const names = batch.map(({ name }) => name)
    const responses = await deleteTopics(plan.target, names)
    return inRequestOrder(batch, responses, ({ name }) => name).map(result =>
      result?.errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION.code ? SUCCESS : result
    )
  })
}
