// The Raft message types. Messages may be lost, delayed, duplicated and reordered.
import type { Entry, NodeId, Position, SnapshotInfo } from './entry.ts'

/** Checks whether a voter would grant its vote, before an election starts. It changes no node's term. */
export interface PreVoteRequest {
  readonly kind: 'pre-vote'
  /** Where the candidate's log ends. */
  readonly last: Position
}

export interface PreVoteResponse {
  readonly kind: 'pre-vote-result'
  /** The pre-candidate's term when it sent the request. */
  readonly askedInTerm: number
  readonly isGranted: boolean
}

export interface RequestVote {
  readonly kind: 'vote'
  readonly last: Position
  /** True in a leadership transfer: voters then handle the request even though they have a live leader. */
  readonly isTransfer: boolean
}

export interface RequestVoteResponse {
  readonly kind: 'vote-result'
  readonly isGranted: boolean
}

export interface AppendEntries {
  readonly kind: 'append'
  /** The entry before the first of `entries`; the follower must have it. */
  readonly previous: Position
  readonly entries: readonly Entry[]
  readonly commitIndex: number
}

/**
 * Sends the commit index to a follower when there are no entries to send. It has no response: if it is lost, the next
 * heartbeat carries the index.
 */
export interface Commit {
  readonly kind: 'commit'
  readonly commitIndex: number
}

export interface AppendEntriesResponse {
  readonly kind: 'append-result'
  /**
   * `accepted`: the follower's log is durable up to `at`. `refused`: the follower lacks the request's `previous` entry,
   * and its log can match the leader's at most up to `at`.
   */
  readonly outcome: 'accepted' | 'refused'
  readonly at: Position
  /** The previous index of the rejected append; 0 if it was accepted. */
  readonly previousIndex: number
  /** The follower has lost entries that it had acknowledged, so the leader must reset its match index. */
  readonly isRecovering: boolean
}

export interface Heartbeat {
  readonly kind: 'heartbeat'
  readonly commitIndex: number
  /** The heartbeat round. A follower echoes it to confirm that the sender was still leader after the round began. */
  readonly round: number
}

export interface HeartbeatResponse {
  readonly kind: 'heartbeat-result'
  readonly round: number
}

/** Starts InstallSnapshot: the follower needs entries that the leader has compacted, and must fetch this snapshot. */
export interface SnapshotOffer {
  readonly kind: 'snapshot-offer'
  readonly snapshot: SnapshotInfo
}

/** Makes the target of a leadership transfer start an election immediately. */
export interface TimeoutNow {
  readonly kind: 'timeout-now'
}

export type Body =
  | PreVoteRequest
  | PreVoteResponse
  | RequestVote
  | RequestVoteResponse
  | AppendEntries
  | Commit
  | AppendEntriesResponse
  | Heartbeat
  | HeartbeatResponse
  | SnapshotOffer
  | TimeoutNow

export interface Message<B extends Body = Body> {
  readonly from: NodeId
  readonly to: NodeId
  /** The sender's current term. */
  readonly term: number
  readonly body: B
}

/** Whether only a leader sends this kind of message, so that it identifies the leader of its term. */
export function isFromLeader(kind: Body['kind']): boolean {
  return ['append', 'commit', 'heartbeat', 'snapshot-offer', 'timeout-now'].includes(kind)
}
