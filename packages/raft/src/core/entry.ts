// Types for log entries, their positions, and the quorum membership.

/**
 * Identifies a member together with its disk. A node that lost its disk rejoins under a new id, because it has lost its
 * votes and must not count as the same voter.
 */
export type NodeId = string

export interface Member {
  readonly id: NodeId
  /** The member's network address. The core stores it but does not use it. */
  readonly address: string
}

/** The cluster configuration. Voters count towards elections and commits; learners only replicate the log. */
export interface Membership {
  readonly voters: readonly Member[]
  readonly learners: readonly Member[]
}

/** Identifies a log entry. Two logs that share a position are identical up to it (the Log Matching Property). */
export interface Position {
  readonly index: number
  readonly term: number
}

export type Entry = Position &
  (
    | { readonly kind: 'command'; readonly command: Uint8Array }
    /** A configuration change. It takes effect as soon as it is in a log, even before it is committed. */
    | { readonly kind: 'membership'; readonly membership: Membership }
    /** The no-op entry with which a leader starts its term. Committing it commits all earlier entries. */
    | { readonly kind: 'leader' }
  )

/** A snapshot's last included index and term, and the membership at that index. */
export interface SnapshotInfo extends Position {
  readonly membership: Membership
}

/** Raft's currentTerm and votedFor. They must survive a crash, or a node could vote twice in one term. */
export interface VoteState {
  readonly term: number
  readonly vote: NodeId | null
}

/** The estimated size of an entry without its command, in memory and on the wire. */
const ENTRY_OVERHEAD_BYTES = 32

export function entryBytes(entry: Entry): number {
  return ENTRY_OVERHEAD_BYTES + (entry.kind === 'command' ? entry.command.length : 0)
}

/** Whether a log that ends at `a` is at least as up-to-date as a log that ends at `b` (Raft paper, §5.4.1). */
export function isUpToDate(a: Position, b: Position): boolean {
  return a.term > b.term || (a.term === b.term && a.index >= b.index)
}

export function isSamePosition(a: Position, b: Position): boolean {
  return a.index === b.index && a.term === b.term
}
