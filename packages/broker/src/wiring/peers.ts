// Creates this broker's connection to its cluster.
import type { BufferPool, Clock, Disk, Prng } from '@streambus/base'
import type { BrokerMetrics } from '@streambus/metrics'
import type { Sockets } from '@streambus/raft/network'
import type { NetworkPeers } from '../cluster/network-peers.ts'
import { peerSockets } from '../cluster/peer-sockets.ts'
import type { Peers } from '../cluster/peers.ts'
import { singleBroker } from '../cluster/single-broker.ts'
import type { Config } from '../config/load.ts'
import type { ConfigValues } from '../config/schema.ts'
import type { MetadataHome } from '../controller/metadata-home.ts'
import { readInto } from '../net/adopt.ts'
import { bindReplication } from '../observability/bind-replication.ts'
import type { Log } from '../observability/log.ts'
import type { RepeatedLines } from '../observability/repeated-lines.ts'
import { peerLines, replicationLines } from '../observability/replication-lines.ts'
import { listenText, machineAddress } from '../startup/identity.ts'

/** An idle follower fetches twice a second. With a shorter session timeout, the controller fences one that hangs. */
const FOLLOWER_SILENCE_MS_MIN = 1_000
/**
 * [replica.fetch.response.max.bytes] and [replica.fetch.max.bytes]. An answer with all around its records fits a buffer
 * of 8 MiB, which is kept for the next one.
 */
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
  readonly settings: () => ConfigValues
  readonly onLeft: () => void
  /** Default: as the settings say. */
  readonly sockets?: Sockets
}

/** Without an inter-broker listener, the network code is not loaded. */
export async function createPeers(options: PeersOptions): Promise<Peers> {
  const { config, home, directoryIds, settings, log, metrics, repeated } = options
  const { listener, advertised, seeds, isJoining } = config.cluster
  if (listener === null) return singleBroker(options.clock)
  const listen = listenText(listener)
  const { NetworkPeers } = await import('../cluster/network-peers.ts')
  const peers: NetworkPeers = new NetworkPeers({
    ...options,
    sockets: options.sockets ?? (await peerSockets(config, { ...options, onRefused: peerLines(log, repeated) })),
    readInto,
    listen,
    isPreset: listener.isPreset,
    // Port 0: the one that it has opened.
    advertised: advertised ?? (listen.startsWith(':') ? `${machineAddress()}:0` : undefined),
    nodeId: config.values['node.id'],
    directoryId: directoryIds.get(home.logDirectory) ?? '',
    seeds,
    isJoining,
    onPortTaken: (error, isNeeded) => {
      const what = isNeeded ? 'another one is open' : 'this broker stays alone until the next start'
      const message = `the port for other brokers, ${listen}, belongs to another program: ${what}`
      log.info(message, { event: 'cluster_port_taken', ...(error && { err: error }) })
    },
    onWaiting(others) {
      const needed = 'more than half of the brokers that vote have to be there'
      const who = others.map(({ nodeId }) => nodeId).join(', ')
      const lost = others.map(({ directoryId }) => directoryId).join(',')
      const wayOut = `Start broker ${who}; if the others are lost for good, add --set cluster.voters.lost=${lost} here`
      const what = `${needed}${others.length === 0 ? '' : `. ${wayOut}`}`
      log.info(`waiting for the cluster: no broker leads its metadata; ${what}`, { event: 'cluster_awaited' })
    },
    onCutOff() {
      const message = 'this broker is cut off from the one that leads the metadata: its clients are sent to the others'
      log.warn(message, { event: 'cluster_cut_off' })
    },
    onApart(aheadMs) {
      const fields = { event: 'clock_apart', ahead_seconds: Math.round(aheadMs / 1000) }
      if (aheadMs === 0) {
        log.info('the clock of this broker agrees with those of the others again', fields)
        return
      }
      const apart = `${Math.round(Math.abs(aheadMs) / 1000)} s ${aheadMs > 0 ? 'ahead of' : 'behind'}`
      const message = `the clock of this broker is ${apart} those of others: records age by theirs; check the clocks`
      log.warn(message, fields)
    },
    lostVoters: new Set(config.values['cluster.voters.lost']),
    silentMsMax: () => settings()['broker.session.timeout.ms'],
    limits: () => ({
      lagMsMax: settings()['replica.lag.time.max.ms'],
      silentMsMax: Math.max(settings()['broker.session.timeout.ms'], FOLLOWER_SILENCE_MS_MIN),
      responseBytesMax: RESPONSE_BYTES_MAX,
      partitionBytesMax: PARTITION_BYTES_MAX,
      movedBytesPerSecond: settings()['follower.replication.throttled.rate']
    }),
    balance: {
      isBalanced: () => settings()['auto.leader.rebalance.enable'],
      balanceMs: () => settings()['leader.imbalance.check.interval.seconds'] * 1_000
    },
    probe: bindReplication(metrics, () => peers.replicationState()),
    events: replicationLines(log.named('replication'), repeated)
  })
  return peers
}
