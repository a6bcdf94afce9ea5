// Creates the metadata log, the image that it builds, and the controller.
import { SCHEMAS_TOPIC } from '@streambus/schema-registry/log'
import type { LogProbe } from '@streambus/storage-log'
import type { Peers, RoutedCommands } from '../../cluster/peers.ts'
import type { ConfigValues } from '../../config/schema.ts'
import { electionRule, type TopicSettings, topicSettings, validateTopicConfigs } from '../../config/topic.ts'
import { ClusterCommands } from '../../controller/cluster-commands.ts'
import { CommandQueue, refuse } from '../../controller/command-queue.ts'
import { Controller, type ControllerOptions } from '../../controller/controller.ts'
import type { ControllerProbe } from '../../controller/controller-probe.ts'
import { ElectionWatch } from '../../controller/election-watch.ts'
import { MinInSyncPolicy } from '../../controller/min-in-sync-policy.ts'
import { ignoresCase } from '../../controller/quorum/meta-properties.ts'
import { MetadataQuorum, type MetadataQuorumOptions } from '../../controller/quorum/metadata-quorum.ts'
import { MetadataStore } from '../../controller/quorum/metadata-store.ts'
import type { MetadataDecider } from '../../controller/quorum/metadata-stream.ts'
import { RecentlyUnfencedBrokers } from '../../controller/recently-unfenced.ts'
import type { TopicImage } from '../../metadata/image.ts'
import { MIN_IN_SYNC } from '../../metadata/min-in-sync.ts'
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../metadata/topic-names.ts'
import type { Log } from '../../observability/logs/log.ts'
import type { RepeatedLines } from '../../observability/logs/repeated-lines.ts'
import { uncleanElectionLines, violationLines } from '../../observability/logs/replication.ts'
import { TieringPolicy } from '../../tiered/tiering-policy.ts'

const REPLICATION_FACTOR = 'default.replication.factor'

type QuorumOptions = Omit<MetadataQuorumOptions, 'probe' | 'directoryId' | 'network' | 'isJoining' | 'lostVoters'>

export interface MetadataOptions
  extends Pick<ControllerOptions, 'placement' | 'spaceProblem' | 'configChanges'>,
    QuorumOptions {
  /** By path. */
  readonly directoryIds: ReadonlyMap<string, string>
  readonly logProbe: LogProbe
  readonly controllerProbe: ControllerProbe
  readonly log: Log
  readonly repeated: RepeatedLines
  /** The effective settings. */
  readonly settings: () => ConfigValues
  /** The names of the settings in the static configuration. */
  readonly given: Pick<ReadonlySet<string>, 'has'>
  readonly peers: Peers
}

export interface MetadataParts extends RoutedCommands {
  readonly quorum: MetadataQuorum
  readonly metadata: MetadataStore
  readonly isActiveController: () => boolean
  /** The settings that this broker applies to a topic's partitions. */
  readonly settingsOf: (topic: TopicImage) => TopicSettings
  /** The image is empty until this resolves. See Peers.start. */
  readonly startMetadata: (checkCancelled: () => void) => Promise<void>
}

export function createMetadata(options: MetadataOptions): MetadataParts {
  const { clock, home, logProbe: probe, settings, peers } = options
  const directoryId = options.directoryIds.get(home.logDirectory) ?? ''
  const quorum = new MetadataQuorum({
    ...options,
    probe,
    directoryId,
    network: peers.network,
    isJoining: peers.isJoining,
    protocolVersion: (): number => metadata.image.protocolVersion,
    lostVoters: new Set(settings()['cluster.voters.lost'])
  })
  const metadata = new MetadataStore(clock)
  const { queue, minInSync, settingsOf } = createQueue(options, quorum, metadata)
  const isChosen = (setting: string): boolean =>
    options.given.has(setting) ||
    ['', String(options.nodeId)].some(name => metadata.image.configsOf('broker', name).has(setting))
  const controller = new Controller({
    ...options,
    ignoresCase: [...options.directoryIds.keys()].some(path => ignoresCase(options.disk, path)),
    queue,
    store: metadata,
    defaults: () => ({
      partitionCount: settings()['num.partitions'],
      replicationFactor: isChosen(REPLICATION_FACTOR) ? settings()[REPLICATION_FACTOR] : -1
    }),
    minInSync,
    ...configRules(options, new TieringPolicy(metadata.image, settings))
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
      elections: new ElectionWatch({
        clock,
        image: metadata.image,
        probe: options.controllerProbe,
        lastContactMs: nodeId => peers.lastContactMs(nodeId),
        onUnclean: uncleanElectionLines(options.log, options.repeated)
      })
    })
  })
  const decider: MetadataDecider = {
    onLeading() {
      queue.onLeading()
      peers.onControllerActive()
    },
    onDeposed: () => queue.onDeposed()
  }
  const rules = { internalTopics: () => internalTopics(controller, settings()), clientBackoffMs }
  return {
    ...peers.connect({ quorum, queue, store: metadata, controller, cluster, rules }),
    quorum,
    metadata,
    isActiveController: () => queue.isActive,
    settingsOf,
    startMetadata: checkCancelled => peers.start(() => quorum.start({ follower: metadata, decider }), checkCancelled)
  }
}

function configRules(
  options: MetadataOptions,
  tiering: TieringPolicy
): Pick<ControllerOptions, 'configProblem' | 'configChanges'> {
  return {
    configProblem: (own, topic) => validateTopicConfigs(own)[0]?.message ?? tiering.topicProblem(topic, own),
    configChanges(alteration, current) {
      const changes = options.configChanges(alteration, current)
      const problem = 'errorCode' in changes ? null : tiering.alterationProblem(alteration, changes)
      return problem === null ? changes : refuse('INVALID_CONFIG', problem)
    }
  }
}

/** Must be called before any dynamic setting is applied. */
function createQueue(
  options: MetadataOptions,
  stream: MetadataQuorum,
  store: MetadataStore
): Pick<MetadataParts, 'settingsOf'> & { readonly queue: CommandQueue; readonly minInSync: MinInSyncPolicy } {
  const { image } = store
  const minInSync = new MinInSyncPolicy({
    image,
    nodeId: options.nodeId,
    staticSetting: options.given.has(MIN_IN_SYNC) ? options.settings()[MIN_IN_SYNC] : null,
    hasOlderBrokers: () => image.protocolVersion === 0
  })
  const queue = new CommandQueue({
    stream,
    store,
    clock: options.clock,
    probe: options.controllerProbe,
    minInSync: topic => minInSync.forController(topic),
    onViolation: violationLines(options.log, options.repeated)
  })
  const settingsOf = (topic: TopicImage): TopicSettings => ({
    ...topicSettings(topic.configs, options.settings()),
    minInsyncReplicas: minInSync.forLeader(topic)
  })
  return { queue, minInSync, settingsOf }
}

/** The replication factor that each internal topic would get if it were created now. */
function internalTopics(controller: Controller, settings: ConfigValues): ReadonlyMap<string, number> {
  return new Map([
    [OFFSETS_TOPIC, controller.replicasFor(settings['offsets.topic.replication.factor'])],
    [TRANSACTIONS_TOPIC, controller.replicasFor(settings['transaction.state.log.replication.factor'])],
    [SCHEMAS_TOPIC, controller.replicasFor(-1)]
  ])
}
