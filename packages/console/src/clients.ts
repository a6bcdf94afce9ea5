// The data of the Clients page, and the producers and consumers of one topic.

import { sortClients } from '@streambus/admin/list-order'
import type { ClientsFacts, ClientUsage } from '@streambus/diagnosis'
import { type ClusterResult, type ClusterSource, type Completeness, missingIn } from './cluster-source.ts'
import { hintsOf, type ShownFinding } from './findings.ts'
import { ROWS_MAX } from './groups.ts'
import type { QueueSource } from './queues.ts'
import { groupLagsOf } from './topics.ts'

export const CLIENT_ORDERS = [
  'producedBytesPerSecond',
  'fetchedBytesPerSecond',
  'requestsPerSecond',
  'errorsPerSecond',
  'connections'
] as const
export type ClientOrder = (typeof CLIENT_ORDERS)[number]

export interface ClientCoverage extends Completeness, Pick<ClientsFacts, 'unmeasuredBrokers' | 'isHidden'> {}

export interface ClientList extends ClientCoverage {
  readonly clients: readonly ClientUsage[]
  readonly found: number
  readonly total: number
  /** The hints that name a client. A topic's list has none. */
  readonly hints: readonly ShownFinding[]
}

export interface TopicClient extends Pick<ClientUsage, 'clientId' | 'user'> {
  readonly bytesPerSecond: number
}

export interface TopicClients extends ClientCoverage {
  /** The busiest first. */
  readonly producers: readonly TopicClient[]
  /** The clients that fetch the topic and belong to none of its groups, the busiest first. */
  readonly ungroupedConsumers: readonly TopicClient[]
  readonly shareGroups: readonly string[]
}

interface ClientSources {
  readonly facts: { readonly brokerId: number }
  readonly cluster: ClusterSource
  readonly queues: QueueSource
}

async function clientsOf({ cluster, facts }: ClientSources): Promise<ClusterResult<ClientsFacts>> {
  const value = { clients: [], symptoms: [], writes: [], unmeasuredBrokers: [facts.brokerId], isHidden: false }
  return cluster.clients?.() ?? { value, missingBrokers: [] }
}

/** With `topic` in the query, lists that topic's clients, and only their traffic in that topic. */
export async function clientList(sources: ClientSources, query: URLSearchParams): Promise<ClientList> {
  const { value, missingBrokers } = await clientsOf(sources)
  const { unmeasuredBrokers, isHidden } = value
  const topic = query.get('topic')
  const all = topic === null ? value.clients : inTopic(value.clients, topic)
  // A finding names several client ids by a pattern such as `producer-*`.
  const searchParts = (query.get('find') ?? '').toLowerCase().split('*')
  const matches = all.filter(({ clientId, user, hosts, software }) =>
    [clientId, user, ...hosts, ...software].some(text => searchParts.every(part => text.toLowerCase().includes(part)))
  )
  const order = CLIENT_ORDERS.find(each => each === query.get('sort'))
  const sorted = order === undefined ? sortClients(matches) : matches.sort((a, b) => b[order] - a[order])
  const clients = sorted.slice(0, ROWS_MAX)
  const diagnosis = topic === null ? await sources.cluster.diagnosis?.() : null
  const hints = hintsOf(diagnosis).filter(hint => hint.subject.kind === 'client' || hint.clients.length > 0)
  return { clients, hints, found: matches.length, total: all.length, missingBrokers, unmeasuredBrokers, isHidden }
}

export async function topicClients(sources: ClientSources, topic: string): Promise<TopicClients> {
  const [result, groups, queues] = await Promise.all([
    clientsOf(sources),
    sources.cluster.groups(),
    sources.queues.all()
  ])
  const { unmeasuredBrokers, isHidden } = result.value
  const shareGroups = queues.value.filter(({ topics }) => topics.includes(topic)).map(({ id }) => id)
  const consumerGroups = groupLagsOf(groups.value).get(topic) ?? []
  const groupIds = new Set([...shareGroups, ...consumerGroups.map(({ id }) => id)])
  const clients = inTopic(result.value.clients, topic)
  const producers = clients.filter(({ isProducer }) => isProducer)
  const consumers = clients.filter(client => client.isConsumer && !client.groups.some(id => groupIds.has(id)))
  return {
    producers: ranked(producers, 'producedBytesPerSecond'),
    ungroupedConsumers: ranked(consumers, 'fetchedBytesPerSecond'),
    shareGroups,
    missingBrokers: missingIn(result, groups, queues),
    unmeasuredBrokers,
    isHidden
  }
}

function inTopic(clients: readonly ClientUsage[], name: string) {
  return clients.flatMap(client =>
    client.topics.filter(({ topic }) => topic === name).map(usage => ({ ...client, ...usage, topics: [usage] }))
  )
}

function ranked(clients: readonly ClientUsage[], rate: ClientOrder): TopicClient[] {
  return clients
    .map(client => ({ clientId: client.clientId, user: client.user, bytesPerSecond: client[rate] }))
    .sort((a, b) => b.bytesPerSecond - a.bytesPerSecond)
}
