// Gives metrics, health checks and the admin API read-only access to the running broker.

import { type Clock, type Disk, DiskError, type DiskSpace } from '@streambus/base'
import { PERIODIC_SLICE_MS, runSliced, slicedResult } from '@streambus/base/scheduling'
import type { ProbeFacts } from '@streambus/diagnosis'
import type { IndexFiles, Log, LogDirectory } from '@streambus/storage-log'
import type { Peers } from '../cluster/peers.ts'
import type { BalanceSettings } from '../controller/balance/settings.ts'
import { type BalanceStatus, balanceStatus } from '../controller/balance/status.ts'
import type { Commands } from '../controller/controller.ts'
import type { MetadataQuorum, QuorumStatus } from '../controller/quorum/metadata-quorum.ts'
import type { MetadataStore } from '../controller/quorum/metadata-store.ts'
import type { Coordinators } from '../coordinator/coordinators.ts'
import type { GroupTimelines, TimelineEvent } from '../coordinator/group/timeline.ts'
import type { HangingTransaction } from '../coordinator/transaction/hanging.ts'
import type { Transaction } from '../coordinator/transaction/transaction.ts'
import { isHidden } from '../metadata/hidden-topics.ts'
import type { PartitionImage, TopicImage } from '../metadata/image.ts'
import { explicitConfigs, type MinInSyncSetting } from '../metadata/min-in-sync.ts'
import { INTERNAL_TOPICS } from '../metadata/topic-names.ts'
import type { PartitionId } from '../partition-access/backlog/backlog.ts'
import type { Leadership } from '../replica/leadership.ts'
import type { DiskWatch } from '../replica/log-dirs/disk-watch.ts'
import type { Replica } from '../replica/replica.ts'
import type { ReplicaManager } from '../replica/replica-manager.ts'
import {
  type BrokerCounts,
  type BrokerStatus,
  type BrokerView,
  type ClusterSummary,
  type CoordinatorView,
  clientListeners,
  type GroupDetails,
  type GroupView,
  type ListenerView,
  type LogDirectoryView,
  type LogView,
  type OfflinePartition,
  type PartitionHealth,
  type PartitionView,
  type QuorumView,
  type RecoveryView,
  type ReplicaCounts,
  type StorageTotals,
  type TopicView
} from './broker-view.ts'
import { exceptionsOf } from './fates/fate-counts.ts'
import type { FateLookup, FateQuery, ReaderFateLookup } from './fates/reader-fates.ts'
import type { GroupLag } from './lag/group-lag.ts'
import type { GroupLagView } from './lag/lag-view.ts'
import type { GroupQueues } from './queues/group-queues.ts'
import type { QueueDetails, QueueView } from './queues/queue-view.ts'
import { type RemoteSource, type RemoteView, remoteLogViewOf, remoteViewOf } from './remote-view.ts'
import { countPartitions, countReplicas, type ReportingBroker, replicaCountSteps } from './replica-counts.ts'

/** The subsystems, which exist once the log directories are open. */
export interface LocalParts {
  readonly controller: Commands
  readonly metadata: MetadataStore
  readonly quorum: MetadataQuorum
  readonly peers: Pick<Peers, 'isInContact' | 'mayBeFenced' | 'network'>
  readonly settingsOf: (topic: TopicImage) => { readonly minInsyncReplicas: MinInSyncSetting }
  readonly partitions: ReplicaManager
  readonly directories: readonly LogDirectory[]
  readonly claimed: {
    readonly failedDirectories: readonly { readonly path: string; readonly error: string }[]
    /** The paths of the log directories that were empty when the broker started. */
    readonly newPaths: ReadonlySet<string>
  }
  readonly logChecks: { progress(): readonly RecoveryView[] }
  readonly diskWatch: DiskWatch
  readonly coordinators: Coordinators
  readonly lag: { readonly groups: GroupLag; readonly fates: Pick<ReaderFateLookup, 'lookUp'> }
  readonly queues: GroupQueues
  readonly timelines: GroupTimelines
  readonly remote: { readonly source: RemoteSource } | null
}

type IdentityKey = 'brokerId' | 'rack' | 'version' | 'revision' | 'environment' | 'startedWallMs' | 'startedMonotonicMs'

export interface LocalViewOptions extends Pick<BrokerView, IdentityKey | 'probe'> {
  readonly clock: Clock
  readonly disk: Disk
  readonly listeners: () => readonly (ListenerView & { readonly pendingCount: number })[]
}

const NO_QUORUM: QuorumView = {
  state: 'unattached',
  voters: 0,
  votersReachable: 0,
  lastIndex: -1,
  appliedIndex: -1,
  entries: 0,
  sizeBytes: 0,
  pending: 0,
  lagMs: 0
}
const NO_COUNTS: Omit<BrokerCounts, 'pendingRequests'> = {
  topics: 0,
  partitions: 0,
  replicas: 0,
  segments: 0,
  pendingDeletion: { topics: 0, replicas: 0 }
}
const NO_REPLICAS: ReplicaCounts = {
  corrupt: 0,
  led: 0,
  offline: 0,
  underReplicated: 0,
  underMinIsr: 0,
  atMinIsr: 0,
  preferred: 0,
  preferredLed: 0,
  behind: 0,
  laggingBrokers: new Set()
}
const NO_CLUSTER: ClusterSummary = { clusterId: '', controllerId: -1, brokers: [], term: 0, commitIndex: 0 }

/** The length of a time slice. */
const SLICE_MS = 5

export class LocalView implements BrokerView {
  readonly brokerId: number
  readonly rack: string | null
  readonly version: string
  readonly revision: string
  readonly environment: string
  readonly roles = 'broker,controller'
  readonly startedWallMs: number
  readonly startedMonotonicMs: number
  readonly probe: () => ProbeFacts | null
  readonly #options: LocalViewOptions
  #status: BrokerStatus = 'starting'
  #parts: LocalParts | null = null
  readonly #diskSpaceByPath = new Map<string, SpaceResult>()

  constructor(options: LocalViewOptions) {
    this.#options = options
    this.probe = options.probe
    this.brokerId = options.brokerId
    this.rack = options.rack
    this.version = options.version
    this.revision = options.revision
    this.environment = options.environment
    this.startedWallMs = options.startedWallMs
    this.startedMonotonicMs = options.startedMonotonicMs
  }

  /** The subsystems, or null while this broker may be fenced: its groups and logs would be stale, and lag too low. */
  get #partsIfUnfenced(): LocalParts | null {
    return this.#parts?.peers.mayBeFenced() ? null : this.#parts
  }

  balance(settings: BalanceSettings): BalanceStatus | null {
    return this.#parts && balanceStatus(this.#parts.controller.image, settings)
  }

  groups(): Promise<readonly GroupLagView[]> {
    return this.#partsIfUnfenced?.lag.groups.all() ?? Promise.resolve([])
  }

  recentGroups(): Promise<readonly GroupLagView[]> {
    return this.#partsIfUnfenced?.lag.groups.recent() ?? Promise.resolve([])
  }

  async group(groupId: string): Promise<GroupView | null> {
    const lag = (await this.#partsIfUnfenced?.lag.groups.one(groupId)) ?? null
    const details = await this.groupDetails(groupId)
    const ledgers = this.#parts?.coordinators.groups.runtime.shardOf(groupId)?.ledgers.of(groupId) ?? []
    return lag && details && { ...details, lag, exceptions: exceptionsOf(ledgers) }
  }

  async groupDetails(groupId: string): Promise<GroupDetails | null> {
    const { coordinators } = this.#parts ?? {}
    const description = coordinators?.groups.describe(groupId) ?? null
    return description && { description, events: this.groupEvents(groupId) }
  }

  groupEvents(groupId: string): readonly TimelineEvent[] {
    return this.#parts?.timelines.eventsOf(groupId) ?? []
  }

  queues(): Promise<readonly QueueView[]> {
    return this.#partsIfUnfenced?.queues.all() ?? Promise.resolve([])
  }

  queue(groupId: string): Promise<QueueDetails | null> {
    return this.#partsIfUnfenced?.queues.one(groupId) ?? Promise.resolve(null)
  }

  fates(query: FateQuery): Promise<FateLookup> {
    return this.#partsIfUnfenced?.lag.fates.lookUp(query) ?? Promise.resolve({ shards: [], readers: [] })
  }

  coordinatesGroup(groupId: string): boolean {
    return (this.#partsIfUnfenced?.coordinators.groups.runtime.shardOf(groupId) ?? null) !== null
  }

  loadedShards(): ReturnType<BrokerView['loadedShards']> {
    const { groups, transactions } = this.#partsIfUnfenced?.coordinators ?? {}
    return {
      groups: groups?.runtime.activePartitions() ?? [],
      transactions: transactions?.runtime.activePartitions() ?? []
    }
  }

  leaderLog({ topic, partition }: PartitionId): LogView | null {
    const leader = this.#partsIfUnfenced?.partitions.leader(topic, partition)
    return typeof leader === 'object' ? this.#logView(leader.replica, true) : null
  }

  committedOffsets(): number {
    return this.#parts?.lag.groups.offsetCount ?? 0
  }

  coordinator(): CoordinatorView {
    return this.#parts?.coordinators.groups.runtime.counts() ?? { shards: 0, loading: 0, failed: 0 }
  }

  transactions(): Iterable<Transaction> {
    return this.#parts?.coordinators.transactions.all() ?? []
  }

  hangingTransactions(): readonly HangingTransaction[] {
    return this.#parts?.coordinators.transactions.hanging() ?? []
  }

  recovery(): readonly RecoveryView[] {
    return this.#parts?.logChecks.progress() ?? []
  }

  attach(parts: LocalParts): void {
    this.#parts = parts
  }

  setStatus(status: BrokerStatus): void {
    this.#status = status
  }

  status(): BrokerStatus {
    return this.#status
  }

  counts(): BrokerCounts {
    const pendingRequests = clientListeners(this.#options.listeners()).reduce((sum, each) => sum + each.pendingCount, 0)
    if (this.#parts === null) return { ...NO_COUNTS, pendingRequests }
    const { controller, partitions } = this.#parts
    let replicas = 0
    for (const topic of controller.image.topics())
      for (const { replicas: nodes } of topic.partitions) replicas += nodes.length
    let segments = 0
    for (const { log } of partitions.all()) segments += log.segmentCount
    const { topicCount, partitionCount } = controller.image
    const { pendingDeletion } = partitions
    return {
      topics: topicCount,
      partitions: partitionCount,
      replicas,
      segments,
      pendingRequests,
      pendingDeletion
    }
  }

  listeners(): readonly ListenerView[] {
    return this.#options.listeners()
  }

  logDirectories(): readonly LogDirectoryView[] {
    const parts = this.#parts
    if (parts === null) return []
    const { directories, claimed, diskWatch } = parts
    const onlineViews = directories.map(directory => {
      const { rejection, failing, warning, isStalled } = diskWatch.stateOf(directory)
      const { space, error } = this.#diskSpaceOf(directory.path, isStalled)
      const { path } = directory
      const state = { refusal: rejection ?? failing, warning, isStalled }
      return {
        path,
        isNew: claimed.newPaths.has(path),
        // A getter, because it visits every log, and health checks do not need it.
        get usedBytes(): number {
          let bytes = 0
          for (const log of logsIn(parts, directory)) bytes += usedBytesOf(log)
          return bytes
        },
        space,
        error,
        ...state
      }
    })
    const offlineViews = claimed.failedDirectories.map(({ path, error }) => {
      return { path, usedBytes: 0, space: null, error, refusal: null, warning: null, isStalled: false }
    })
    return [...onlineViews, ...offlineViews]
  }

  async storageTotals(): Promise<StorageTotals> {
    if (this.#parts === null) return { replicas: NO_REPLICAS, usedBytes: new Map() }
    return slicedResult(this.#options.clock, totalSteps(this.#parts, this.brokerId), PERIODIC_SLICE_MS)
  }

  async measureFiles(): Promise<void> {
    if (this.#parts !== null) await runSliced(this.#options.clock, measureSteps(this.#parts), SLICE_MS)
  }

  /** The logs of all local replicas. */
  *logs(): IterableIterator<Log> {
    for (const { log } of this.#parts?.partitions.all() ?? []) yield log
  }

  /** The numbers of delayed requests in each partition that this broker leads. */
  *waitCounts(): IterableIterator<Leadership['waitCounts']> {
    for (const { waitCounts } of this.#parts?.partitions.leaderships() ?? []) yield waitCounts
  }

  offlinePartitions(): readonly OfflinePartition[] {
    return this.#parts === null ? [] : [...this.#parts.partitions.offline()]
  }

  cluster(): ClusterSummary {
    if (this.#parts === null) return NO_CLUSTER
    const { image } = this.#parts.controller
    const { term, leader, commitIndex } = this.#parts.quorum.status
    const brokers = [...image.brokers.values()].map(({ nodeId, host, port, rack, isFenced }) => {
      return { id: nodeId, host, port, rack, isFenced }
    })
    return {
      clusterId: image.clusterId,
      controllerId: leader?.nodeId ?? -1,
      brokers,
      term,
      commitIndex: Math.max(commitIndex, 0)
    }
  }

  quorum(): QuorumView {
    if (this.#parts === null) return NO_QUORUM
    const { metadata, quorum, peers } = this.#parts
    const { voters, lastIndex, entryCount: entries, pendingCount: pending } = quorum.status
    const { unappliedSinceMs } = metadata
    // Report Raft's applied index, unless the metadata store has yet to apply committed entries. The store's index
    // omits the entries that Raft itself appends after an election, so it would appear to lag.
    const appliedIndex = unappliedSinceMs === null ? quorum.status.appliedIndex : metadata.appliedIndex
    const lagMs = unappliedSinceMs === null ? 0 : this.#options.clock.monotonicMs() - unappliedSinceMs
    return {
      state: stateOf(quorum.status, this.brokerId),
      voters: voters.length,
      votersReachable: voters.filter(({ nodeId }) => nodeId === this.brokerId || peers.isInContact(nodeId)).length,
      lastIndex,
      appliedIndex,
      entries,
      sizeBytes: quorum.files?.sizeBytes ?? 0,
      pending,
      lagMs
    }
  }

  replicas(): ReplicaCounts {
    if (this.#parts === null) return NO_REPLICAS
    const { controller, partitions } = this.#parts
    return countReplicas(controller.image.topics(), partitions, observerOf(this.#parts, this.brokerId))
  }

  partitionHealth(): PartitionHealth {
    if (this.#parts === null) return { total: 0, offline: 0, underMinIsr: 0, underReplicated: 0 }
    const { controller, partitions, settingsOf } = this.#parts
    return countPartitions(controller.image.topics(), partitions, {
      ...observerOf(this.#parts, this.brokerId),
      minInSyncOf: topic => settingsOf(topic).minInsyncReplicas
    })
  }

  remote(): RemoteView | null {
    if (this.#parts === null) return null
    const { controller, partitions, remote } = this.#parts
    return remoteViewOf({
      image: controller.image,
      source: remote?.source ?? null,
      ledReplicas: () => this.#partsIfUnfenced && Array.from(partitions.leaderships(), ({ replica }) => replica),
      wallMs: () => this.#options.clock.wallMs()
    })
  }

  topicNames(): readonly string[] {
    return [...(this.#parts?.controller.image.topics() ?? [])].flatMap(each => (isHidden(each) ? [] : each.name)).sort()
  }

  topic(name: string): TopicView | null {
    const topic = this.#parts?.controller.image.topicByName(name)
    if (topic === undefined || isHidden(topic)) return null
    const partitions = topic.partitions.map(partition => this.#partition(name, partition))
    return { name, id: topic.id, isInternal: INTERNAL_TOPICS.has(name), configs: explicitConfigs(topic), partitions }
  }

  /** statfs can block while the device hangs, so a stalled directory reports its last result. */
  #diskSpaceOf(path: string, isStalled: boolean): SpaceResult {
    const cachedResult = this.#diskSpaceByPath.get(path)
    if (isStalled && cachedResult !== undefined) return cachedResult
    const result = spaceOf(this.#options.disk, path)
    this.#diskSpaceByPath.set(path, result)
    return result
  }

  #partition(topic: string, { index, leader, leaderEpoch, replicas, isr }: PartitionImage): PartitionView {
    const replica = this.#parts?.partitions.find(topic, index)
    const local = replica === undefined ? null : this.#logView(replica, leader === this.brokerId)
    return { index, leader, leaderEpoch, replicas, isr, local }
  }

  #logView(replica: Replica, isLeader: boolean): LogView {
    const remote = remoteLogViewOf(replica, this.#parts?.remote?.source ?? null, isLeader)
    return remote === null ? logViewOf(replica) : { ...logViewOf(replica), remote }
  }
}

function logViewOf({ log, clientLogStart, highWatermark, lastStableOffset, lastAppendMs }: Replica): LogView {
  const { logEndOffset: endOffset, sizeBytes, segmentCount: segments } = log
  return {
    logStartOffset: clientLogStart,
    highWatermark,
    lastStableOffset,
    lastAppendMs,
    endOffset,
    sizeBytes,
    segments
  }
}

function observerOf({ quorum, peers }: LocalParts, nodeId: number): ReportingBroker {
  const { role, leader } = quorum.status
  const exitedMembers = quorum.members.filter(({ id }) => peers.network?.lastContactOf(id) === 'gone')
  const exitedWithoutController =
    leader === null ? new Set(exitedMembers.map(({ id }) => Number.parseInt(id, 10))) : null
  return { nodeId, isController: role === 'leader', exitedWithoutController }
}

function stateOf({ role, leader, voters }: QuorumStatus, brokerId: number): QuorumView['state'] {
  if (role === 'leader') return 'leader'
  if (role !== 'follower') return 'candidate'
  if (leader === null) return 'unattached'
  return voters.some(({ nodeId }) => nodeId === brokerId) ? 'follower' : 'observer'
}

interface SpaceResult {
  readonly space: DiskSpace | null
  readonly error: string | null
}

function spaceOf(disk: Disk, path: string): SpaceResult {
  try {
    return { space: disk.space(path), error: null }
  } catch (error) {
    if (error instanceof DiskError) return { space: null, error: error.message }
    throw error
  }
}

interface StoredLog {
  readonly sizeBytes: number
  readonly indexFiles: IndexFiles
}

/** The logs of a directory's replicas, and the metadata log if it is there. */
function* logsIn(
  { quorum, partitions }: LocalParts,
  directory: LocalParts['directories'][number]
): Generator<StoredLog> {
  if (quorum.directory.startsWith(`${directory.path}/`) && quorum.files !== null) yield quorum.files
  for (const { log } of partitions.in(directory)) yield log
}

function usedBytesOf({ sizeBytes, indexFiles }: StoredLog): number {
  return sizeBytes + indexFiles.indexFileBytes
}

function* totalSteps(parts: LocalParts, brokerId: number): Generator<void, StorageTotals> {
  const { controller, partitions, directories } = parts
  const replicas = yield* replicaCountSteps(controller.image.topics(), partitions, observerOf(parts, brokerId))
  const usedBytes = new Map<string, number>()
  for (const directory of directories) {
    let bytes = 0
    for (const log of logsIn(parts, directory)) {
      bytes += usedBytesOf(log)
      yield
    }
    usedBytes.set(directory.path, bytes)
  }
  return { replicas, usedBytes }
}

/**
 * Measures the index files that were written since the last call: all of them after startup, later those of rolled
 * segments. A stalled directory is skipped, because stat could block.
 */
function* measureSteps(parts: LocalParts): Generator<void, void> {
  const { directories, diskWatch } = parts
  for (const directory of directories) {
    for (const files of Array.from(logsIn(parts, directory), log => log.indexFiles)) {
      if (diskWatch.stateOf(directory).isStalled) break
      yield* measureIgnoringErrors(files)
    }
  }
}

/** A file that cannot be measured keeps its previous size. */
function* measureIgnoringErrors(files: IndexFiles): Generator<void, void> {
  try {
    yield* files.measureIndexFiles()
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
  }
}
