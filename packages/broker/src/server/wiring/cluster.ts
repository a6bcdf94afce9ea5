// Creates this broker's connections to its cluster, the metadata log and image, and the controller.

import type { LogReporter } from '@streambus/storage-log'
import type { NetworkPeers } from '../../cluster/network-peers.ts'
import { peerSockets } from '../../cluster/peer-sockets.ts'
import type { Peers } from '../../cluster/peers.ts'
import { singleBroker } from '../../cluster/peers.ts'
import { EffectiveSettings } from '../../config/dynamic.ts'
import { electionRule, type TopicSettings, topicSettings } from '../../config/topic.ts'
import { ReplicaBalancer, type ReplicaBalancerOptions } from '../../controller/balance/balancer.ts'
import { reassignmentThrottle } from '../../controller/balance/settings.ts'
import { withPauseRule } from '../../controller/cleanup-pauses.ts'
import { ClusterCommands } from '../../controller/cluster-commands.ts'
import { CommandQueue } from '../../controller/command-queue.ts'
import { Controller, type ControllerOptions } from '../../controller/controller.ts'
import { ElectionReporter } from '../../controller/election-watch.ts'
import { MinInSyncPolicy } from '../../controller/min-in-sync-policy.ts'
import { removedVoters } from '../../controller/quorum/lost-voters.ts'
import { ignoresCase } from '../../controller/quorum/meta-properties.ts'
import { MetadataQuorum, type MetadataQuorumOptions } from '../../controller/quorum/metadata-quorum.ts'
import { MetadataStore } from '../../controller/quorum/metadata-store.ts'
import type { LeaderChangeListener } from '../../controller/quorum/metadata-stream.ts'
import { RecentlyUnfencedBrokers } from '../../controller/recently-unfenced.ts'
import { internalTopics, topicDefaults } from '../../controller/topic-defaults.ts'
import { deletedRetentionMs, retentionAt } from '../../controller/topic-deletion.ts'
import type { MetadataImage, TopicImage } from '../../metadata/image.ts'
import { MIN_IN_SYNC } from '../../metadata/min-in-sync.ts'
import { readAllInto, readInto } from '../../net/acceptor.ts'
import { membershipLines } from '../../observability/logs/lifecycle.ts'
import {
  peerLines,
  replicationLines,
  uncleanElectionLines,
  violationLines
} from '../../observability/logs/replication.ts'
import { bindReplication } from '../../observability/metrics/cluster.ts'
import { configRules } from '../../tiered/config-rules.ts'
import { TieringPolicy } from '../../tiered/tiering-policy.ts'
import { formatListenAddress, machineAddress } from '../startup/identity.ts'
import type { ClaimedDirectories } from '../startup/open-directories.ts'
import type { ContextWith, StorageContext } from './context.ts'
import type { MetadataParts } from './running.ts'

/**
 * The minimum time without a fetch before a follower leaves the ISR, because an idle follower fetches only twice a
 * second. A lower broker.session.timeout.ms still applies to broker fencing.
 */
const FOLLOWER_TIMEOUT_MS_MIN = 1_000
/** Kafka's replica.fetch.response.max.bytes. A response, including its headers, fits in a reusable 8 MiB buffer. */
const RESPONSE_BYTES_MAX = 8 * 1024 * 1024 - 64 * 1024
/** Kafka's replica.fetch.max.bytes. */
const PARTITION_BYTES_MAX = 3 * 1024 * 1024

/** Without an inter-broker listener, the network code is not loaded. */
export async function createPeers(
  context: StorageContext & ClaimedDirectories,
  image: () => MetadataImage
): Promise<Peers> {
  const { config, home, directoryIds, settings, log, metrics, repeated } = context
  const { listener, advertised, seeds, isJoining } = config.cluster
  if (listener === null) return singleBroker(context.clock)
  const listen = formatListenAddress(listener)
  const { NetworkPeers } = await import('../../cluster/network-peers.ts')
  const sockets = context.sockets ?? (await peerSockets(config, { ...context, onTlsError: peerLines(log, repeated) }))
  const peers: NetworkPeers = new NetworkPeers({
    ...context,
    sockets: context.testHooks?.sockets(sockets) ?? sockets,
    readInto,
    readAllInto,
    listen,
    isDefaultPort: listener.isPreset,
    // Port 0 is replaced by the actual port once the listener is bound.
    advertised: advertised ?? (listen.startsWith(':') ? `${machineAddress()}:0` : undefined),
    directoryId: directoryIds.get(home.logDirectory) ?? '',
    seeds,
    isJoining,
    onForeignCaller: message =>
      repeated.remind('foreign caller', { log, level: 'error', message, fields: { event: 'foreign_cluster' } }),
    ...membershipLines(log, listen),
    lostVoters: new Set([...config.values['cluster.voters.lost'], ...removedVoters(context.disk, home.directory)]),
    sessionTimeoutMs: () => settings()['broker.session.timeout.ms'],
    limits: () => ({
      lagMsMax: settings()['replica.lag.time.max.ms'],
      sessionTimeoutMs: Math.max(settings()['broker.session.timeout.ms'], FOLLOWER_TIMEOUT_MS_MIN),
      responseBytesMax: RESPONSE_BYTES_MAX,
      partitionBytesMax: PARTITION_BYTES_MAX,
      purgeWaitMsMax: settings()['log.cleaner.replica.wait.max.ms'],
      isPushEnabled: settings()['replica.push.enable'],
      scrubPassMs: settings()['log.scrub.interval.ms'],
      reassignmentBytesPerSecond: reassignmentThrottle(image(), settings())
    }),
    balance: {
      isRebalanceEnabled: () => settings()['auto.leader.rebalance.enable'],
      rebalanceIntervalMs: () => settings()['leader.imbalance.check.interval.seconds'] * 1_000
    },
    reporter: bindReplication(metrics, () => peers.replicationState()),
    events: replicationLines(log.named('replication'), repeated)
  })
  return peers
}

type MetadataOptions = ContextWith<'peers'> &
  ClaimedDirectories &
  Pick<ReplicaBalancerOptions, 'replicaSizes' | 'spareSpace'> &
  Pick<ControllerOptions, 'placement' | 'spaceProblem' | 'configChanges'> &
  Pick<MetadataQuorumOptions, 'onDamage' | 'quorumReporter' | 'makeRoom'> & { readonly logReporter: LogReporter }

export function createMetadata(options: MetadataOptions): MetadataParts {
  const metadata = new MetadataStore(options.clock)
  // A command must see the settings that the commands before it have committed. The broker applies them later.
  const committed = new EffectiveSettings(options.config)
  const context = { ...options, settings: () => committed.valuesAt(metadata.image) }
  const { clock, home, logReporter: reporter, settings, peers } = context
  const directoryId = context.directoryIds.get(home.logDirectory) ?? ''
  const quorum = new MetadataQuorum({
    ...context,
    reporter,
    directoryId,
    network: peers.network,
    isJoining: peers.isJoining,
    protocolVersion: (): number => metadata.image.protocolVersion,
    lostVoters: new Set(settings()['cluster.voters.lost'])
  })
  const { queue, minInSync, settingsOf } = createCommandQueue(context, quorum, metadata)
  const controller = new Controller({
    ...context,
    ignoresCase: [...context.directoryIds.keys()].some(path => ignoresCase(context.disk, path)),
    queue,
    store: metadata,
    retention: () => retentionAt(peers.clock.wallMs(), deletedRetentionMs(metadata.image, settings())),
    defaults: () => topicDefaults(context, metadata.image),
    minInSync,
    ...withPauseRule(metadata.image, configRules(context, new TieringPolicy(metadata.image, settings)))
  })
  const { clientBackoffMs } = new RecentlyUnfencedBrokers(metadata, clock)
  const cluster = new ClusterCommands({
    queue,
    image: metadata.image,
    rules: topic => ({
      ...electionRule(topic.configs, settings()),
      minInSync: minInSync.forController(topic),
      clientBackoffMs
    }),
    ...(peers.survey !== null && {
      replicas: peers.survey,
      elections: new ElectionReporter({
        clock,
        image: metadata.image,
        reporter: context.instruments.controller,
        lastContactMs: nodeId => peers.lastContactMs(nodeId),
        onUnclean: uncleanElectionLines(context.log, context.repeated)
      })
    })
  })
  const decider: LeaderChangeListener = {
    onLeading() {
      queue.onLeading()
      peers.onControllerActive()
    },
    onDeposed: () => queue.onDeposed()
  }
  const balancer = new ReplicaBalancer({ ...context, image: metadata.image, cluster, clientBackoffMs })
  const rules = { internalTopics: () => internalTopics(controller, settings()), clientBackoffMs }
  return {
    ...peers.connect({ quorum, queue, store: metadata, controller, cluster, balancer, rules }),
    quorum,
    metadata,
    isActiveController: () => queue.isActive,
    settingsOf,
    startMetadata: checkCancelled => peers.start(() => quorum.start({ follower: metadata, decider }), checkCancelled)
  }
}

/** Must be called before any dynamic setting is applied. */
function createCommandQueue(
  context: MetadataOptions,
  stream: MetadataQuorum,
  store: MetadataStore
): Pick<MetadataParts, 'settingsOf'> & { readonly queue: CommandQueue; readonly minInSync: MinInSyncPolicy } {
  const { image } = store
  const minInSync = new MinInSyncPolicy({
    image,
    nodeId: context.nodeId,
    staticSetting: context.config.sources.has(MIN_IN_SYNC) ? context.settings()[MIN_IN_SYNC] : null,
    hasOlderBrokers: () => image.protocolVersion === 0
  })
  const queue = new CommandQueue({
    stream,
    store,
    clock: context.clock,
    reporter: context.instruments.controller,
    minInSync: topic => minInSync.forController(topic),
    onViolation: violationLines(context.log, context.repeated)
  })
  const settingsOf = (topic: TopicImage): TopicSettings => ({
    ...topicSettings(topic.configs, context.settings()),
    minInsyncReplicas: minInSync.forLeader(topic)
  })
  return { queue, minInSync, settingsOf }
}
