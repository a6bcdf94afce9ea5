// Finds or chooses the log directory of the metadata log, and recovers from the loss of the Raft vote file.

import type { Disk } from '@streambus/base'
import { becomeNewMember, hasVote, type LostVoteOptions, voteStatus } from '@streambus/raft/embedded'
import { type LogDirectory, METADATA_DIRECTORY } from '@streambus/storage-log'
import type { LegacyMetadataLocation } from './legacy-metadata.ts'
import {
  hasChecksum,
  hasMetaProperties,
  META_PROPERTIES_COPY,
  type MetaProperties,
  raftIdentity,
  readMetaProperties,
  writeMetaProperties
} from './meta-properties.ts'

/** The metadata directory of data format 1, named like a partition. An older release does not start without it. */
const LEGACY_DIRECTORY = `${METADATA_DIRECTORY}-0`
const JOIN_HINT = 'If other brokers have the metadata, name them in cluster.join: this broker then fetches it'

export interface MetadataLocation {
  readonly directory: string
  /** The path of the log directory that contains `directory`. */
  readonly logDirectory: string
  /** Metadata of format 1, which is migrated if `directory` has none. */
  readonly former: LegacyMetadataLocation | null
  /** Called when the migrated state is durable in `directory`. */
  removeLegacy(): void
  /** Throws if there are partitions: a broker without metadata would quarantine them all as unknown. */
  throwIfHasPartitions(): void
  /** Throws if this broker was joining a cluster: it would create a second cluster with the same id. */
  throwIfJoining(): void
}

export function holdsMetadata(disk: Disk, { path }: LogDirectory): boolean {
  return disk.exists(`${path}/${METADATA_DIRECTORY}`) || disk.exists(`${path}/${LEGACY_DIRECTORY}`)
}

/** Whether any of `paths` has a Raft vote file or a metadata log of data format 1. Writes nothing. */
export function hasQuorumState(disk: Disk, paths: readonly string[]): boolean {
  try {
    return paths.some(
      path => hasVote(disk, `${path}/${METADATA_DIRECTORY}`) || disk.exists(`${path}/${LEGACY_DIRECTORY}`)
    )
  } catch {
    // A later startup step reports the disk error.
    return true
  }
}

/**
 * Finds the metadata log in any entry of `log.dirs`; a new broker puts it in the first. Throws if partitions or
 * meta.properties exist without metadata: starting would quarantine all partitions as unknown, or forget the topics of
 * an unmounted directory. A broker that `isJoining` fetches the metadata from its cluster instead.
 */
export function locateMetadata(disk: Disk, directories: readonly LogDirectory[], isJoining = false): MetadataLocation {
  const metadataDirs = directories.filter(directory => holdsMetadata(disk, directory))
  const [metadataDir, duplicateDir] = metadataDirs
  if (metadataDir !== undefined && duplicateDir !== undefined) {
    throw new Error(
      `both ${metadataDir.path} and ${duplicateDir.path} hold a metadata log: they belong to different brokers`
    )
  }
  if (metadataDir !== undefined) return locationIn(disk, metadataDir, directories)
  const usedDirectory =
    directories.find(hasPartitions) ?? directories.find(({ path }) => readMetaProperties(disk, path) !== null)
  if (usedDirectory !== undefined && !isJoining) {
    const evidence = hasPartitions(usedDirectory)
      ? 'holds partitions'
      : 'belongs to a broker that has run (meta.properties)'
    const problem = `${usedDirectory.path} ${evidence}, but no entry of log.dirs holds ${METADATA_DIRECTORY}`
    throw new Error(`${problem}: add the log directory that does, or start on an empty one. ${JOIN_HINT}`)
  }
  const [firstDirectory] = directories as [LogDirectory]
  // Create the directory before meta.properties, so that a crash in between does not look like lost metadata.
  disk.makeDirectory(`${firstDirectory.path}/${METADATA_DIRECTORY}`)
  disk.syncDirectory(firstDirectory.path)
  return locationIn(disk, firstDirectory, directories)
}

/** Files that Kafka writes in its log directories and StreamBus does not. */
const KAFKA_FILES = ['bootstrap.checkpoint', 'replication-offset-checkpoint']

/**
 * Throws for Apache Kafka's log directories, before anything is written. Because file names and formats overlap,
 * Kafka's metadata would look like a corrupt log and be truncated.
 */
export function throwIfKafkaData(disk: Disk, paths: readonly string[]): void {
  const hasKafkaMetadata = (path: string): boolean => disk.exists(`${path}/${LEGACY_DIRECTORY}/quorum-state`)
  // Next to StreamBus metadata, Kafka's files are only leftovers.
  const names = [METADATA_DIRECTORY, LEGACY_DIRECTORY, META_PROPERTIES_COPY]
  const hasStreamBusData = paths.some(
    path => names.some(name => disk.exists(`${path}/${name}`)) || hasChecksum(disk, path)
  )
  const hasKafkaFiles = (path: string): boolean =>
    !hasStreamBusData && hasMetaProperties(disk, path) && KAFKA_FILES.some(name => disk.exists(`${path}/${name}`))
  const kafkaDirectory = paths.find(path => hasKafkaMetadata(path) || hasKafkaFiles(path))
  if (kafkaDirectory === undefined) return
  const remedy = 'name another one in log.dirs, and copy topics from the running Kafka, for instance with MirrorMaker'
  throw new Error(`${kafkaDirectory} holds Apache Kafka data and was not modified: ${remedy}`)
}

function hasPartitions(directory: LogDirectory): boolean {
  return directory.partitions().some(({ topic }) => topic !== METADATA_DIRECTORY)
}

function locationIn(disk: Disk, directory: LogDirectory, allDirectories: readonly LogDirectory[]): MetadataLocation {
  const legacyPath = `${directory.path}/${LEGACY_DIRECTORY}`
  const legacyLocation = {
    directory: legacyPath,
    cleanStart: directory.cleanStart,
    ...directory.checkpointOf(METADATA_DIRECTORY, 0),
    lowerRecoveryPoint: (offset: number) => directory.lowerCheckpoints(METADATA_DIRECTORY, 0, offset)
  }
  return {
    directory: `${directory.path}/${METADATA_DIRECTORY}`,
    logDirectory: directory.path,
    former: disk.exists(legacyPath) ? legacyLocation : null,
    removeLegacy() {
      if (!disk.exists(legacyPath)) return
      disk.removeDirectory(legacyPath)
      disk.syncDirectory(directory.path)
    },
    throwIfHasPartitions() {
      const usedDirectory = allDirectories.find(hasPartitions)
      if (usedDirectory === undefined) return
      const problem = `${usedDirectory.path} holds partitions, but the metadata in ${directory.path}/${METADATA_DIRECTORY} is gone`
      throw new Error(
        `${problem}: restore it from a copy of this log directory, or start on an empty one. ${JOIN_HINT}`
      )
    },
    throwIfJoining() {
      const { joins } = readMetaProperties(disk, directory.path) ?? {}
      if (joins === undefined) return
      const problem = `this broker was about to join the cluster at ${joins}, which has not admitted it yet`
      throw new Error(`${problem}: start it again with cluster.join=${joins}, or on an empty log.dirs`)
    }
  }
}

interface MetadataRepairOptions extends Pick<LostVoteOptions, 'disk' | 'clock' | 'onFatal'> {
  readonly home: MetadataLocation
  /** Whether the broker has seed addresses and is not the one that creates the cluster. */
  readonly isJoining: boolean
  /** Whether the log directory that holds the metadata had no meta.properties before this startup. */
  readonly isNewDirectory: boolean
  readonly newId: () => string
  readonly onDamage: (description: string) => void
}

/**
 * Lets a broker that has lost its Raft vote rejoin the metadata quorum as a new member, with all of its partitions. A
 * member of the quorum is identified by its directory id (KIP-853), so the directory gets a new one. The former id is
 * kept, because the metadata still assigns partitions to it. Returns the directory's properties. Throws DiskError.
 */
export async function repairLostVote(options: MetadataRepairOptions): Promise<MetaProperties> {
  const { disk, home, isJoining, isNewDirectory, newId, onDamage } = options
  const { directory, logDirectory } = home
  const oldProperties = readMetaProperties(disk, logDirectory) as MetaProperties
  if (home.former !== null) return oldProperties
  const status = await voteStatus({ ...options, directory, identity: raftIdentity(oldProperties) })
  if (status === 'kept' || (status === 'empty' && (isNewDirectory || !isJoining))) return oldProperties
  const newProperties = {
    ...oldProperties,
    directoryId: newId(),
    formerIds: [...(oldProperties.formerIds ?? []), oldProperties.directoryId]
  }
  // The order of these writes matters: after a crash between them, the next startup detects the lost vote again.
  writeMetaProperties(disk, logDirectory, newProperties)
  becomeNewMember({ disk, directory, identity: raftIdentity(newProperties) })
  onDamage(
    `${directory} has lost its vote or its log. This broker keeps its partitions and rejoins the metadata quorum as a ` +
      `new member: the directory.id of ${logDirectory} changes from ${oldProperties.directoryId} to ${newProperties.directoryId}`
  )
  return newProperties
}
