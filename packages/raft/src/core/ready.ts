// The Ready type: the actions that the core requests from its driver, and their order.
import type { Write } from './durability.ts'
import type { Entry, NodeId, SnapshotInfo } from './entry.ts'
import type { Message } from './messages.ts'
import type { ReadAnswer } from './reads.ts'

/**
 * To be carried out by whoever drives the core. One rule only: the writes of all Readys reach the disk in their order,
 * and `persisted` is called when a sync that began after a write has ended. Everything else is free: messages may leave
 * before the write, because those that depend on it are held back inside the core, and the next Ready may be taken
 * while the sync of this one is under way.
 */
export interface Ready {
  readonly write: Write | null
  /** May be lost, doubled and mixed up; the fewer the better. */
  readonly messages: readonly Message[]
  /** To be applied in this order. They are committed, and durable here. */
  readonly committed: readonly Entry[]
  readonly reads: readonly ReadAnswer[]
  /** To be fetched from `from`, stored, and given to `snapshotInstalled`. Comes again until it is no longer needed. */
  readonly wantedSnapshot: { readonly from: NodeId; readonly snapshot: SnapshotInfo } | null
}
