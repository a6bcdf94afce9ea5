// Determines a broker's node id and cluster id before startup, from its log directories or the cluster that it joins.
import { hostname, networkInterfaces } from 'node:os'
import { type Clock, type Disk, type Prng, withStartupWait } from '@streambus/base'
import { waitAtMost } from '@streambus/base/scheduling'
import type { Sockets } from '@streambus/raft/network'
import { METADATA_DIRECTORY } from '@streambus/storage-log'
import { peerSockets } from '../../cluster/peer-sockets.ts'
import { isLoopback, parseAddress } from '../../config/listeners.ts'
import type { Config } from '../../config/load.ts'
import { findMetaProperties, type MetaProperties } from '../../controller/quorum/meta-properties.ts'
import { hasQuorumState } from '../../controller/quorum/metadata-location.ts'
import type { BrokerInfo, Endpoint } from '../../metadata/image.ts'
import type { Log } from '../../observability/logs/log.ts'
import { LATEST_VERSION } from '../../rpc/table.ts'
import { checkPorts } from './check-ports.ts'
import { checkLogDirs } from './open-directories.ts'
import { throwIfAborted } from './start-failure.ts'

/** How long a broker with data waits for its seeds (the `cluster.join` addresses) to report their cluster id. */
const HANDSHAKE_TIMEOUT_MS = 500
/** The same timeout for the quorum's only voter. It can start alone, so a missed response could leave two clusters. */
const ONLY_VOTER_HANDSHAKE_TIMEOUT_MS = 3_000

export interface IdentityOptions {
  readonly disk: Disk
  readonly clock: Clock
  readonly prng: Prng
  /** Returns the logger, which is created on first use. */
  readonly log: () => Log
  readonly cancelled?: AbortSignal | null
  /** The inter-broker transport. Default: according to the settings. */
  readonly sockets?: Sockets
}

/**
 * Returns the configuration with the broker's final `node.id` and `cluster.id`, and writes nothing. Waits until it can
 * join or create a cluster. Rejects with a message for the operator, or with StartCancelled.
 */
export async function identified(config: Config, options: IdentityOptions): Promise<Config> {
  const { disk, clock, log } = options
  const { values, sources, cluster } = config
  const own = findMetaProperties(withStartupWait(disk), values['log.dirs'])
  const nodeId = sources.has('node.id') ? values['node.id'] : (own?.nodeId ?? null)
  const known = { own, nodeId }
  if (cluster.seeds.length === 0) {
    const { presumedSelf, listener } = cluster
    if (presumedSelf !== undefined && listener !== null && (own === null || own.joins !== undefined)) {
      return identified({ ...config, cluster: { ...cluster, ...presumedSelf } }, options)
    }
    if (own === null || !hasQuorumState(disk, values['log.dirs'])) return rejoinOrCreate(config, known, options)
    return withIdentity(config, { nodeId, isJoining: false })
  }
  if (own === null || !hasMetadata(disk, values['log.dirs'])) return joinOrCreate(config, known, options)
  const { seeds, seedSetting = 'cluster.join' } = cluster
  const { sockets = await peerSockets(config, options) } = options
  const isSoleVoter = own.joins === undefined && isOnlyVoter(disk, values['log.dirs'])
  const timeoutMs = isSoleVoter ? ONLY_VOTER_HANDSHAKE_TIMEOUT_MS : HANDSHAKE_TIMEOUT_MS
  await checkSeedsMatchCluster(own, { seeds, seedSetting, timeoutMs }, { clock, sockets, log })
  return withIdentity(config, { nodeId, isJoining: !hasLegacyMetadata(disk, values['log.dirs']) })
}

interface KnownIdentity {
  /** The identity in the log directories. */
  readonly own: MetaProperties | null
  /** The configured node id, else the stored node id, else null. */
  readonly nodeId: number | null
}

/** Finds the cluster of a broker that has seeds (`cluster.join`) but no metadata yet. */
async function joinOrCreate(config: Config, known: KnownIdentity, options: IdentityOptions): Promise<Config> {
  const { disk, clock, prng, log, cancelled = null } = options
  const { nodeId } = known
  const { values, cluster } = config
  const { seedSetting = 'cluster.join' } = cluster
  // Fail before contacting the other new brokers, which would rely on this broker's vote.
  checkLogDirs(disk, values)
  await checkPorts(config, clock)
  const { sockets = await peerSockets(config, options) } = options
  const { findCluster } = await import('../../cluster/cluster-bootstrap.ts')
  const hint = cluster.presumedSelf === undefined ? '' : `; if this is the only broker, remove ${seedSetting}`
  const discovery = await findCluster({
    clock,
    prng,
    sockets,
    ...cluster,
    listen: fixedAddress(cluster),
    nodeId,
    onWaiting: reason => log().info(`waiting for the cluster: ${reason}${hint}`, { event: 'cluster_awaited' }),
    checkCancelled: () => throwIfAborted(cancelled)
  })
  if (discovery.clusterId !== null && !['', discovery.clusterId].includes(values['cluster.id'])) {
    const mismatch = `cluster.id is ${values['cluster.id']}, but ${seedSetting} names cluster ${discovery.clusterId}`
    throw new Error(`${mismatch}: correct one of them, or leave out cluster.id`)
  }
  // If the only seed is this broker itself, no other broker was contacted, so its former cluster may still exist.
  if (discovery.clusterId === null && cluster.seeds.length === 1) return rejoinOrCreate(config, known, options)
  return withIdentity(config, { ...discovery, isJoining: discovery.clusterId !== null })
}

/** Identifies a broker that has neither metadata nor seeds. If its former cluster connects to it, it rejoins. */
async function rejoinOrCreate(config: Config, known: KnownIdentity, options: IdentityOptions): Promise<Config> {
  const { clock, log, cancelled = null } = options
  const { own, nodeId } = known
  const { values, cluster } = config
  const listen = fixedAddress(cluster)
  const waitMs = own === null && isLocalDefault(config) ? 0 : values['cluster.discovery.ms']
  const standaloneConfig = withIdentity(config, { nodeId, isJoining: false })
  if (listen === null || waitMs === 0) return standaloneConfig
  const { sockets = await peerSockets(config, options) } = options
  const { awaitInboundPeer, describeCaller, expectedNodeId } = await import('../../controller/quorum/discovery.ts')
  const checkCancelled = (): void => throwIfAborted(cancelled)
  const caller = await awaitInboundPeer({ clock, sockets, listen, waitMs, nodeId, checkCancelled })
  if (caller === null) return standaloneConfig
  const localNodeId = standaloneConfig.values['node.id']
  const clusterId = own?.clusterId ?? (values['cluster.id'] || caller.cluster)
  if (expectedNodeId(caller) !== localNodeId || caller.cluster !== clusterId) {
    const mismatch = `${describeCaller(caller)}, but this is broker ${localNodeId}${caller.cluster === clusterId ? '' : ` of cluster ${clusterId}`}`
    const rejoinHint = `to replace that broker, start on an empty log.dirs with node.id=${expectedNodeId(caller)} and cluster.join=${caller.address}`
    throw new Error(`${mismatch}: ${rejoinHint}; for a separate cluster, use another cluster.listener`)
  }
  if (nodeId === null && values['cluster.id'] === '') {
    const remedy = `to replace that broker, start with node.id=${localNodeId}; for a separate cluster, use another cluster.listener`
    throw new Error(`${describeCaller(caller)}, and no setting shows that this is that broker: ${remedy}`)
  }
  const message = `${describeCaller(caller)}: this broker has lost its metadata, and rejoins that cluster`
  log().warn(message, { event: 'cluster_rejoined' })
  const configWithSeed = { ...config, cluster: { ...cluster, seeds: [caller.address] } }
  if (own !== null) return withIdentity(configWithSeed, { nodeId, isJoining: true })
  return joinOrCreate(configWithSeed, { own, nodeId: localNodeId }, options)
}

/**
 * Whether the inter-broker listener is the loopback default, as with `npm start`. On an empty disk, such a broker
 * starts without waiting for a former cluster to connect.
 */
function isLocalDefault({ cluster: { listener }, sources }: Config): boolean {
  return listener?.isPreset === true && isLoopback(listener.host) && !sources.has('cluster.discovery.ms')
}

/** The inter-broker listener's `host:port`; null if there is no such listener, or its port is not known yet. */
function fixedAddress({ listener }: Config['cluster']): string | null {
  return listener === null || listener.port === 0 ? null : formatListenAddress(listener)
}

interface ResolvedIdentity {
  readonly nodeId: number | null
  readonly clusterId?: string | null
  readonly isJoining: boolean
}

function withIdentity(config: Config, { nodeId, clusterId = null, isJoining }: ResolvedIdentity): Config {
  const { values, cluster } = config
  const identitySettings = { 'node.id': nodeId ?? values['node.id'], 'cluster.id': clusterId ?? values['cluster.id'] }
  return Object.freeze({
    ...config,
    values: Object.freeze({ ...values, ...identitySettings }),
    cluster: { ...cluster, isJoining }
  })
}

/** Whether the directories have a metadata log, or its second copy (`log.copy`), from which Raft restores it. */
function hasMetadata(disk: Disk, directories: readonly string[]): boolean {
  const hasLog = directories.some(directory =>
    ['log', 'log.copy'].some(name => disk.exists(`${directory}/${METADATA_DIRECTORY}/${name}`))
  )
  return hasLog || hasLegacyMetadata(disk, directories)
}

/** Raft keeps a second copy of the metadata log (`log.copy`) only while the quorum has one voter. */
function isOnlyVoter(disk: Disk, directories: readonly string[]): boolean {
  const hasCopy = directories.some(directory => disk.exists(`${directory}/${METADATA_DIRECTORY}/log.copy`))
  return hasCopy || hasLegacyMetadata(disk, directories)
}

function hasLegacyMetadata(disk: Disk, directories: readonly string[]): boolean {
  return directories.some(directory => disk.exists(`${directory}/${METADATA_DIRECTORY}-0`))
}

interface SeedCheck {
  readonly seeds: readonly string[]
  readonly seedSetting: string
  /** Startup continues after this time, and a mismatch in a later response is only logged. */
  readonly timeoutMs: number
}

/**
 * Rejects if a seed belongs to another cluster. A broker that joined its cluster, rather than creating it, only warns:
 * the seed may have lost its disk and created a second cluster, and stops only when a member of the original cluster
 * connects to it.
 */
async function checkSeedsMatchCluster(
  { clusterId, joins }: MetaProperties,
  { seeds, seedSetting, timeoutMs }: SeedCheck,
  { clock, sockets, log }: Required<Pick<IdentityOptions, 'clock' | 'sockets' | 'log'>>
): Promise<void> {
  const { identifyPeer } = await import('@streambus/raft/network')
  let isWaiting = true
  const check = async (seed: string): Promise<void> => {
    const { cluster } = await identifyPeer(seed, sockets).catch(() => ({ cluster: '' }))
    if (['', clusterId].includes(cluster)) return
    const remedy = `to join it, start on an empty log.dirs; to keep this data, remove ${seedSetting}`
    const mismatch = `log.dirs has data of cluster ${clusterId}, and ${seed} belongs to cluster ${cluster}`
    if (joins === undefined && isWaiting) throw new Error(`${mismatch}: ${remedy}`)
    const advice = `this broker stays in its cluster; check ${seedSetting}, and whether that broker has lost its disk`
    log().warn(`${mismatch}: ${advice}`, { event: 'foreign_cluster' })
  }
  // If a check throws, `isWaiting` stays true, so later checks do not log that the exiting broker stays in its cluster.
  await waitAtMost(clock, timeoutMs, Promise.all(seeds.map(check)))
  isWaiting = false
}

/** `host:port`, with an empty host for all interfaces. */
export function formatListenAddress({ host, port }: { readonly host: string; readonly port: number }): string {
  const isWildcard = ['', '0.0.0.0', '::'].includes(host)
  return `${isWildcard ? '' : host.includes(':') ? `[${host}]` : host}:${port}`
}

/** This machine's first external IPv4 address, or its host name. */
export function machineAddress(): string {
  const addresses = Object.values(networkInterfaces()).flatMap(each => each ?? [])
  return addresses.find(({ internal, family }) => !internal && family === 'IPv4')?.address ?? hostname()
}

/** Listeners on all interfaces register the host of `clusterAddress`, or the host name if that address is empty. */
export function registrationOf({ values, listeners, advertised }: Config, clusterAddress: string): BrokerInfo {
  const defaultHost = parseAddress(clusterAddress)?.host || hostname()
  const endpoints = advertised.map(({ host, port }) => ({ host: host || defaultHost, port }))
  return {
    nodeId: values['node.id'],
    ...(endpoints[0] ?? { host: defaultHost, port: -1 }),
    endpoints: Object.fromEntries(listeners.map(({ name }, i) => [name, endpoints[i] as Endpoint])),
    rack: values['broker.rack'] || null,
    maxVersion: LATEST_VERSION,
    hasEpochMarker: true
  }
}
