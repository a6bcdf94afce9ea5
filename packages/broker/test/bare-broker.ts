// Opens a broker without sockets on a disk in memory, for tests.
import { BufferPool, type Clock, type DiskError, type Prng } from '@streambus/base'
import { afterTurn } from '@streambus/base/scheduling'
import { LOG_CONFIG_DEFAULTS, LogDirectory, OpenFiles, SILENT_LOG_REPORTER } from '@streambus/storage-log'
import { type MemoryDisk, SeededPrng } from '@streambus/testkit'
import { type ConfigValues, SETTINGS } from '../src/config/schema.ts'
import type { TopicSettings } from '../src/config/topic.ts'
import { ClusterCommands } from '../src/controller/cluster-commands.ts'
import { CommandQueue } from '../src/controller/command-queue.ts'
import { Controller } from '../src/controller/controller.ts'
import { MinInSyncPolicy } from '../src/controller/min-in-sync-policy.ts'
import { locateMetadata } from '../src/controller/quorum/metadata-location.ts'
import { MetadataQuorum } from '../src/controller/quorum/metadata-quorum.ts'
import { MetadataStore } from '../src/controller/quorum/metadata-store.ts'
import { DirectoryState } from '../src/replica/log-dirs/directory-state.ts'
import type { PartitionReporter } from '../src/replica/partition-reporter.ts'
import type { Replica } from '../src/replica/replica.ts'
import { ReplicaManager } from '../src/replica/replica-manager.ts'
import { plainChanges } from './controller/harness.ts'
import { strictTasks } from './strict-tasks.ts'

export const TOPIC_DEFAULTS: TopicSettings = {
  log: LOG_CONFIG_DEFAULTS,
  flushPolicy: 'synced',
  compressionType: 'producer',
  maxMessageBytes: 1_048_588,
  unpackedBytesMax: 134_217_728,
  isCompacted: false,
  messageTimestampType: 'CreateTime',
  messageTimestampBeforeMaxMs: Number.MAX_SAFE_INTEGER,
  messageTimestampAfterMaxMs: 3_600_000,
  jobIds: { windowMs: 1000, countMax: 1 },
  idempotencyWindowMs: 600_000,
  minInsyncReplicas: 1,
  retentionDeletes: true,
  tiering: null,
  deletesRemote: false,
  schemaRules: null
}

export const BROKER_DEFAULTS = Object.fromEntries(
  Object.entries(SETTINGS).map(([name, setting]) => [name, setting.default])
) as ConfigValues

export interface BareBrokerOptions {
  readonly disk: MemoryDisk
  readonly clock: Clock
  /** The settings of every topic. */
  readonly settings: TopicSettings
  readonly reporter: PartitionReporter
  readonly onFatal: (error: DiskError) => void
  /** A directory in the log directory that belongs to no topic. */
  readonly onStray: (path: string) => void
  readonly onDeletable?: (partition: Replica) => void
  /** Generates topic ids, and must differ between starts. Default: seeded with the number of starts. */
  readonly prng?: Prng
}

/** A test kills the broker through its disk. The broker's pending event loop turn must not run in a later test. */
function untilKilled(clock: Clock, disk: MemoryDisk): Clock {
  const { boot } = disk
  return {
    skips: clock.skips,
    monotonicMs: () => clock.monotonicMs(),
    wallMs: () => clock.wallMs(),
    after: (delayMs, run) => clock.after(delayMs, run),
    nextTurn: run => afterTurn(clock, () => disk.boot === boot && run())
  }
}

/** Seeds each start differently, so that it generates other ids, as a real broker does. */
let starts = 0

/**
 * Opens the metadata log and partitions of a single-node cluster, on a disk that may already have data. The broker is
 * registered once `registered` resolves. The caller applies the metadata to the partitions.
 */
export function openBareBroker(options: BareBrokerOptions) {
  const { disk, clock, settings, reporter, onFatal, onStray, onDeletable = () => {} } = options
  const directory = LogDirectory.open(disk, '/data')
  const directoryState = new DirectoryState(directory.path, directory.ballast)
  const pool = new BufferPool(1 << 20)
  const partitions = new ReplicaManager({
    disk,
    clock: untilKilled(clock, disk),
    nodeId: 1,
    directories: [directory],
    idOf: () => 'data',
    lostIds: new Set(),
    stateOf: () => directoryState,
    buffers: pool,
    openFiles: new OpenFiles(64),
    reporter,
    logReporter: SILENT_LOG_REPORTER,
    settingsOf: () => settings,
    onFatal,
    jitterShare: () => 0,
    onOffline: (_topic, _partition, error) => {
      throw error
    },
    onStray,
    onDeletable
  })
  const prng = options.prng ?? new SeededPrng(++starts)
  const quorum = new MetadataQuorum({
    tasks: strictTasks(clock),
    disk,
    clock,
    prng,
    home: locateMetadata(disk, [directory]),
    nodeId: 1,
    clusterId: 'cluster',
    directoryId: 'data',
    reporter: SILENT_LOG_REPORTER,
    onFatal
  })
  const store = new MetadataStore(clock)
  const queue = new CommandQueue({ stream: quorum, store, clock })
  const controller = new Controller({
    queue,
    store,
    clock,
    prng,
    defaults: () => ({ partitionCount: 1, replicationFactor: 1 }),
    placement: () => partitions.placement(),
    spaceProblem: () => null,
    configChanges: plainChanges,
    configProblem: () => null,
    minInSync: new MinInSyncPolicy({ image: store.image, nodeId: 1, staticSetting: null, hasOlderBrokers: () => false })
  })
  const cluster = new ClusterCommands({
    queue,
    image: store.image,
    rules: () => ({ minInSync: 1, mayLoseUnflushed: false })
  })
  const isClean = directory.cleanStart
  const me = { nodeId: 1, host: 'broker', port: 9092, rack: null, isClean, clusterId: 'cluster' }
  const registered = quorum.start({ follower: store, decider: queue }).then(() => cluster.register(me))
  return { directory, directoryState, pool, partitions, quorum, queue, controller, cluster, registered }
}
