// Collects facts for `doctor` through the Kafka protocol, from every broker at its advertised address.

import tls from 'node:tls'
import type { Clock } from '@streambus/base'
import { check } from '@streambus/client'
import {
  CLEANUP_PAUSE,
  describeConfigsApi,
  describeLogDirsApi,
  describeMirrorsApi,
  errorByCode,
  listTopicRestoresApi,
  metadataApi
} from '@streambus/protocol'
import { type Address, type ClientSecurity, Connection, WireError, type WireFailure } from '@streambus/wire-client'
import { readFencedBrokers } from '../cluster/cluster-state.ts'
import { ConfigResourceType, isOverride } from '../requests/configs.ts'
import { readMirrorInventory } from '../requests/mirror-inventory.ts'
import { decodeMirrorStatus } from '../requests/mirror-status.ts'
import {
  type Attempt,
  attempt,
  type BrokerFacts,
  type ClusterFacts,
  type DoctorFacts,
  type KafkaPort,
  type LogDirectoryFacts,
  type MirrorFacts,
  type Settings,
  type TopicFacts
} from './facts.ts'

export interface KafkaOptions {
  readonly bootstrap: readonly Address[]
  readonly clock: Clock
  /** Timeout per connection and request. */
  readonly limitMs: number
  readonly security?: ClientSecurity | null
}

const CLIENT_ID = 'streambus-doctor'
/** At most this many brokers are probed. */
const BROKERS_MAX = 100
/** Settings are read for at most this many topics. */
const TOPICS_MAX = 1_000
/** ListTopicRestores waits for the metadata quorum, which may be down. */
const RESTORES_LIMIT_MS = 1_000
/** The topic settings that are checked. */
const TOPIC_SETTINGS = [
  'flush.policy',
  'min.insync.replicas',
  'retention.ms',
  'retention.bytes',
  'cleanup.policy',
  CLEANUP_PAUSE
]
/** Failures that suggest another protocol on the port. */
const WRONG_PROTOCOL_FAILURES: ReadonlySet<WireFailure> = new Set([
  'not-kafka',
  'tls-peer',
  'closed',
  'request-timeout'
])

/** Probes every bootstrap address, then every broker in the first metadata response. Never rejects. */
export async function gatherKafka(
  options: KafkaOptions
): Promise<Pick<DoctorFacts, 'bootstrap' | 'metadata' | 'brokers'>> {
  const bootstrap = await Promise.all(
    options.bootstrap.map(async address => (await probePort(address, options, async () => null)).port)
  )
  const reachablePort = bootstrap.find(({ latency }) => latency.error === null)
  if (reachablePort === undefined) return { bootstrap, metadata: null, brokers: [] }
  const { result } = await probePort(reachablePort.address, options, connection => clusterOf(connection, options))
  const listedBrokers = result?.value?.brokers ?? []
  const brokers = await Promise.all(listedBrokers.slice(0, BROKERS_MAX).map(broker => brokerOf(broker, options)))
  return { bootstrap, metadata: result, brokers }
}

/** Connects to the port and calls `run`. `result` is null if the port does not speak the Kafka protocol. */
async function probePort<T>(
  address: Address,
  { clock, limitMs, security = null }: KafkaOptions,
  run: (connection: Connection) => Promise<T>
): Promise<{ readonly port: KafkaPort; readonly result: Attempt<T> | null }> {
  const startedMs = clock.monotonicMs()
  const limit = { clock, limitMs: limitMs + 1000 }
  const connectAttempt = await attempt(
    'connecting',
    () =>
      Connection.open({
        address,
        clientId: CLIENT_ID,
        connectTimeoutMs: limitMs,
        requestTimeoutMs: limitMs,
        clock,
        security
      }),
    limit
  )
  if (connectAttempt.error !== null) {
    const isWrongProtocol =
      connectAttempt.error instanceof WireError && WRONG_PROTOCOL_FAILURES.has(connectAttempt.error.failure)
    const isTls = isWrongProtocol && (await speaksTls(address, { clock, limitMs }))
    return { port: { address, latency: connectAttempt, isTls }, result: null }
  }
  const port = { address, latency: { value: clock.monotonicMs() - startedMs, error: null }, isTls: false }
  try {
    return { port, result: await attempt('requests', () => run(connectAttempt.value), { clock, limitMs: 3 * limitMs }) }
  } finally {
    connectAttempt.value.destroy()
  }
}

async function clusterOf(connection: Connection, { clock, limitMs }: KafkaOptions): Promise<ClusterFacts> {
  const { brokers, clusterId, topics } = await connection.send(metadataApi, {
    topics: null,
    allowAutoTopicCreation: false
  })
  const userTopics = topics
    .filter(({ isInternal }) => !isInternal)
    .map(({ name, partitions }) => ({ name: name ?? '', replicas: partitions[0]?.replicaNodes.length ?? 0 }))
  // Older Apache Kafka versions do not report fenced brokers.
  const fencedIds = await attempt('DescribeCluster', () => readFencedBrokers(connection), { clock, limitMs })
  return {
    clusterId,
    topics: await attempt('DescribeConfigs', () => topicsOf(connection, userTopics.slice(0, TOPICS_MAX)), {
      clock,
      limitMs
    }),
    mirrors: await attempt('DescribeMirrors', () => mirrorsOf(connection), { clock, limitMs }),
    restoringTopics: await restoringTopicsOf(connection, clock, Math.min(limitMs, RESTORES_LIMIT_MS)),
    brokers: brokers.map(({ nodeId, host, port }) => {
      return { id: nodeId, address: { host, port }, isFenced: fencedIds.value?.includes(nodeId) === true }
    }),
    partitions: topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex, leaderId, replicaNodes, isrNodes }) => ({
        name: `${name}-${partitionIndex}`,
        leaderId,
        replicas: replicaNodes.length,
        inSync: isrNodes.length
      }))
    )
  }
}

async function mirrorsOf(connection: Connection): Promise<MirrorFacts | null> {
  const inventory = await readMirrorInventory({
    send: (api, body) => connection.send(api, body),
    versionOf: async api => connection.versionOf(api)
  })
  if (inventory === null) return null
  // A status request would make a broker without mirrors load their code.
  if (inventory.mirrors.length === 0) return { inventory, statuses: [] }
  const response = await connection.send(describeMirrorsApi, {})
  check('describing mirrors', response)
  return { inventory, statuses: response.mirrors.map(decodeMirrorStatus) }
}

async function restoringTopicsOf(connection: Connection, clock: Clock, limitMs: number): Promise<string[] | undefined> {
  const { value } = await attempt('ListTopicRestores', () => connection.send(listTopicRestoresApi, {}), {
    clock,
    limitMs
  })
  return value?.errorCode === 0 ? value.topics.map(({ name }) => name) : undefined
}

async function topicsOf(
  connection: Connection,
  topics: readonly Pick<TopicFacts, 'name' | 'replicas'>[]
): Promise<readonly TopicFacts[]> {
  const resources = topics.map(({ name }) => {
    return { resourceType: ConfigResourceType.topic, resourceName: name, configurationKeys: TOPIC_SETTINGS }
  })
  const { results } = await connection.send(describeConfigsApi, { resources })
  const overridesByTopic = new Map(
    results.map(({ resourceName, configs }) => {
      const overrides = configs.filter(config => isOverride(config) && config.value !== null)
      return [resourceName, new Map(overrides.map(({ name, value }) => [name, value ?? '']))]
    })
  )
  const topicFacts = topics.map(topic => ({
    ...topic,
    settings: overridesByTopic.get(topic.name) ?? new Map<string, string>()
  }))
  return topicFacts.filter(({ settings }) => settings.size > 0)
}

async function brokerOf(
  { id, address, isFenced = false }: ClusterFacts['brokers'][number],
  options: KafkaOptions
): Promise<BrokerFacts> {
  const { clock, limitMs } = options
  const { port, result } = await probePort(address, options, connection => {
    const timeLimit = { clock, limitMs }
    return Promise.all([
      attempt('Metadata', () => identityOf(connection), timeLimit),
      attempt('DescribeConfigs', () => settingsOf(connection, id), timeLimit),
      attempt('DescribeLogDirs', () => logDirectoriesOf(connection, id), timeLimit)
    ])
  })
  const [identity, settings, logDirectories] = result?.value ?? [null, null, null]
  return { ...port, id, isFenced, identity, settings, logDirectories }
}

async function identityOf(connection: Connection) {
  const { brokers, clusterId } = await connection.send(metadataApi, { topics: [], allowAutoTopicCreation: false })
  return { clusterId, ids: brokers.map(({ nodeId }) => nodeId) }
}

/** Reads the settings of broker `id`. Throws BrokerError with INVALID_REQUEST if a different broker responds. */
async function settingsOf(connection: Connection, id: number): Promise<Settings> {
  const resource = { resourceType: ConfigResourceType.broker, resourceName: String(id), configurationKeys: null }
  const { results } = await connection.send(describeConfigsApi, { resources: [resource] })
  for (const result of results) check(`broker ${id}`, result)
  const settings = new Map<string, string>()
  for (const { name, value, isSensitive } of results.flatMap(({ configs }) => configs)) {
    if (value !== null && !isSensitive) settings.set(name, value)
  }
  return settings
}

async function logDirectoriesOf(connection: Connection, id: number): Promise<readonly LogDirectoryFacts[]> {
  const { errorCode, results } = await connection.send(describeLogDirsApi, { topics: null })
  check(`broker ${id}`, { errorCode })
  return results.map(({ logDir, errorCode: code, totalBytes, usableBytes }) => ({
    path: logDir,
    error: code === 0 ? null : errorByCode(code).name,
    totalBytes,
    usableBytes
  }))
}

/**
 * Whether a TLS server responds, regardless of its certificate. A TLS port just closes the connection on a Kafka
 * request, so only a handshake identifies it. Never rejects.
 */
export function speaksTls(
  { host, port }: Address,
  { clock, limitMs }: { readonly clock: Clock; readonly limitMs: number }
): Promise<boolean> {
  return new Promise(resolve => {
    // No data is exchanged, so the certificate need not be trusted.
    const socket = tls.connect({ host, port, rejectUnauthorized: false }).setNoDelay(true)
    const finish = (isTls: boolean): void => {
      timer.cancel()
      socket.destroy()
      resolve(isTls)
    }
    const timer = clock.after(limitMs, () => finish(false))
    socket.once('secureConnect', () => finish(true))
    socket.on('error', (error: NodeJS.ErrnoException) => {
      // A TLS server that requires a client certificate or rejects the ciphers sends an alert.
      finish(error.code?.startsWith('ERR_SSL_') === true && error.code.includes('ALERT'))
    })
  })
}
