// Creates this broker's connection to its cluster.
import type { BufferPool, Clock, Disk, Prng } from '@streambus/base'
import type { BrokerMetrics } from '@streambus/metrics'
import type { Sockets } from '@streambus/raft/network'
import type { NetworkPeers } from '../../cluster/network-peers.ts'
import { peerSockets } from '../../cluster/peer-sockets.ts'
import type { Peers } from '../../cluster/peers.ts'
import { singleBroker } from '../../cluster/single-broker.ts'
import type { Config } from '../../config/load.ts'
import type { ConfigValues } from '../../config/schema.ts'
import { removedVoters } from '../../controller/quorum/lost-voters.ts'
import type { MetadataHome } from '../../controller/quorum/metadata-home.ts'
import { readInto } from '../../net/adopt.ts'
import { membershipLines } from '../../observability/logs/lifecycle.ts'
import type { Log } from '../../observability/logs/log.ts'
import type { RepeatedLines } from '../../observability/logs/repeated-lines.ts'
import { peerLines, replicationLines } from '../../observability/logs/replication.ts'
import { bindReplication } from '../../observability/metrics/cluster.ts'
import { listenText, machineAddress } from '../startup/identity.ts'
import type { TestHooks } from './test-hooks.ts'

/** An idle follower fetches twice a second. With a shorter session timeout, the controller fences a hung follower. */
const FOLLOWER_SILENCE_MS_MIN = 1_000
/** Kafka's replica.fetch.response.max.bytes. A response, including its headers, fits in a reusable 8 MiB buffer. */
const RESPONSE_BYTES_MAX = 8 * 1024 * 1024 - 64 * 1024
const PARTITION_BYTES_MAX = 3 * 1024 * 1024

export interface PeersOptions {
  readonly config: Config
  readonly disk: Disk
  readonly clock: Clock
  readonly prng: Prng
  readonly pool: BufferPool
  readonly log: Log
  readonly repeated: RepeatedLines
  readonly metrics: BrokerMetrics
  readonly home: MetadataHome
  readonly clusterId: string
  readonly directoryIds: ReadonlyMap<string, string>
  /** See QuorumNetworkOptions. */
  readonly clusterCreatedMs?: number | null
  readonly settings: () => ConfigValues
  readonly onLeft: () => void
  readonly onSecondCluster: (problem: string) => void
  /** Default: according to the settings. */
  readonly sockets?: Sockets
  readonly testHooks?: TestHooks
}

/** Without an inter-broker listener, the network code is not loaded. */
export async function createPeers(options: PeersOptions): Promise<Peers> {
  const { config, home, directoryIds, settings, log, metrics, repeated } = options
  const { listener, advertised, seeds, isJoining } = config.cluster
  if (listener === null) return singleBroker(options.clock)
  const listen = listenText(listener)
  const { NetworkPeers } = await import('../../cluster/network-peers.ts')
  const sockets = options.sockets ?? (await peerSockets(config, { ...options, onRefused: peerLines(log, repeated) }))
  const peers: NetworkPeers = new NetworkPeers({
    ...options,
    sockets: options.testHooks?.sockets(sockets) ?? sockets,
    readInto,
    listen,
    isPreset: listener.isPreset,
    // Port 0 stands for the bound port.
    advertised: advertised ?? (listen.startsWith(':') ? `${machineAddress()}:0` : undefined),
    nodeId: config.values['node.id'],
    directoryId: directoryIds.get(home.logDirectory) ?? '',
    seeds,
    isJoining,
    onForeignCaller: message =>
      repeated.remind('foreign caller', { log, level: 'error', message, fields: { event: 'foreign_cluster' } }),
    ...membershipLines(log, listen),
    lostVoters: new Set([...config.values['cluster.voters.lost'], ...removedVoters(options.disk, home.directory)]),
    sessionTimeoutMs: () => settings()['broker.session.timeout.ms'],
    limits: () => ({
      lagMsMax: settings()['replica.lag.time.max.ms'],
      sessionTimeoutMs: Math.max(settings()['broker.session.timeout.ms'], FOLLOWER_SILENCE_MS_MIN),
      responseBytesMax: RESPONSE_BYTES_MAX,
      partitionBytesMax: PARTITION_BYTES_MAX,
      purgeWaitMsMax: settings()['log.cleaner.replica.wait.max.ms'],
      scrubPassMs: settings()['log.scrub.interval.ms'],
      reassignmentBytesPerSecond: settings()['follower.replication.throttled.rate']
    }),
    balance: {
      isRebalanceEnabled: () => settings()['auto.leader.rebalance.enable'],
      rebalanceIntervalMs: () => settings()['leader.imbalance.check.interval.seconds'] * 1_000
    },
    probe: bindReplication(metrics, () => peers.replicationState()),
    events: replicationLines(log.named('replication'), repeated)
  })
  return peers
}
