// The Raft message types. Messages may be lost, delayed, duplicated and reordered.
import type { Entry, NodeId, Position, SnapshotInfo } from './entry.ts'

/** To every voter before an election: would you vote for me? Nobody's term changes by it. */
export interface PreVote {
  readonly kind: 'pre-vote'
  /** Where the candidate's log ends. */
  readonly last: Position
}

export interface PreVoteResult {
  readonly kind: 'pre-vote-result'
  /** The term of the candidate when it asked. */
  readonly askedInTerm: number
  readonly isGranted: boolean
}

export interface Vote {
  readonly kind: 'vote'
  readonly last: Position
  /** The leader wants this election: nobody refuses because of hearing from it. */
  readonly isTransfer: boolean
}

export interface VoteResult {
  readonly kind: 'vote-result'
  readonly isGranted: boolean
}

export interface Append {
  readonly kind: 'append'
  /** The entry before the first of `entries`; the follower must have it. */
  readonly previous: Position
  readonly entries: readonly Entry[]
  readonly commitIndex: number
}

/** To a follower that gets nothing else now. Has no answer: when it is lost, the next heartbeat says the same. */
export interface Commit {
  readonly kind: 'commit'
  readonly commitIndex: number
}

export interface AppendResult {
  readonly kind: 'append-result'
  /** `accepted`: all up to `at` is durable there. `refused`: it lacks `previous`, and has at most what is up to it. */
  readonly outcome: 'accepted' | 'refused'
  readonly at: Position
  /** The previous index of the rejected append; 0 if it was accepted. */
  readonly previousIndex: number
  /** It has lost entries that it once confirmed: what the leader knows of it is void. */
  readonly isRecovering: boolean
}

export interface Heartbeat {
  readonly kind: 'heartbeat'
  readonly commitIndex: number
  /** Given back, so that the leader knows that it was the leader after this round began. */
  readonly round: number
}

export interface HeartbeatResult {
  readonly kind: 'heartbeat-result'
  readonly round: number
}

/** The follower needs entries that the leader no longer has: it is to fetch this snapshot. */
export interface SnapshotOffer {
  readonly kind: 'snapshot-offer'
  readonly snapshot: SnapshotInfo
}

/** The leader steps back: stand for election now. */
export interface TimeoutNow {
  readonly kind: 'timeout-now'
}

export type Body =
  | PreVote
  | PreVoteResult
  | Vote
  | VoteResult
  | Append
  | Commit
  | AppendResult
  | Heartbeat
  | HeartbeatResult
  | SnapshotOffer
  | TimeoutNow

export interface Message<B extends Body = Body> {
  readonly from: NodeId
  readonly to: NodeId
  /** The sender's. */
  readonly term: number
  readonly body: B
}

/** Only the leader of a term says these: to hear one is to know the leader. */
export function isFromLeader(kind: Body['kind']): boolean {
  return ['append', 'commit', 'heartbeat', 'snapshot-offer', 'timeout-now'].includes(kind)
}
