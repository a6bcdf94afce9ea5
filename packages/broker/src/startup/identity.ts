// Determines a broker's node id and cluster id before startup, from its log directories or the cluster that it joins.
import { hostname, networkInterfaces } from 'node:os'
import { type Clock, type Disk, DiskError, type Prng } from '@streambus/base'
import type { Sockets } from '@streambus/raft/network'
import { METADATA_DIRECTORY } from '@streambus/storage-log'
import { peerSockets } from '../cluster/peer-sockets.ts'
import type { Config } from '../config/load.ts'
import { type MetaProperties, readMetaProperties } from '../controller/meta-properties.ts'
import type { Log } from '../observability/log.ts'
import { throwIfAborted } from './start-cancelled.ts'

/** A broker with data checks that its seeds belong to its cluster, but does not wait longer for seeds that are down. */
const HANDSHAKE_TIMEOUT_MS = 500

export interface IdentityOptions {
  readonly disk: Disk
  readonly clock: Clock
  readonly prng: Prng
  /** The log is created on first use. */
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
  const { disk, clock, prng, log, cancelled = null } = options
  const { values, sources, cluster } = config
  const own = identityIn(disk, values['log.dirs'])
  const nodeId = sources.has('node.id') ? values['node.id'] : (own?.nodeId ?? null)
  if (cluster.seeds.length === 0) return withIdentity(config, { nodeId, isJoining: false })
  const { seedSetting = 'cluster.join' } = cluster
  const { sockets = await peerSockets(config, options) } = options
  if (own !== null && hasBegun(disk, values['log.dirs'])) {
    await refuseOthers(own, { seeds: cluster.seeds, seedSetting }, { clock, sockets })
    return withIdentity(config, { nodeId, isJoining: !hasFormerMetadata(disk, values['log.dirs']) })
  }
  const { findCluster } = await import('../cluster/cluster-bootstrap.ts')
  const { listener } = cluster
  const found = await findCluster({
    clock,
    prng,
    sockets,
    ...cluster,
    listen: listener === null || listener.port === 0 ? null : listenText(listener),
    nodeId,
    onWaiting: what => log().info(`waiting for the cluster: ${what}`, { event: 'cluster_awaited' }),
    checkCancelled: () => throwIfAborted(cancelled)
  })
  if (found.clusterId !== null && !['', found.clusterId].includes(values['cluster.id'])) {
    const mismatch = `cluster.id is ${values['cluster.id']}, but ${seedSetting} names cluster ${found.clusterId}`
    throw new Error(`${mismatch}: correct one of them, or leave out cluster.id`)
  }
  return withIdentity(config, { ...found, isJoining: found.clusterId !== null })
}

interface Found {
  readonly nodeId: number | null
  readonly clusterId?: string | null
  readonly isJoining: boolean
}

function withIdentity(config: Config, { nodeId, clusterId = null, isJoining }: Found): Config {
  const { values, cluster } = config
  const own = { 'node.id': nodeId ?? values['node.id'], 'cluster.id': clusterId ?? values['cluster.id'] }
  return Object.freeze({ ...config, values: Object.freeze({ ...values, ...own }), cluster: { ...cluster, isJoining } })
}

/** Null for new directories, and for those that startup will reject. */
function identityIn(disk: Disk, directories: readonly string[]): MetaProperties | null {
  for (const directory of directories) {
    try {
      const found = readMetaProperties(disk, directory)
      if (found !== null) return found
    } catch (error) {
      // Startup continues without a directory whose disk has failed.
      if (!(error instanceof DiskError)) return null
    }
  }
  return null
}

/** Whether the directories have a metadata log, or the copy from which it is restored. */
function hasBegun(disk: Disk, directories: readonly string[]): boolean {
  const hasLog = directories.some(directory =>
    ['log', 'log.copy'].some(name => disk.exists(`${directory}/${METADATA_DIRECTORY}/${name}`))
  )
  return hasLog || hasFormerMetadata(disk, directories)
}

function hasFormerMetadata(disk: Disk, directories: readonly string[]): boolean {
  return directories.some(directory => disk.exists(`${directory}/${METADATA_DIRECTORY}-0`))
}

async function refuseOthers(
  { clusterId }: MetaProperties,
  { seeds, seedSetting }: { readonly seeds: readonly string[]; readonly seedSetting: string },
  { clock, sockets }: { readonly clock: Clock; readonly sockets: Sockets }
): Promise<void> {
  const { whoIsAt } = await import('@streambus/raft/network')
  const requests = seeds.map(async seed => ({ seed, ...(await whoIsAt(seed, sockets)) }))
  const late = new Promise<[]>(resolve => void clock.after(HANDSHAKE_TIMEOUT_MS, () => resolve([])))
  const responses = await Promise.race([Promise.allSettled(requests), late])
  for (const response of responses) {
    if (response.status === 'rejected' || ['', clusterId].includes(response.value.cluster)) continue
    const { seed, cluster } = response.value
    const remedy = `to join it, start on an empty log.dirs; to keep this data, remove ${seedSetting}`
    throw new Error(`log.dirs has data of cluster ${clusterId}, and ${seed} belongs to cluster ${cluster}: ${remedy}`)
  }
}

/** `host:port`, with an empty host for all interfaces. */
export function listenText({ host, port }: { readonly host: string; readonly port: number }): string {
  const isEvery = ['', '0.0.0.0', '::'].includes(host)
  return `${isEvery ? '' : host.includes(':') ? `[${host}]` : host}:${port}`
}

/** This machine's first external IPv4 address, or its host name. */
export function machineAddress(): string {
  const addresses = Object.values(networkInterfaces()).flatMap(each => each ?? [])
  return addresses.find(({ internal, family }) => !internal && family === 'IPv4')?.address ?? hostname()
}
