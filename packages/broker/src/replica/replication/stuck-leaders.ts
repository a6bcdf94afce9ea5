// Gives up the leadership of partitions that this broker cannot serve, although the controller sees it alive.

import { type Clock, mark } from '@streambus/base'
import { nextBackoffMs } from '@streambus/base/scheduling'
import type { IsrTracker } from '../isr-tracker.ts'
import type { Leadership } from '../leadership.ts'

/**
 * How long a stuck leader waits before it resigns. The wait doubles if the high watermark has not moved since this
 * broker last resigned.
 */
const WAIT_MS = { first: 2_000, max: 60_000 }

export interface StuckLeadersOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  /** Whether a broker is registered, not fenced, and not shutting down. */
  readonly isLive: (brokerId: number) => boolean
  /** Whether that broker has fetched any partition from this broker within the session timeout. */
  readonly isFetching: (brokerId: number) => boolean
  readonly onYield: (leadership: Leadership, reason: string) => void
}

export class StuckLeaders {
  readonly #options: StuckLeadersOptions
  readonly #stuckSinceMs = new WeakMap<Leadership, number>()
  /** When this broker last gave up a replica's leadership: its high watermark, and how long it had waited. */
  readonly #lastResignations = new WeakMap<object, { readonly highWatermark: number; readonly waitMs: number }>()

  constructor(options: StuckLeadersOptions) {
    this.#options = options
  }

  /** Called a few times a second for each leadership. */
  check(leadership: Leadership): void {
    const { inSync, replica } = leadership
    const reason = inSync === null ? null : this.#reason(leadership, inSync)
    if (inSync === null || reason === null) return void this.#stuckSinceMs.delete(leadership)
    const nowMs = this.#options.clock.monotonicMs()
    const sinceMs = this.#stuckSinceMs.get(leadership) ?? nowMs
    this.#stuckSinceMs.set(leadership, sinceMs)
    const lastResignation = this.#lastResignations.get(replica)
    const { highWatermark } = replica
    const isRepeated = lastResignation?.highWatermark === highWatermark
    const waitMs = nextBackoffMs(isRepeated ? lastResignation.waitMs : 0, WAIT_MS.max, WAIT_MS.first)
    // Skip the first wait if the disk is stalled, because detecting the stall has already taken seconds.
    if (nowMs - sinceMs < waitMs && (isRepeated || !replica.directory.isStalled)) return
    mark('a leader that cannot serve yields')
    this.#lastResignations.set(replica, { highWatermark, waitMs })
    this.#stuckSinceMs.delete(leadership)
    this.#options.onYield(leadership, reason)
    inSync.yieldLeadership()
  }

  /** Why another replica would serve the partition better, or null if none would. */
  #reason({ replica, minInSync, isAppendFailing }: Leadership, inSync: IsrTracker): string | null {
    const { isLive, isFetching } = this.#options
    const isFailing = isAppendFailing || replica.directory.isStalled
    if ((!isFailing && inSync.size >= minInSync) || !inSync.electableFollowers.some(isLive)) return null
    // A follower cannot copy past a corrupt batch, so it would never join the ISR and take over.
    if (replica.needsRepair) return 'its log is corrupt'
    const live = inSync.followerIds.filter(isLive)
    if (live.length < minInSync) return null
    if (isFailing) return 'it cannot write to its log'
    return live.filter(isFetching).length + 1 < minInSync ? 'its followers cannot reach it' : null
  }
}
