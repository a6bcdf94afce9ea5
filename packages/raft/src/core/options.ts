// The settings of the core: times in ticks, sizes in bytes.
import { assert } from '@streambus/base'

export interface RaftLimits {
  /** A follower that hears nothing for this long, and up to twice as long by chance, stands for election. */
  readonly electionTicks: number
  readonly heartbeatTicks: number
  /** Entries of one message; a single larger entry still travels alone. */
  readonly messageBytesMax: number
  /** Messages to one follower that it has not confirmed. */
  readonly inflightMessagesMax: number
  readonly inflightBytesMax: number
  /** Maximum size of one proposal. */
  readonly commandBytesMax: number
  /** Proposals that are not committed; further ones are refused until some are. */
  readonly uncommittedBytesMax: number
  /** Reads that wait for the leader to be confirmed. */
  readonly readsMax: number
  /** A learner that lacks at most so many entries may become a voter. */
  readonly promotionLagMax: number
}

export const RAFT_LIMITS: RaftLimits = {
  electionTicks: 15,
  heartbeatTicks: 3,
  messageBytesMax: 1024 * 1024,
  inflightMessagesMax: 64,
  inflightBytesMax: 16 * 1024 * 1024,
  commandBytesMax: 16 * 1024 * 1024,
  uncommittedBytesMax: 64 * 1024 * 1024,
  readsMax: 10_000,
  promotionLagMax: 1_000
}

export function checkLimits(limits: RaftLimits): void {
  for (const [name, value] of Object.entries(limits)) {
    assert(Number.isSafeInteger(value) && value > 0, `${name} is a whole number above 0, got ${value}`)
  }
  assert(
    limits.electionTicks >= 3 * limits.heartbeatTicks,
    'electionTicks is at least three times heartbeatTicks: one lost heartbeat must not start an election'
  )
}
