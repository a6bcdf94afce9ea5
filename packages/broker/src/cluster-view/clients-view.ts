// Combines the brokers' reports about their clients, and hides what a caller may not describe.
import { CLUSTER_NAME, type ResourceType } from '@streambus/admin/acl'
import type {
  BrokerReach,
  ClientSymptom,
  ClientsFacts,
  ClientTopic,
  ClientUsage,
  TrafficRates
} from '@streambus/diagnosis'
import type { HttpAccess } from '../security/acl/http-access.ts'

/** The number of hosts and software versions that are kept for a client. */
const EXAMPLES_MAX = 4
/** Keeps a report near 1 MB, so that it does not delay Raft heartbeats on the same connection. */
const REPORT_BYTES_MAX = 1_000_000
/** Allows for the numbers that accompany each name in a report. */
const NAME_OVERHEAD_BYTES = 32
const OTHER_CLIENTS = { clientId: '__other__', user: '__other__', hosts: [], software: [], topics: [], groups: [] }

export interface ClientsReport extends Pick<ClientsFacts, 'clients' | 'symptoms' | 'writes'> {
  /** Brokers of earlier releases omit this. */
  readonly reach?: BrokerReach
}

export interface ClientsResponse {
  readonly broker: number
  /** Null if client accounting is disabled. */
  readonly report: ClientsReport | null
}

export function examples(values: readonly string[]): string[] {
  return [...new Set(values)].slice(0, EXAMPLES_MAX)
}

/** Sums the clients at the end of the list as `__other__` if the list is too large for one RPC response. */
export function withinOneMessage(clients: readonly ClientUsage[]): readonly ClientUsage[] {
  let bytes = 0
  const end = clients.findIndex(({ clientId, user, hosts, software, groups, topics }) => {
    const names = [clientId, user, ...hosts, ...software, ...groups, ...topics.map(({ topic }) => topic)]
    for (const name of names) bytes += Buffer.byteLength(name) + NAME_OVERHEAD_BYTES
    return bytes > REPORT_BYTES_MAX
  })
  return end < 0 ? clients : [...clients.slice(0, end), { ...sumUsage(clients.slice(end)), ...OTHER_CLIENTS }]
}

export function mergeClients(responses: readonly ClientsResponse[], liveBrokerCount: number): ClientsFacts {
  const reports = responses.flatMap(({ report }) => report ?? [])
  const parts = reports.flatMap(({ clients }) => clients)
  const clients = Array.from(Map.groupBy(parts, ({ user, clientId }) => `${user}\n${clientId}`).values(), sumUsage)
  const bytesOf = (client: ClientUsage): number => client.producedBytesPerSecond + client.fetchedBytesPerSecond
  return {
    clients: clients.sort((a, b) => bytesOf(b) - bytesOf(a) || b.requestsPerSecond - a.requestsPerSecond),
    symptoms: reports.flatMap(({ symptoms }) => symptoms),
    writes: reports.length < liveBrokerCount ? [] : reports.flatMap(({ writes }) => writes),
    brokers: reports.flatMap(({ reach }) => reach ?? []),
    outdatedBrokers: responses.filter(({ report }) => report && !report.reach).map(({ broker }) => broker),
    unmeasuredBrokers: responses.filter(({ report }) => report === null).map(({ broker }) => broker),
    isHidden: false
  }
}

/** Client ids, users and addresses need Describe on the cluster, as the users and addresses in ACLs do. */
export function visibleClients(facts: ClientsFacts, access: Pick<HttpAccess, 'wouldAllow'>): ClientsFacts {
  if (!access.wouldAllow('DESCRIBE', 'CLUSTER', CLUSTER_NAME))
    return { ...facts, clients: [], symptoms: [], writes: [], brokers: [], isHidden: true }
  const seesTopic = ({ topic }: { readonly topic: string | null }): boolean =>
    topic === null || access.wouldAllow('DESCRIBE', 'TOPIC', topic)
  const seesGroup = (id?: string): boolean => id === undefined || access.wouldAllow('DESCRIBE', 'GROUP', id)
  const seesDenied = ({ denial }: ClientSymptom): boolean =>
    denial === undefined || access.wouldAllow('DESCRIBE', denial.type as ResourceType, denial.name)
  const symptoms = facts.symptoms.filter(each => seesTopic(each) && seesGroup(each.groupId) && seesDenied(each))
  const clients = facts.clients.map(client => ({
    ...client,
    topics: client.topics.filter(seesTopic),
    groups: client.groups.filter(seesGroup)
  }))
  return { ...facts, clients, symptoms, writes: facts.writes.filter(seesTopic) }
}

function sumUsage(parts: readonly ClientUsage[]): ClientUsage {
  const first = parts[0] as ClientUsage
  if (parts.length === 1) return first
  const topics = parts.flatMap(part => part.topics)
  return {
    ...first,
    ...sumTraffic(parts),
    hosts: examples(parts.flatMap(({ hosts }) => hosts)),
    software: examples(parts.flatMap(({ software }) => software)),
    brokers: [...new Set(parts.flatMap(({ brokers }) => brokers))],
    connections: sum(parts, 'connections'),
    newConnectionsPerSecond: sum(parts, 'newConnectionsPerSecond'),
    requestsPerSecond: sum(parts, 'requestsPerSecond'),
    errorsPerSecond: sum(parts, 'errorsPerSecond'),
    recentError: parts.reduce((a, b) => (b.errorsPerSecond > a.errorsPerSecond ? b : a)).recentError,
    throttleMsPerSecond: sum(parts, 'throttleMsPerSecond'),
    topics: [...Map.groupBy(topics, ({ topic }) => topic)].map(sumTopic),
    groups: [...new Set(parts.flatMap(({ groups }) => groups))]
  }
}

function sumTopic([topic, parts]: [string, ClientTopic[]]): ClientTopic {
  const isProducer = parts.some(part => part.isProducer)
  return { topic, isProducer, isConsumer: parts.some(part => part.isConsumer), ...sumTraffic(parts) }
}

function sumTraffic(parts: readonly TrafficRates[]): TrafficRates {
  return {
    producedRecordsPerSecond: sum(parts, 'producedRecordsPerSecond'),
    producedBytesPerSecond: sum(parts, 'producedBytesPerSecond'),
    fetchedBytesPerSecond: sum(parts, 'fetchedBytesPerSecond')
  }
}

function sum<Name extends string>(parts: readonly Record<NoInfer<Name>, number>[], name: Name): number {
  return parts.reduce((total, part) => total + part[name], 0)
}
