// Leadership errors and checks that the local reader and writer share.
import type { NotLed } from '../replica/commit-queue.ts'
import type { Leadership } from '../replica/leadership.ts'
import { DataAccessError, type Outcome } from './access-error.ts'

export function leaderError(error: NotLed): DataAccessError {
  const isOffline = error === 'KAFKA_STORAGE_ERROR'
  return new DataAccessError(
    error,
    isOffline ? 'its log is offline: see the log of its leader' : 'its leader is changing'
  )
}

/** Replaces each outcome that `needsProof` with an error, unless the controller confirms this broker as its leader. */
export function confirmLeaderships<T>(
  leaders: readonly (Leadership | NotLed)[],
  outcomes: readonly Outcome<T>[],
  needsProof: (value: T) => boolean
): Promise<Outcome<T>[]> {
  return Promise.all(
    outcomes.map(async (outcome, at) => {
      const leader = leaders[at]
      if (typeof leader !== 'object' || outcome instanceof DataAccessError || !needsProof(outcome)) return outcome
      const endedBy = await leader.confirmLeadership()
      return endedBy === null ? outcome : new DataAccessError(endedBy, 'the controller has not confirmed its leader')
    })
  )
}
