// Builds observations for the tests of the oracles.
import { Violation } from '../../sim/kit/violation.ts'
import type { Call } from './events.ts'
import type { LoggedJob } from './groups.ts'

export function loggedJob(offset: number, fields: Partial<LoggedJob> = {}): LoggedJob {
  const defaults = { id: null, timestamp: 0, key: 'k', value: `job ${offset}`, isAborted: false, dueMs: 0 }
  return { partition: 0, offset, ...defaults, ...fields }
}

/** A null result makes a failed call. */
export function call<Result>(result: Result | null, sentMs: number, receivedMs = sentMs + 2): Call<Result> {
  const end = result === null ? { receivedMs: Infinity, error: 'CANCEL_UNCONFIRMED' } : { receivedMs, error: null }
  return { groupId: 'g', sentMs, result, ...end }
}

/** The invariant that `check` finds violated, or 'passes'. */
export function verdictOf(check: () => unknown): string {
  try {
    check()
    return 'passes'
  } catch (error) {
    if (error instanceof Violation) return error.invariant
    throw error
  }
}
