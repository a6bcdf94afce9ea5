// The Ready type: the actions that the core requests from its driver, and their order.
import type { Write } from './durability.ts'
import type { Entry, NodeId, SnapshotInfo } from './entry.ts'
import type { Message } from './messages.ts'
import type { ReadAnswer } from './reads.ts'

/**
 * The actions that the driver must execute. The only ordering rule is that writes reach the disk in order, and that
 * `persisted` is called after an fsync that began after the write. Messages may be sent before the write, because the
 * core withholds those that depend on it. The next Ready may be taken while this one's fsync is in flight.
 */
export interface Ready {
  readonly write: Write | null
  /** The messages to send. Raft tolerates their loss, duplication and reordering. */
  readonly messages: readonly Message[]
  /** The entries to apply, in order. They are committed, and durable on this node. */
  readonly committed: readonly Entry[]
  readonly reads: readonly ReadAnswer[]
  /** A snapshot to fetch, store and pass to `snapshotInstalled`. It is repeated until it is no longer needed. */
  readonly wantedSnapshot: { readonly from: NodeId; readonly snapshot: SnapshotInfo } | null
}
