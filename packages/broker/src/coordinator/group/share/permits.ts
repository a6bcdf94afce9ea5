// The rate limit of a share group: a sliding window of the permits that its workers have acquired to start jobs.
import type { AcquireJobPermitsRequest } from '@streambus/protocol'

/** `count` permits, of which the last was granted at the wall time `atMs`. */
export interface PermitGrant {
  readonly atMs: number
  readonly count: number
  /** The window of the worker that got the permits. It is 0 if they were granted below QUEUE_STATE_VERSION. */
  readonly windowMs: number
}

export interface Permits {
  readonly count: number
  /** If `count` is 0, the time until the oldest grant leaves the window. */
  readonly waitMs: number
}

/** Grants in the same one of this many parts of the window are merged, which bounds the stored state. */
const WINDOW_PARTS = 64
/** With this many different windows, further ones are rounded up to a power of two, which also bounds the state. */
const EXACT_WINDOWS_MAX = 8

interface GrantContext {
  readonly nowMs: number
  readonly ageOf: (atMs: number) => number
  /** Whether the cluster has reached QUEUE_STATE_VERSION. */
  readonly storesWindows: boolean
}

/**
 * Returns the new permits, and the grants to store; null if they are unchanged. Grants are ordered oldest first.
 * A grant is kept for its own window, and counts toward every worker's limit meanwhile. A request with a short window
 * therefore cannot erase the count of a longer one.
 */
export function grantPermits(
  storedGrants: readonly PermitGrant[],
  { count: requestedCount, limit, windowMs }: Omit<AcquireJobPermitsRequest, 'groupId'>,
  { nowMs, ageOf, storesWindows }: GrantContext
): Permits & { readonly grants: readonly PermitGrant[] | null } {
  // A grant from the future counts from now, so that a clock that steps back stops the queue for one window at most.
  const hasFutureGrant = storedGrants.some(({ atMs }) => atMs > nowMs)
  const keptMs = (grant: PermitGrant): number => grant.windowMs || windowMs
  const grants = storedGrants
    .map(grant => ({ ...grant, atMs: Math.min(grant.atMs, nowMs) }))
    .filter(grant => ageOf(grant.atMs) < keptMs(grant))
  const counted = grants.filter(({ atMs }) => ageOf(atMs) < windowMs)
  const count = Math.min(requestedCount, limit - counted.reduce((sum, grant) => sum + grant.count, 0))
  if (count <= 0) {
    const remainingMs = counted.map(grant => Math.min(windowMs, keptMs(grant)) - ageOf(grant.atMs))
    return { count: 0, waitMs: Math.ceil(Math.min(windowMs, ...remainingMs)), grants: hasFutureGrant ? grants : null }
  }
  const grant = { atMs: nowMs, count, windowMs: storesWindows ? storedWindowOf(windowMs, grants) : 0 }
  const partOf = (ms: number): number => Math.floor((ms * WINDOW_PARTS) / keptMs(grant))
  const merged = grants.findLast(
    each => each.windowMs === grant.windowMs && partOf(nowMs - ageOf(each.atMs)) === partOf(nowMs)
  )
  const others = grants.filter(each => each !== merged)
  return { count, waitMs: 0, grants: [...others, { ...grant, count: count + (merged?.count ?? 0) }] }
}

function storedWindowOf(windowMs: number, grants: readonly PermitGrant[]): number {
  const windows = new Set(grants.map(grant => grant.windowMs))
  return windows.has(windowMs) || windows.size < EXACT_WINDOWS_MAX ? windowMs : 2 ** Math.ceil(Math.log2(windowMs))
}
