// Changes the quorum membership, and retries while an earlier change is in progress.
import type { Clock } from '@streambus/base'
import type { MembershipChange } from '../core/membership.ts'
import type { Refusal } from '../core/raft.ts'
import type { Driver } from './driver.ts'

const RETRY_MS_MAX = 50
/** Rejections that end soon while this node is leader. `not-caught-up` is not one: catching up can take any time. */
const PASSING: ReadonlySet<Refusal> = new Set(['change-pending', 'not-ready', 'busy'])

/**
 * Resolves with null once the change is committed, or with the reason for its rejection. `unknown` means that this node
 * lost leadership or stopped, and the change may still be committed.
 */
export async function changeMembers(
  driver: Pick<Driver<unknown>, 'raft' | 'work'>,
  change: MembershipChange,
  clock: Clock,
  isStopped: () => boolean = () => false
): Promise<Refusal | 'unknown' | null> {
  const { raft } = driver
  let delayMs = 1
  // A change usually commits within one round trip, so the first pauses are short.
  const pause = (): Promise<void> => {
    delayMs = Math.min(delayMs * 2, RETRY_MS_MAX)
    return new Promise(resolve => void clock.after(delayMs, resolve))
  }
  for (;;) {
    const outcome = raft.changeMembership(change)
    driver.work()
    if (typeof outcome !== 'string') {
      const isUnderWay = (): boolean => raft.commitIndex < outcome.index && raft.term === outcome.term
      while (isUnderWay() && raft.role === 'leader' && !isStopped()) await pause()
      return raft.commitIndex >= outcome.index ? null : 'unknown'
    }
    if (!PASSING.has(outcome)) return outcome
    await pause()
    if (isStopped()) return 'not-leader'
  }
}
