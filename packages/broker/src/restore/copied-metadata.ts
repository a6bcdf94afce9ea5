// Turns a copy of a broker's data into a separate cluster, so that it is never mistaken for the original broker.

import type { Clock, Disk, Prng } from '@streambus/base'
import { DiskStorage, type OpenedStorage } from '@streambus/raft/embedded'
import { METADATA_DIRECTORY, METADATA_LOG } from '@streambus/storage-log'
import { readStaticDefaults } from '../config/static-defaults.ts'
import { isExcludedFromBackup } from '../config/topic.ts'
import {
  type MetaProperties,
  raftIdentity,
  readMetaProperties,
  writeMetaProperties
} from '../controller/quorum/meta-properties.ts'
import { hiddenTopics } from '../metadata/hidden-topics.ts'
import { MetadataState, type PartitionImage } from '../metadata/image.ts'
import { chunksOf, type MetadataRecord, RecordCodec } from '../metadata/records.ts'
import type { PartitionRemoteLog } from '../metadata/remote-table.ts'
import { staticDefaultsRecord } from '../metadata/saved-settings.ts'
import { randomUuid } from '../metadata/uuid.ts'
import { type RemovedMirrors, removeMirrors } from './restored-mirrors.ts'
import { enablesTiering, remoteLogsOf, remoteRecordsOf } from './restored-remote-logs.ts'
import { type RestoredSettings, restoreSettings } from './restored-settings.ts'

export { withOrigin } from './restored-remote-logs.ts'
export { topicCatalog } from './saved-topics.ts'
export type { PartitionRemoteLog }

export interface CopiedMetadataOptions {
  readonly disk: Disk
  readonly clock: Clock
  readonly prng: Prng
  /** All log directories of the copy. No other process may use them. */
  readonly directories: readonly string[]
  /** The remote logs that the copy keeps. Each segment names its source store. If undefined, tiering is disabled. */
  readonly remoteLogs?: readonly PartitionRemoteLog[] | undefined
  /** The cleanup pause of all topics, or NO_PAUSE. By default, `savedTopicSettings` chooses one for each topic. */
  readonly cleanupPause?: string | undefined
}

export interface CopiedRemote {
  /** Whether the original cluster had an object store. */
  readonly hadStore: boolean
  readonly logs: readonly PartitionRemoteLog[]
  /** The topics that backups leave out. `logs` omits them. */
  readonly excludedTopics: readonly string[]
}

export interface OwnCluster {
  readonly clusterId: string
  /** The other brokers of the original cluster, which the copy no longer knows. */
  readonly others: readonly number[]
  /** Partitions that had no replica on this broker. */
  readonly missing: readonly string[]
  /**
   * A placeholder directory id for the `missing` partitions. They stay offline until the operator adds this id to
   * `log.dirs.lost`, and then come online empty.
   */
  readonly missingId: string
  readonly settings: RestoredSettings
  readonly removedMirrors: RemovedMirrors
}

/**
 * Reads the copy's remote logs. Returns null if the data is from a release without clusters, and throws if the metadata
 * is unreadable.
 */
export async function remoteOfCopy(options: CopiedMetadataOptions): Promise<CopiedRemote | null> {
  const { home } = findDirectories(options)
  if (home === undefined) return null
  const { state } = await readMetadata(options, home)
  const excludedTopics = [...state.topics()].filter(each => isExcludedFromBackup(each.configs)).map(({ name }) => name)
  const logs = remoteLogsOf(state).filter(({ topic }) => !excludedTopics.includes(topic))
  return { hadStore: state.remote.store !== null, logs, excludedTopics }
}

/**
 * Turns the copy into a single-broker cluster. New directory ids make it a new Raft member, because it cannot know how
 * the original has voted since. A copy of a broker with peers also gets a new cluster id, because the peers may
 * continue without it. The copy does not own the original's object store, so it neither writes nor deletes there.
 * Returns null if the data is from a release without clusters. Throws, without changing anything, if the metadata is
 * unreadable.
 */
export async function foundOwnCluster(options: CopiedMetadataOptions): Promise<OwnCluster | null> {
  const { disk, prng, remoteLogs } = options
  const { found, home } = findDirectories(options)
  if (home === undefined) return null
  const { nodeId, clusterId: formerId } = home.properties
  const { state, members, last } = await readMetadata(options, home)
  const otherBrokerIds = new Set([...members, ...state.brokers.keys()].filter(id => id !== nodeId))
  const clusterId = otherBrokerIds.size === 0 ? formerId : randomUuid(prng)
  const ids = new Map(found.map(({ properties }) => [properties.directoryId, randomUuid(prng)]))
  const missingId = randomUuid(prng)
  const missing: string[] = []
  for (const id of otherBrokerIds) state.apply({ type: 'broker-removed', nodeId: id, epoch: state.lastBrokerEpoch })
  state.remote.clear()
  state.applyAll(remoteRecordsOf(remoteLogs ?? []))
  // A topic restore cannot resume in the copy, because the backup may have appended abort markers to its logs.
  for (const { id } of hiddenTopics(state)) state.apply({ type: 'topic-removed', topicId: id })
  state.apply(staticDefaultsRecord(readStaticDefaults(disk, home.path)))
  const removedMirrors = removeMirrors(state)
  const settings = restoreSettings(state, options.cleanupPause)
  const records = state.records().flatMap((record): readonly MetadataRecord[] => {
    if (record.type === 'cluster') return [{ ...record, clusterId }]
    if (remoteLogs === undefined && enablesTiering(record)) return []
    // Drop an automatically stored min.insync.replicas, which was computed for the former replication factor.
    if (otherBrokerIds.size > 0 && record.type === 'config' && record.isAutomatic === true) return []
    if (record.type !== 'partition') return [record]
    if (otherBrokerIds.size === 0) return [{ ...record, ...withNewDirectoryIds(record, ids) }]
    const { type, topicId, index, replicas } = record
    if (!replicas.includes(nodeId)) missing.push(`${state.topicById(topicId)?.name}-${index}`)
    return [{ type, topicId, ...asSoleReplica(record, { nodeId, ids, missingId }) }]
  })
  const directoryId = ids.get(home.properties.directoryId) as string
  const own = { ...home.properties, clusterId, directoryId }
  const metadataPath = `${home.path}/${METADATA_DIRECTORY}`
  await writeMetadata(options, `${metadataPath}.new`, { own, records, last })
  for (const { path, properties } of found) {
    const id = ids.get(properties.directoryId) as string
    writeMetaProperties(disk, path, { clusterId, nodeId, directoryId: id })
  }
  disk.removeDirectory(metadataPath)
  disk.rename(`${metadataPath}.new`, metadataPath)
  disk.syncDirectory(home.path)
  return {
    clusterId,
    others: [...otherBrokerIds].toSorted((a, b) => a - b),
    missing,
    missingId,
    settings,
    removedMirrors
  }
}

/** Reads the copy's metadata as encoded records. Returns null and throws like `remoteOfCopy`. */
export async function recordsOfCopy(options: CopiedMetadataOptions): Promise<Uint8Array | null> {
  const { home } = findDirectories(options)
  if (home === undefined) return null
  const { state } = await readMetadata(options, home)
  state.apply(staticDefaultsRecord(readStaticDefaults(options.disk, home.path)))
  return new RecordCodec().encodeAll(state.records())
}

interface CopiedDirectory {
  readonly path: string
  readonly properties: MetaProperties
}

interface RaftPosition {
  readonly index: number
  readonly term: number
}

function findDirectories({ disk, directories }: CopiedMetadataOptions) {
  const found = directories.flatMap(path => {
    const properties = readMetaProperties(disk, path)
    return properties === null ? [] : [{ path, properties }]
  })
  return { found, home: found.find(({ path }) => disk.exists(`${path}/${METADATA_LOG}`)) }
}

async function readMetadata(options: CopiedMetadataOptions, { path, properties }: CopiedDirectory) {
  const directory = `${path}/${METADATA_DIRECTORY}`
  const identity = raftIdentity(properties)
  const { storage, stored, pieces } = await DiskStorage.open({
    ...options,
    directory,
    identity,
    onFatal,
    isBackup: true
  })
  storage.closeUnclean()
  if (stored.recoverTo !== null) throw new Error(`${directory} lacks entries that only other brokers have`)
  const codec = new RecordCodec()
  const state = new MetadataState()
  state.restore(pieces.flatMap(chunk => codec.decodeAll(chunk)))
  for (const entry of stored.entries) if (entry.kind === 'command') state.applyAll(codec.decodeAll(entry.command))
  return { state, members: membersOf(stored), last: lastPositionOf(stored) }
}

function membersOf({ entries, snapshot }: OpenedStorage['stored']): readonly number[] {
  const membership = entries.findLast(entry => entry.kind === 'membership')?.membership ?? snapshot.membership
  return [...membership.voters, ...membership.learners].map(({ id }) => Number.parseInt(id, 10))
}

/** The highest Raft index and term so far. The copy continues above them, so that neither appears to decrease. */
function lastPositionOf({ entries, snapshot, vote }: OpenedStorage['stored']): RaftPosition {
  const { index, term } = entries.at(-1) ?? snapshot
  return { index, term: Math.max(term, vote.term) }
}

/** Writes a new cluster's Raft log, ending with the first leader's no-op entry, which commits the earlier entries. */
async function writeMetadata(
  { disk, clock }: CopiedMetadataOptions,
  directory: string,
  { own, records, last }: { own: MetaProperties; records: readonly MetadataRecord[]; last: RaftPosition }
): Promise<void> {
  const codec = new RecordCodec()
  const commands = Array.from(chunksOf(records), chunk => codec.encodeAll(chunk))
  const at = { index: last.index + 1, term: last.term + 1 }
  const founding = () => ({ commands, at })
  const identity = raftIdentity(own)
  const { storage, stored } = await DiskStorage.open({ disk, clock, directory, identity, founding, onFatal })
  const index = (stored.entries.at(-1)?.index ?? last.index) + 1
  const term = stored.vote.term + 1
  await new Promise<void>(resolve => {
    const entries = [{ kind: 'leader', index, term }] as const
    storage.write({ sequence: 0, vote: { term, vote: identity.id }, restart: null, entries }, resolve)
  })
  await storage.close()
}

function withNewDirectoryIds(
  { directories }: PartitionImage,
  ids: ReadonlyMap<string, string>
): Pick<PartitionImage, 'directories'> {
  return directories === undefined ? {} : { directories: directories.map(id => ids.get(id) ?? id) }
}

/** Makes this broker the partition's only replica. Records that only the other replicas had are not restored. */
function asSoleReplica(
  partition: PartitionImage,
  copy: { readonly nodeId: number; readonly ids: ReadonlyMap<string, string>; readonly missingId: string }
): PartitionImage {
  const { index, leaderEpoch, partitionEpoch, replicas, directories, uncleanEpoch } = partition
  const { nodeId, ids, missingId } = copy
  const replicaIndex = replicas.indexOf(nodeId)
  const directory = replicaIndex === -1 ? missingId : (directories?.[replicaIndex] ?? '')
  return {
    index,
    leader: nodeId,
    leaderEpoch: leaderEpoch + 1,
    partitionEpoch: partitionEpoch + 1,
    replicas: [nodeId],
    isr: [nodeId],
    directories: [ids.get(directory) ?? directory],
    // Keep the epoch of the last unclean election: the leader may still have to check that its log has not diverged
    // from the remote log.
    ...(uncleanEpoch !== undefined && { uncleanEpoch })
  }
}

function onFatal(error: Error): never {
  throw error
}
