// Types for log entries, their positions, and the quorum membership.

/**
 * One life of a member's disk. A node that lost its disk comes back under another id: it has forgotten its votes, and
 * must not be counted as who it was.
 */
export type NodeId = string

export interface Member {
  readonly id: NodeId
  /** Where it is reached. The core only keeps it. */
  readonly address: string
}

/** Voters elect leaders and commit; learners only follow. */
export interface Membership {
  readonly voters: readonly Member[]
  readonly learners: readonly Member[]
}

/** An entry is identified by both: two logs that have the same position are equal up to it. */
export interface Position {
  readonly index: number
  readonly term: number
}

export type Entry = Position &
  (
    | { readonly kind: 'command'; readonly command: Uint8Array }
    /** In force from the moment it is in a log, committed or not. */
    | { readonly kind: 'membership'; readonly membership: Membership }
    /** The first entry of each leader: what came before it is committed with it. */
    | { readonly kind: 'leader' }
  )

/** Stands for everything up to its position. */
export interface SnapshotInfo extends Position {
  readonly membership: Membership
}

/** Must survive a crash, or a node could vote twice in one term. */
export interface VoteState {
  readonly term: number
  readonly vote: NodeId | null
}

/** What an entry costs beside its command, in memory and on the wire. */
const ENTRY_OVERHEAD_BYTES = 32

export function entryBytes(entry: Entry): number {
  return ENTRY_OVERHEAD_BYTES + (entry.kind === 'command' ? entry.command.length : 0)
}

/** Whether a log that ends at `a` has everything that one that ends at `b` can have committed. */
export function isAtLeast(a: Position, b: Position): boolean {
  return a.term > b.term || (a.term === b.term && a.index >= b.index)
}
