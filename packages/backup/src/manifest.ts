// Reads and writes backup.json, which describes a backup and exists only if the backup is complete.
import fs from 'node:fs'
import { crc32 } from 'node:zlib'
import { BACKUP_MANIFEST_FILE } from '@streambus/storage-log'
import { BackupUsageError } from './errors.ts'
import { syncPath } from './files.ts'

interface ManifestBase {
  /** RFC 3339. The backup contains every record acknowledged before this time. */
  readonly createdAt: string
  readonly clusterId: string
  readonly partitions: number
  readonly bytes: number
}

/** Version 1: a copy of one broker's log directories. */
export interface BrokerManifest extends ManifestBase {
  readonly logDirs: readonly {
    /** The directory's name in the backup. */
    readonly name: string
    /** The directory's original path. */
    readonly path: string
  }[]
  /** Partitions whose older records are only in the object store; undefined if there are none. */
  readonly tieredPartitions?: readonly string[]
  /** Topics whose records are left out; undefined if there are none. */
  readonly excludedTopics?: readonly string[]
}

/** Version 2: the metadata and the batches of a whole cluster. Checksums are CRC-32. */
export interface ClusterManifest extends ManifestBase {
  readonly brokerIds: readonly number[]
  readonly metadataChecksum: number
  readonly topics: readonly SavedTopic[]
}

export interface SavedTopic {
  readonly name: string
  readonly topicId: string
  readonly segmentBytes: number
  /** True if the topic's records are left out of the backup. */
  readonly isExcluded?: boolean
  /** Ordered by partition index. */
  readonly partitions: readonly SavedPartition[]
}

export interface SavedPartition {
  readonly startOffset: number
  readonly endOffset: number
  /** The highest leader epoch that any batch can have. */
  readonly leaderEpoch: number
  /** Size of the partition's file, which does not exist if this is 0. */
  readonly bytes: number
  readonly checksum: number
}

/** Writes backup.json atomically. Call it last, when all other files of the backup are durable. */
export function writeManifest(backup: string, manifest: BrokerManifest | ClusterManifest): void {
  const value =
    'logDirs' in manifest ? { version: 1, ...manifest } : { version: 2, ...manifest, checksum: checksumOf(manifest) }
  const path = `${backup}/${BACKUP_MANIFEST_FILE}`
  fs.writeFileSync(`${path}.tmp`, `${JSON.stringify(value, null, 2)}\n`, { flag: 'wx', mode: 0o600, flush: true })
  syncPath(backup)
  fs.renameSync(`${path}.tmp`, path)
  syncPath(backup)
}

/** Throws BackupUsageError when the directory holds no complete backup. */
export function readManifest(backup: string): BrokerManifest | ClusterManifest {
  const path = `${backup}/${BACKUP_MANIFEST_FILE}`
  if (!fs.existsSync(backup)) throw new BackupUsageError(`${backup} does not exist`)
  if (!fs.readdirSync(backup).includes(BACKUP_MANIFEST_FILE)) {
    throw new BackupUsageError(`${backup} is not a complete backup: it has no ${BACKUP_MANIFEST_FILE}`)
  }
  const text = fs.readFileSync(path, 'utf8')
  try {
    const { version, checksum, ...manifest } = JSON.parse(text) as BrokerManifest & Record<string, unknown>
    if (version === 1 && manifest.logDirs.length > 0) return manifest
    if (version === 2 && checksum === checksumOf(manifest)) return manifest
  } catch {
    // The invalid manifest is reported below.
  }
  throw new BackupUsageError(`${path} cannot be read: it is corrupt, or was written by a later version`)
}

function checksumOf(manifest: object): number {
  return crc32(JSON.stringify(manifest))
}
