// The rate limit of a share group: a sliding window of the permits that its workers have acquired to start jobs.
import type { AcquireJobPermitsRequest } from '@streambus/protocol'

/** `count` permits, of which the last was granted at the wall time `atMs`. */
export interface PermitGrant {
  readonly atMs: number
  readonly count: number
}

export interface Permits {
  readonly count: number
  /** If `count` is 0, the time until the oldest grant leaves the window. */
  readonly waitMs: number
}

/** Grants in the same one of this many parts of the window are merged, which bounds the stored state. */
const WINDOW_PARTS = 64

/** Returns the new permits, and the grants to store; null if they are unchanged. Grants are ordered oldest first. */
export function grantPermits(
  storedGrants: readonly PermitGrant[],
  { count: requestedCount, limit, windowMs }: Omit<AcquireJobPermitsRequest, 'groupId'>,
  { nowMs, ageOf }: { readonly nowMs: number; readonly ageOf: (atMs: number) => number }
): Permits & { readonly grants: readonly PermitGrant[] | null } {
  // A grant from the future counts from now, so that a clock that steps back stops the queue for one window at most.
  const hasFutureGrant = storedGrants.some(({ atMs }) => atMs > nowMs)
  const grants = storedGrants
    .map(({ atMs, count }) => ({ atMs: Math.min(atMs, nowMs), count }))
    .filter(({ atMs }) => ageOf(atMs) < windowMs)
  const count = Math.min(requestedCount, limit - grants.reduce((sum, grant) => sum + grant.count, 0))
  if (count <= 0) {
    const waitMs = Math.ceil(windowMs - ageOf(grants[0]?.atMs ?? nowMs))
    return { count: 0, waitMs, grants: hasFutureGrant ? grants : null }
  }
  const partOf = (ms: number): number => Math.floor((ms * WINDOW_PARTS) / windowMs)
  const last = grants.at(-1)
  const merged = last !== undefined && partOf(nowMs - ageOf(last.atMs)) === partOf(nowMs) ? grants.pop() : undefined
  return { count, waitMs: 0, grants: [...grants, { atMs: nowMs, count: count + (merged?.count ?? 0) }] }
}
