// The settings of the core: times in ticks, sizes in bytes.
import { assert } from '@streambus/base'

export interface RaftLimits {
  /** The minimum election timeout. The actual timeout is randomized between this value and twice this value. */
  readonly electionTicks: number
  readonly heartbeatTicks: number
  /** Maximum size of the entries in one message. A larger entry is sent alone. */
  readonly messageBytesMax: number
  /** Maximum number of unacknowledged AppendEntries requests per follower. */
  readonly inflightMessagesMax: number
  readonly inflightBytesMax: number
  /** Maximum size of one proposal. */
  readonly commandBytesMax: number
  /** Maximum size of all uncommitted entries. Proposals beyond it are rejected. */
  readonly uncommittedBytesMax: number
  /** Maximum number of reads that wait for a majority to confirm the leadership. */
  readonly readsMax: number
  /** Maximum lag, in entries, at which a learner may be promoted to voter. */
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
