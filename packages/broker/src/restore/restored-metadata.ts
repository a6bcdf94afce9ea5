// The metadata of a cluster that is restored from a cluster backup: its plan, and the files of each broker.
import { createHash } from 'node:crypto'
import type { Clock, Disk, Prng } from '@streambus/base'
import { DiskStorage, type OpenedStorage } from '@streambus/raft/embedded'
import { METADATA_DIRECTORY } from '@streambus/storage-log'
import { placeReplicas } from '../controller/placement.ts'
import { markerOf, writeMetaProperties } from '../controller/quorum/meta-properties.ts'
import { originalReplicas } from '../controller/reassignment.ts'
import { INITIAL_BALANCE } from '../metadata/balance-state.ts'
import { MetadataState, type PartitionImage } from '../metadata/image.ts'
import { chunksOf, type MetadataRecord, RecordCodec } from '../metadata/records.ts'
import type { PartitionRemoteLog } from '../metadata/remote-table.ts'
import { randomUuid } from '../metadata/uuid.ts'
import { SEEDED_USERS_RESOURCE } from '../security/sasl/first-users.ts'
import { type RemovedMirrors, removeMirrors } from './restored-mirrors.ts'
import { enablesTiering, remoteLogsOf, remoteRecordsOf, withOrigin } from './restored-remote-logs.ts'
import { type RestoredSettings, restoreSettings } from './restored-settings.ts'

export { urlsOf } from '../metadata/remote-table.ts'
export { NO_PAUSE } from './restored-settings.ts'
export type { PartitionRemoteLog, RestoredSettings }

/** Record types that are not restored. The new cluster writes its own, and must not claim the old object store. */
const REPLACED_RECORD_TYPES = [
  'cluster',
  'broker',
  'broker-state',
  'broker-removed',
  'balance',
  'producer-ids',
  'remote-store',
  'remote-log'
]
/** The saved logs end at a standby's cut, and have all rewinds applied. */
const APPLIED_RECORD_TYPES = ['mirror-cut', 'topic-rewinds']
/** Skips the producer ids that the old cluster assigned after the backup, because those producers may still run. */
const SKIPPED_PRODUCER_IDS = 2 ** 32

export interface RestoreRequest {
  /** The encoded metadata records, as ExportMetadata returned them. */
  readonly records: Uint8Array
  readonly brokerIds: readonly number[]
  /** The ids of the new cluster are derived from this seed, so that each broker can be restored on its own machine. */
  readonly seed: string
  /** The URL of the old cluster's object store. Undefined if the backup has all records; tiering is then disabled. */
  readonly origin?: string | undefined
  /** A user whose credentials are left out, so that `scram.users.file` can set new ones. */
  readonly droppedUser?: string | undefined
  /** The cleanup pause of all topics, or NO_PAUSE. By default, `savedTopicSettings` chooses one for each topic. */
  readonly cleanupPause?: string | undefined
}

export interface RestorePlan {
  readonly clusterId: string
  /** The initial voter, which the other brokers join. */
  readonly founder: { readonly nodeId: number; readonly directoryId: string }
  /** The id of a broker's first log directory. A broker that starts with a different id has lost its replicas. */
  directoryIdOf(nodeId: number): string
  readonly brokerEpoch: number
  /** The value for the clean shutdown marker of each restored directory. */
  readonly cleanMarker: number
  readonly records: readonly MetadataRecord[]
  /** The number of partitions whose replication factor the restore reduces. */
  readonly reducedCount: number
  /** Brokers whose dynamic settings are not restored, because the new cluster has no broker with that id. */
  readonly droppedSettings: readonly string[]
  /** The remote logs. Each segment's `origin` names the store that holds it. */
  readonly remoteLogs: readonly PartitionRemoteLog[]
  /** Topics that are no longer tiered, because the restore request names no object store in `origin`. */
  readonly untieredTopics: readonly string[]
  /** The SCRAM users of the old cluster. */
  readonly users: ReadonlySet<string>
  readonly hasAcls: boolean
  readonly settings: RestoredSettings
  readonly removedMirrors: RemovedMirrors
  replicasOf(topicId: string, index: number): readonly number[]
}

/**
 * Plans a restore, without any I/O. Replicas stay where they were if the broker ids are the same. Throws
 * UnknownMetadataRecord.
 */
export function planRestore(request: RestoreRequest): RestorePlan {
  const { brokerIds, seed, origin, droppedUser, cleanupPause } = request
  const state = new MetadataState()
  state.restore(new RecordCodec().decodeAll(request.records))
  const removedMirrors = removeMirrors(state)
  const settings = restoreSettings(state, cleanupPause)
  const hasSameBrokers = state.brokers.size === brokerIds.length && brokerIds.every(id => state.brokers.has(id))
  const deriveUuid = (purpose: string): string => uuidOf([purpose, seed, state.clusterId, brokerIds, cleanupPause])
  const clusterId = deriveUuid('cluster')
  const directoryIdOf = (nodeId: number): string =>
    deriveUuid(nodeId === brokerIds[0] ? 'directory' : `directory ${nodeId}`)
  const brokerEpoch = state.lastBrokerEpoch + 1
  const brokers = brokerIds.map(nodeId => ({ nodeId, rack: null }))
  const replicasByPartition = new Map<string, readonly number[]>()
  const retainedResources = ['', SEEDED_USERS_RESOURCE, ...brokerIds.map(String)]
  const droppedSettings = new Set<string>()
  let reducedCount = 0
  const allRecords = state.records()
  const tieringRecords = new Set(origin === undefined ? allRecords.filter(enablesTiering) : [])
  const retainedRecords = allRecords.flatMap((record): MetadataRecord[] => {
    const { type } = record
    if (REPLACED_RECORD_TYPES.includes(type) || APPLIED_RECORD_TYPES.includes(type) || tieringRecords.has(record))
      return []
    if (type === 'scram-user' && record.user === droppedUser) return []
    if (type === 'config' && record.resource === 'broker' && !retainedResources.includes(record.name)) {
      droppedSettings.add(record.name)
      return []
    }
    if (type !== 'partition') return [record]
    const formerReplicas = originalReplicas(record)
    const replicationFactor = Math.min(formerReplicas.length, brokerIds.length)
    const [replicas = formerReplicas] =
      hasSameBrokers && formerReplicas.every(id => brokerIds.includes(id))
        ? []
        : placeReplicas({ brokers, start: replicasByPartition.size, count: 1, replicationFactor })
    if (replicas.length < formerReplicas.length) reducedCount++
    replicasByPartition.set(`${record.topicId}/${record.index}`, replicas)
    const partition = restoredPartition(record, replicas, brokerIds.length === 1)
    return [{ type, topicId: record.topicId, ...partition, directories: replicas.map(directoryIdOf) }]
  })
  const remoteLogs = origin === undefined ? [] : withOrigin(remoteLogsOf(state), origin)
  const records: MetadataRecord[] = [
    // Keeps the ids of deleted topics, so that the group coordinators delete those topics' offsets and share state.
    { ...allRecords.find(each => each.type === 'cluster'), type: 'cluster', clusterId },
    ...brokerIds.flatMap(nodeId => brokerRecords(nodeId, { brokerEpoch, state, isSoleBroker: brokerIds.length === 1 })),
    ...retainedRecords,
    ...(hasSameBrokers ? balanceRecords(state) : []),
    ...remoteRecordsOf(remoteLogs),
    { type: 'producer-ids', next: state.nextProducerId + SKIPPED_PRODUCER_IDS }
  ]
  return {
    clusterId,
    founder: { nodeId: brokerIds[0] as number, directoryId: deriveUuid('directory') },
    directoryIdOf,
    brokerEpoch,
    cleanMarker: markerOf(brokerEpoch),
    records,
    settings,
    removedMirrors,
    reducedCount,
    droppedSettings: [...droppedSettings],
    remoteLogs,
    untieredTopics: [...tieringRecords].flatMap(each =>
      each.type === 'config' && each.resource === 'topic' ? each.name : []
    ),
    users: new Set(Array.from(state.scramUsers.all(), ({ user }) => user)),
    hasAcls: retainedRecords.some(({ type }) => type === 'acl'),
    replicasOf: (topicId, index) => replicasByPartition.get(`${topicId}/${index}`) ?? []
  }
}

/**
 * The partition's state as if all brokers had shut down cleanly. Bumping the leader epoch lets consumers detect the
 * truncation. No unclean election is recorded, because all replicas are equal and continue the remote log.
 */
function restoredPartition(
  original: PartitionImage,
  replicas: readonly number[],
  isSoleBroker: boolean
): PartitionImage {
  const roles = isSoleBroker
    ? { leader: replicas[0] as number, isr: replicas }
    : { leader: -1, isr: [], eligible: replicas }
  const epochs = { leaderEpoch: original.leaderEpoch + 1, partitionEpoch: original.partitionEpoch + 1 }
  return { index: original.index, replicas, ...epochs, ...roles, ...(original.isMovable && { isMovable: true }) }
}

/**
 * Resumes an unfinished round of balancing. No `cluster leave` command waits for the new cluster, so a decommission is
 * cancelled, which also starts a round.
 */
function balanceRecords({ balance }: MetadataState): MetadataRecord[] {
  const isPending = balance.isPending || balance.leavingIds.length > 0
  return isPending ? [{ type: 'balance', ...INITIAL_BALANCE, isPending }] : []
}

/** Each broker registers its address when it starts, and is fenced until then. */
function brokerRecords(
  nodeId: number,
  cluster: { readonly brokerEpoch: number; readonly state: MetadataState; readonly isSoleBroker: boolean }
): MetadataRecord[] {
  const { protocolVersion } = cluster.state
  const version = protocolVersion > 0 && { maxVersion: protocolVersion }
  const emptyAddress = { host: '', port: 0, rack: null }
  const broker = {
    type: 'broker',
    nodeId,
    ...emptyAddress,
    epoch: cluster.brokerEpoch,
    isClean: true,
    ...version
  } as const
  return cluster.isSoleBroker ? [broker] : [broker, { type: 'broker-state', nodeId, isFenced: true, isStopping: false }]
}

/** Derives a UUID from `parts`. Like those of randomUuid, it never starts with "-". */
function uuidOf(parts: readonly unknown[]): string {
  const bytes = createHash('sha256').update(JSON.stringify(parts)).digest().subarray(0, 16)
  bytes[0] = (bytes[0] as number) & 0x7f
  return bytes.toString('base64url')
}

export interface RestoredBroker {
  readonly disk: Disk
  readonly clock: Clock
  readonly prng: Prng
  readonly plan: RestorePlan
  readonly nodeId: number
  /** The broker's log directories; the first gets the metadata log. */
  readonly directories: readonly string[]
}

/** Writes and fsyncs a broker's metadata. All brokers get the same Raft log, with the initial voter as sole member. */
export async function writeRestoredMetadata(options: RestoredBroker): Promise<void> {
  const { disk, clock, prng, plan, nodeId, directories } = options
  const { clusterId, founder } = plan
  const ids = directories.map((_, i) => (i === 0 ? plan.directoryIdOf(nodeId) : randomUuid(prng)))
  for (const [i, path] of directories.entries())
    writeMetaProperties(disk, path, { clusterId, nodeId, directoryId: ids[i] as string })
  const firstDirectory = directories[0] as string
  const directory = `${firstDirectory}/${METADATA_DIRECTORY}.new`
  const identity = { cluster: clusterId, id: `${nodeId}-${ids[0]}` }
  const writeCompletion = Promise.withResolvers<void>()
  const { storage } = await DiskStorage.open({ disk, clock, directory, identity, onFatal: writeCompletion.reject })
  const voterId = `${founder.nodeId}-${founder.directoryId}`
  const vote = { term: 1, vote: voterId }
  storage.write({ sequence: 0, vote, restart: null, entries: entriesOf(plan, voterId) }, writeCompletion.resolve)
  await writeCompletion.promise
  await storage.close()
  disk.rename(directory, `${firstDirectory}/${METADATA_DIRECTORY}`)
  disk.syncDirectory(firstDirectory)
}

/** The new cluster's Raft log: the membership and restored records in term 0, then the first leader's no-op entry. */
function entriesOf({ records }: RestorePlan, voterId: string): OpenedStorage['stored']['entries'] {
  const codec = new RecordCodec()
  const membership = { voters: [{ id: voterId, address: '' }], learners: [] }
  const commands = Array.from(chunksOf(records), (chunk, i) => {
    return { kind: 'command', command: codec.encodeAll(chunk), index: i + 2, term: 0 } as const
  })
  return [
    { kind: 'membership', membership, index: 1, term: 0 },
    ...commands,
    { kind: 'leader', index: commands.length + 2, term: 1 }
  ]
}
