// The source of a restore: a cluster backup in a directory, or a restore point (cut) in an object store.

import type { Extent, ObjectStore, OpenStore } from '@streambus/tiered-storage'
import type { CorruptBackupError } from '../errors.ts'
import type { OnBytes, RestorePlan } from '../host.ts'
import type { SavedPartition } from '../manifest.ts'

export interface SavedLog extends Omit<SavedPartition, 'checksum'> {
  readonly topic: string
  readonly topicId: string
  readonly index: number
  readonly segmentBytes: number
  /** True if the topic's records are left out of the backup. */
  readonly isExcluded?: boolean
  /** The producers whose committed transaction has no marker in this log yet. A restore writes the markers. */
  readonly unmarkedProducerIds?: readonly number[]
}

export interface BatchVisitor {
  /** Receives whole batches in offset order, many at a time. Throws to cancel the read. */
  readonly onBatches: (batches: Buffer) => void
  /** Receives the error of each unreadable offset range. Reading continues unless it throws. */
  readonly onCorruption: (error: CorruptBackupError) => void
}

export type ReadLog = (log: SavedLog, visitor: BatchVisitor) => Promise<void>

export interface RemoteCheck {
  readonly plan: RestorePlan
  /** If true, downloads and verifies each segment. Otherwise only compares its size. */
  readonly isDeep: boolean
  readonly onBytes: OnBytes
}

export interface SavedCluster {
  /** The backup's directory, or the object store's URL. */
  readonly location: string
  /** Identifies the backup, so that brokers restored from different backups never form a cluster. */
  readonly id: string
  /** The time of the backup, in RFC 3339 format. */
  readonly createdAt: string
  /** Set for a restore point in an object store, for readers of single partitions. */
  readonly objects?: {
    readonly store: ObjectStore
    readonly openStore: OpenStore
    readonly extentsOf: (log: SavedLog) => readonly Extent[]
  }
  readonly brokerIds: readonly number[]
  readonly metadata: Uint8Array
  readonly logs: readonly SavedLog[]
  /**
   * The caller must read exactly these logs, in this order, so that the source can read ahead. The source may leave out
   * the first log's batches below `resumeOffset`.
   */
  open(logs: readonly SavedLog[], resumeOffset?: number): ReadLog
  /** Set for a restore point in an object store. A backup directory has no remote segments. */
  readonly cut?: {
    readonly name: string
    /** A message that suggests earlier restore points, in case this restore point is corrupt. */
    readonly alternatives: string
    /** Resolves with a message for each remote segment that is missing or corrupt. */
    checkRemote(check: RemoteCheck): Promise<string[]>
  }
}

export function nameOfLog({ topic, index }: Pick<SavedLog, 'topic' | 'index'>): string {
  return `${topic}-${index}`
}
