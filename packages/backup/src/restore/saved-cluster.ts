// What a restore needs from its source: a cluster backup in a directory, or a cut in an object store.

import { open } from 'node:fs/promises'
import { check } from '@streambus/client'
import { CorruptBackupError } from '../errors.ts'
import type { OnBytes, RestorePlan } from '../host.ts'
import type { SavedPartition } from '../manifest.ts'

export interface SavedLog extends Omit<SavedPartition, 'checksum'> {
  readonly topic: string
  readonly topicId: string
  readonly index: number
  readonly segmentBytes: number
  /** The producers whose open transaction is committed. */
  readonly unmarkedProducerIds?: readonly number[]
}

export interface BatchVisitor {
  /** Gets whole batches in offset order, many at a time. Throws to end the work. */
  readonly onBatches: (batches: Buffer) => void
  /** Gets each part of the log that cannot be read. The other parts follow, unless it throws. */
  readonly onDamage: (error: CorruptBackupError) => void
}

export type ReadLog = (log: SavedLog, visitor: BatchVisitor) => Promise<void>

export interface RemoteCheck {
  readonly plan: RestorePlan
  /** Download and verify each segment. False: only compare its size. */
  readonly isDeep: boolean
  readonly onBytes: OnBytes
}

export interface SavedCluster {
  /** The directory or the URL. */
  readonly location: string
  /** Differs between backups, so that brokers from different ones never form a cluster. */
  readonly id: string
  /** RFC 3339. */
  readonly createdAt: string
  readonly brokerIds: readonly number[]
  readonly metadata: Uint8Array
  readonly logs: readonly SavedLog[]
  /** The caller must read exactly these logs, in this order, so that the source can read ahead. */
  open(logs: readonly SavedLog[]): ReadLog
  /** Undefined: a directory, which holds all records itself. */
  readonly cut?: {
    readonly name: string
    /** The remedy for a corrupt cut. */
    readonly alternatives: string
    /** Resolves with a message for each remote segment that is missing or corrupt. */
    checkRemote(check: RemoteCheck): Promise<string[]>
  }
}

export function nameOfLog({ topic, index }: Pick<SavedLog, 'topic' | 'index'>): string {
  return `${topic}-${index}`
}
