// The error of a failed proposal, read or membership change.
import type { Refusal } from './core/raft.ts'

/**
 * A failed proposal, read or membership change. With code `not-leader`, retry at `leader`. With `unknown`, this node
 * lost leadership or shut down, and the command may or may not be applied. `Rejection` explains the other codes.
 */
export class RaftError extends Error {
  override readonly name = 'RaftError'
  readonly code: Refusal | 'unknown'
  /** The leader's address, or null if no leader is known. */
  readonly leader: string | null

  constructor(code: Refusal | 'unknown', leader: string | null) {
    super(`${SAYS[code]}${leader === null ? '' : `; the leader is ${leader}`}`)
    this.code = code
    this.leader = leader
  }
}

const SAYS: Readonly<Record<RaftError['code'], string>> = {
  'not-leader': 'this node is not the leader',
  'handing-over': 'a leadership transfer is in progress; try again',
  busy: 'too many uncommitted proposals; try again',
  'too-large': 'the command is larger than commandBytesMax',
  'no-room': 'the disk of the leader is full; free space and try again',
  'not-ready': 'the leader has not committed an entry in its term yet; try again',
  'change-pending': 'another membership change is in progress; try again',
  'not-caught-up': 'the new member is too far behind to become a voter; try again',
  senseless: 'the membership change has no effect, or would leave no voter',
  unknown: 'this node lost leadership before the command was committed: it may or may not be applied'
}
