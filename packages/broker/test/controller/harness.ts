// Opens a controller on a disk in memory and reopens it to simulate a restart, for tests.

import { SILENT_LOG_REPORTER } from '@streambus/storage-log'
import { ManualClock, MemoryDisk, SeededPrng } from '@streambus/testkit'
import { ClusterCommands } from '../../src/controller/cluster-commands.ts'
import { CommandQueue } from '../../src/controller/command-queue.ts'
import { type ConfigAlteration, Controller, type ControllerOptions } from '../../src/controller/controller.ts'
import type { ControllerReporter } from '../../src/controller/controller-reporter.ts'
import type { ElectionReporter } from '../../src/controller/election-watch.ts'
import { MinInSyncPolicy } from '../../src/controller/min-in-sync-policy.ts'
import type { Violation } from '../../src/controller/partition-invariants.ts'
import type { MetadataLocation } from '../../src/controller/quorum/metadata-location.ts'
import { MetadataQuorum, type MetadataQuorumOptions } from '../../src/controller/quorum/metadata-quorum.ts'
import { MetadataStore } from '../../src/controller/quorum/metadata-store.ts'
import type { MetadataImage, TopicImage } from '../../src/metadata/image.ts'
import { strictTasks } from '../strict-tasks.ts'

/** Each start generates different ids, as a real broker does. */
let starts = 0

const HOME: MetadataLocation = {
  directory: '/data/__cluster_metadata',
  logDirectory: '/data',
  former: null,
  removeLegacy() {},
  throwIfHasPartitions() {},
  throwIfJoining() {}
}

/** Opens a quorum of one member, on a disk that may already have data. */
export function openQuorum(
  disk: MemoryDisk,
  clock: ManualClock,
  options: Partial<MetadataQuorumOptions> = {}
): MetadataQuorum {
  return new MetadataQuorum({
    tasks: strictTasks(clock),
    disk,
    clock,
    prng: new SeededPrng(1),
    home: HOME,
    nodeId: 1,
    clusterId: 'cluster',
    directoryId: 'AAAAAAAAAAAAAAAAAAAAAQ',
    reporter: SILENT_LOG_REPORTER,
    onFatal: error => {
      throw error
    },
    ...options
  })
}

export interface HarnessOptions {
  readonly elections?: Pick<ElectionReporter, 'decided'>
  readonly disk?: MemoryDisk
  readonly clock?: ManualClock
  /** Default: a single broker. */
  readonly brokerIds?: readonly number[]
  readonly isClean?: boolean
  readonly reporter?: ControllerReporter
  /** The broker's static `min.insync.replicas`, or null if it is not set. Default: 1. */
  readonly minInSync?: number | null
  /** Default: always false. */
  readonly hasOlderBrokers?: () => boolean
  /** Default: 1. */
  readonly replicationFactor?: number
  /** Default: only the setting `bad` is wrong. */
  readonly configProblem?: ControllerOptions['configProblem']
  /** Default: every alteration is accepted. */
  readonly configChanges?: ControllerOptions['configChanges']
}

/** Applies the operations without validation. */
export function plainChanges({ operations }: ConfigAlteration): ReadonlyMap<string, string | null> {
  return new Map(operations.map(each => [each.name, each.do === 'delete' ? null : each.value]))
}

/** The fields of an alteration that sets or deletes one value. */
export function change(name: string, value: string | null): Pick<ConfigAlteration, 'operations' | 'isReplacement'> {
  return { isReplacement: false, operations: [value === null ? { name, do: 'delete' } : { name, do: 'set', value }] }
}

/** A controller over a real log on a disk in memory. Opening it again on the same disk is a restart. */
export async function openController(options: HarnessOptions = {}) {
  const { disk = new MemoryDisk(), clock = new ManualClock(), brokerIds = [1], isClean = true } = options
  // The data directory already exists; the log creates its own directory in it.
  disk.makeDirectory('/data')
  disk.syncDirectory('/')
  const log = openQuorum(disk, clock)
  const store = new MetadataStore(clock)
  const { minInSync: staticSetting = 1, hasOlderBrokers = () => false } = options
  const minInSync = new MinInSyncPolicy({ image: store.image, nodeId: 1, staticSetting, hasOlderBrokers })
  const violations: Violation[] = []
  const queue = new CommandQueue({
    minInSync: topic => minInSync.forController(topic),
    onViolation: (_event, violation) => violations.push(violation),
    stream: log,
    store,
    clock,
    ...(options.reporter === undefined ? {} : { reporter: options.reporter })
  })
  const controller = new Controller({
    queue,
    store,
    clock,
    prng: new SeededPrng(++starts),
    defaults: () => ({ partitionCount: 2, replicationFactor: options.replicationFactor ?? 1 }),
    placement: () => nodeId => `directory-${nodeId}`,
    minInSync,
    spaceProblem: () => null,
    configChanges: options.configChanges ?? plainChanges,
    configProblem: options.configProblem ?? (configs => (configs.has('bad') ? 'bad is not a setting' : null))
  })
  await log.start({ follower: store, decider: queue })
  const rules = (topic: TopicImage) => ({ minInSync: minInSync.forController(topic), mayLoseUnflushed: false })
  const cluster = new ClusterCommands({
    queue,
    image: store.image,
    rules,
    ...(options.elections === undefined ? {} : { elections: options.elections })
  })
  for (const nodeId of brokerIds) {
    await cluster.register({ nodeId, host: `h${nodeId}`, port: 9092, rack: null, isClean, clusterId: 'cluster' })
    await cluster.changeBrokerState({ nodeId, isFenced: false, isStopping: false })
  }
  return { disk, clock, log, store, queue, controller, cluster, minInSync, violations }
}

/** A topic to create, with all defaults. */
export function newTopic(name: string, more: Partial<Parameters<Controller['createTopics']>[0][number]> = {}) {
  return {
    name,
    partitionCount: -1,
    replicationFactor: -1,
    assignments: null,
    configs: new Map<string, string>(),
    ...more
  }
}

/** The content of an image, as plain data to compare. */
export function dump(image: MetadataImage) {
  const plain = ({ name, id, partitions, configs }: TopicImage) => ({
    name,
    id,
    partitions,
    configs: byKey(configs)
  })
  const brokers = [...image.brokers.values()]
  return {
    clusterId: image.clusterId,
    protocolVersion: image.protocolVersion,
    controllerId: image.controllerId,
    nextProducerId: image.nextProducerId,
    topicCount: image.topicCount,
    partitionCount: image.partitionCount,
    brokers,
    topics: [...image.topics()].map(plain).sort((a, b) => (a.name < b.name ? -1 : 1)),
    brokerConfigs: ['', ...brokers.map(({ nodeId }) => String(nodeId))].map(name => [
      name,
      byKey(image.configsOf('broker', name))
    ])
  }
}

/** Entries in order of keys. */
export function byKey(map: ReadonlyMap<string, string>): (readonly [string, string])[] {
  return [...map].sort(([a], [b]) => (a < b ? -1 : 1))
}
