// Lists, creates and deletes topics, and adds partitions. Changes return one result per topic, whose error code the
// caller checks.
import { check } from '@streambus/client'
import {
  type CreatePartitionsResponse,
  type CreateTopicsResponse,
  createPartitionsApi,
  createTopicsApi,
  type DeleteTopicsResponse,
  deleteTopicsApi,
  metadataApi,
  PROBE_TOPIC,
  ZERO_UUID
} from '@streambus/protocol'
import type { ConfigChange } from './configs.ts'
import { type Sender, TIMEOUT_MS } from './sender.ts'

export { isInternalTopic } from '@streambus/protocol'

export interface Topic {
  readonly name: string
  readonly partitions: number
  readonly replicationFactor: number
  /** Kafka's bit field of the caller's permitted operations. */
  readonly authorizedOperations: number
}

const BROKER_MANAGED_TOPIC =
  /^(__(consumer_offsets|transaction_state|share_group_state|cluster_metadata|remote_log_metadata)|_schemas)$/

/** Whether the broker manages the topic: Kafka's internal topics, and the schema registry's `_schemas`. */
export function isBrokerManagedTopic(name: string): boolean {
  return BROKER_MANAGED_TOPIC.test(name) || name === PROBE_TOPIC
}

/** The topics that the caller may describe, without internal ones. */
export async function readTopics(sender: Sender): Promise<Map<string, Topic>> {
  const request = { topics: null, allowAutoTopicCreation: false, includeTopicAuthorizedOperations: true }
  const topics = new Map<string, Topic>()
  for (const topic of (await sender.send(metadataApi, request)).topics) {
    const { name, partitions, topicAuthorizedOperations: authorizedOperations } = topic
    if (name === null || topic.isInternal || isBrokerManagedTopic(name)) continue
    if (partitions.length === 0) check(`topic ${name}`, topic)
    // Use the lowest replica count, because a partition has extra replicas during a reassignment.
    const replicationFactor = partitions.reduce((min, each) => Math.min(min, each.replicaNodes.length), Infinity)
    topics.set(name, { name, partitions: partitions.length, replicationFactor, authorizedOperations })
  }
  return topics
}

export async function liveBrokerCount(sender: Sender): Promise<number> {
  return (await sender.send(metadataApi, { topics: [], allowAutoTopicCreation: false })).brokers.length
}

export interface TopicCreation {
  readonly name: string
  readonly partitions?: number | null | undefined
  readonly replicationFactor?: number | null | undefined
  readonly configs?: readonly ConfigChange[]
}

/** A missing partition count or replication factor is sent as −1, which selects the broker's default (KIP-464). */
export async function createTopics(
  sender: Pick<Sender, 'send'>,
  creations: readonly TopicCreation[],
  validateOnly: boolean,
  timeoutMs = TIMEOUT_MS
): Promise<CreateTopicsResponse['topics']> {
  const topics = creations.map(({ name, partitions, replicationFactor, configs = [] }) => ({
    name,
    numPartitions: partitions ?? -1,
    replicationFactor: replicationFactor ?? -1,
    assignments: [],
    configs
  }))
  return (await sender.send(createTopicsApi, { topics, timeoutMs, validateOnly })).topics
}

/** `count` is the new total number of partitions. */
export async function createPartitions(
  sender: Sender,
  expansions: readonly { readonly name: string; readonly count: number }[],
  validateOnly: boolean,
  timeoutMs = TIMEOUT_MS
): Promise<CreatePartitionsResponse['results']> {
  const topics = expansions.map(({ name, count }) => ({ name, count, assignments: null }))
  return (await sender.send(createPartitionsApi, { topics, timeoutMs, validateOnly })).results
}

export async function deleteTopics(
  sender: Sender,
  names: readonly string[],
  timeoutMs = TIMEOUT_MS
): Promise<DeleteTopicsResponse['responses']> {
  // Version 6 replaces `topicNames` with `topics`.
  const hasTopicIds = ((await sender.versionOf(deleteTopicsApi)) ?? 0) >= 6
  const topics = hasTopicIds ? names.map(name => ({ name, topicId: ZERO_UUID })) : []
  return (await sender.send(deleteTopicsApi, { topicNames: hasTopicIds ? [] : names, topics, timeoutMs })).responses
}

/** What the CLI, `apply` and the console show before they add partitions. */
export const ADDED_PARTITIONS_WARNING =
  'existing keys will map to other partitions, which breaks per-key ordering across this change; ' +
  'in a job queue, a job with a key can be added again with the same id'
