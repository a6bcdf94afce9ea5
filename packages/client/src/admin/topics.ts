// Creates and deletes topics.
import { type CreateTopicsResponse, createTopicsApi, deleteTopicsApi } from '@streambus/protocol'
import type { ClusterClient } from '@streambus/wire-client'
import { check } from '../check.ts'

export interface NewTopic {
  readonly name: string
  /** Default: the broker's `num.partitions`. */
  readonly partitions?: number | undefined
  /** Default: the broker's `default.replication.factor`. */
  readonly replicationFactor?: number | undefined
  readonly configs?: readonly { readonly name: string; readonly value: string }[]
}

interface CreateOptions {
  readonly timeoutMs?: number
  readonly validateOnly?: boolean
  /** Lets a bootstrap broker forward the request, which works even if advertised addresses are unreachable. */
  readonly viaBootstrap?: boolean
}

const TIMEOUT_MS = 30_000
/** Selects the broker's default partition count or replication factor (KIP-464). */
const BROKER_DEFAULT = -1
/** Last version of DeleteTopics that takes a plain list of names. */
const DELETE_BY_NAME_VERSION_MAX = 5

/** Returns one result per topic; the caller checks their error codes. */
export async function createTopics(
  cluster: ClusterClient,
  newTopics: readonly NewTopic[],
  { timeoutMs = TIMEOUT_MS, validateOnly = false, viaBootstrap = false }: CreateOptions = {}
): Promise<CreateTopicsResponse['topics']> {
  const topics = newTopics.map(({ name, partitions, replicationFactor, configs = [] }) => ({
    name,
    numPartitions: partitions ?? BROKER_DEFAULT,
    replicationFactor: replicationFactor ?? BROKER_DEFAULT,
    assignments: [],
    configs: [...configs]
  }))
  const request = { topics, timeoutMs, validateOnly }
  const response = await cluster.retry(async () => {
    const connection = await (viaBootstrap ? cluster.any() : cluster.controller())
    return connection.send(createTopicsApi, request)
  })
  return response.topics
}

/** Throws BrokerError unless the topic was created. */
export async function createTopic(cluster: ClusterClient, topic: NewTopic): Promise<void> {
  check(`topic ${topic.name}`, (await createTopics(cluster, [topic]))[0])
}

/** Throws BrokerError unless the topic was deleted. */
export async function deleteTopic(cluster: ClusterClient, name: string): Promise<void> {
  const { responses } = await cluster.retry(async () => {
    const connection = await cluster.controller()
    const version = Math.min(connection.requireVersion(deleteTopicsApi), DELETE_BY_NAME_VERSION_MAX)
    return connection.send(deleteTopicsApi, { topicNames: [name], timeoutMs: TIMEOUT_MS }, { version })
  })
  check(`topic ${name}`, responses[0])
}
