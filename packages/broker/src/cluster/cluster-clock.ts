// The cluster's wall clock: a broker with clock skew uses its peers' time for timestamps and retention.
import type { Clock, Timer, TimeSkips } from '@streambus/base'
import { afterTurn, type PeriodicTask, type PeriodicTasks, waitAtMost } from '@streambus/base/scheduling'

/** Smaller clock skew is tolerated: neither timestamps nor retention need that precision. */
const SKEW_MS_MAX = 60_000
const POLL_MS = 10_000
/** The polling interval while a broker has not reported its time yet. */
const RETRY_POLL_MS = 1_000
/** A response that takes longer gives too imprecise a time, and is ignored. */
const RESPONSE_TIMEOUT_MS = 5_000
/** How long startup waits for a peer's time. A live broker responds immediately. */
const STARTUP_TIMEOUT_MS = 500

export interface ClusterClockOptions {
  /** The local clock. */
  readonly clock: Clock
  readonly tasks: PeriodicTasks
  /** All other registered brokers, live or not. */
  readonly others: () => readonly number[]
  /** Fetches a broker's wall clock time; null if the broker does not respond, or its release lacks the RPC. */
  readonly fetchWallClock: (brokerId: number) => Promise<number | null>
  /** Like `fetchWallClock`, for a broker's `uptimeForPeerMs`. */
  readonly fetchUptime: (brokerId: number) => Promise<number | null>
  /** Called when skew begins, with how far the local clock is ahead of the cluster's, and with 0 when it ends. */
  readonly onClockSkew: (aheadMs: number) => void
}

/**
 * Uses the local wall clock only while a majority of brokers agrees with it: with a wrong clock, retention deletes
 * records irreversibly, and records with its timestamps expire too early once it is corrected. Each peer's clock is
 * stored as an offset from the local monotonic clock, so it keeps running while the peer is unreachable.
 */
export class ClusterClock implements Clock {
  /**
   * The clock for partition logs. It is corrected only if it is behind, because timestamps that are ahead merely keep
   * records longer. If most brokers were wrong, setting it back would reject correct client timestamps as being in the
   * future.
   */
  readonly logClock: Clock
  readonly skips: TimeSkips
  readonly #options: ClusterClockOptions
  readonly #clockOffsets = new Map<number, number>()
  /** The bounds of the clock offset (wall time minus local monotonic time) according to a majority of brokers. */
  #minOffsetMs = Number.NEGATIVE_INFINITY
  #maxOffsetMs = Number.POSITIVE_INFINITY
  /**
   * The clock offset that caps the time used for retention: the latest time that a majority of brokers has reached. If
   * too few peers have reported their time, the offset of the peer that is furthest behind.
   */
  #retentionOffsetMs = Number.POSITIVE_INFINITY
  /** The local monotonic time at which `uptimeMs` was 0. */
  #upSinceMs: number
  /** The time for retention minus the monotonic time, at the last check for a jump. */
  #lastOffsetMs = Number.POSITIVE_INFINITY
  #hasSkew = false
  #task: PeriodicTask | null = null
  #isStopped = false

  constructor(options: ClusterClockOptions) {
    this.#options = options
    const { clock } = options
    this.skips = clock.skips
    this.#upSinceMs = clock.monotonicMs()
    this.logClock = {
      skips: clock.skips,
      monotonicMs: () => clock.monotonicMs(),
      after: (delayMs, run) => clock.after(delayMs, run),
      nextTurn: run => afterTurn(clock, run),
      wallMs: () => {
        const localMs = clock.wallMs()
        return Math.max(localMs, this.#correctSkew(localMs))
      }
    }
  }

  /** Resolves when a peer has reported its time, or when none responds. */
  async start(): Promise<void> {
    if (this.#isStopped) return
    const { clock, tasks, others } = this.#options
    const firstPoll = this.#poll()
    const intervalMs = (): number => (others().every(id => this.#clockOffsets.has(id)) ? POLL_MS : RETRY_POLL_MS)
    // A run only sends the requests, so that an unresponsive peer does not delay the next poll.
    this.#task = tasks.repeat({ name: 'cluster_clock', isCritical: true, intervalMs }, () => void this.#poll())
    await waitAtMost(clock, STARTUP_TIMEOUT_MS, firstPoll)
  }

  stop(): void {
    this.#isStopped = true
    this.#task?.stop()
  }

  monotonicMs(): number {
    return this.#options.clock.monotonicMs()
  }

  after(delayMs: number, run: () => void): Timer {
    return this.#options.clock.after(delayMs, run)
  }

  nextTurn(run: () => void): void {
    afterTurn(this.#options.clock, run)
  }

  /** The local wall time, corrected if a majority disagrees with it. In a two-broker cluster, it is never corrected. */
  wallMs(): number {
    return this.#correctSkew(this.#options.clock.wallMs())
  }

  /** The current time for retention, given the local `wallMs`. If two brokers disagree, the earlier time is used. */
  retentionTimeMs(wallMs: number): number {
    const ms = this.#correctSkew(wallMs)
    const limitMs = this.#retentionOffsetMs + this.monotonicMs()
    return ms > limitMs + SKEW_MS_MAX ? Math.floor(limitMs) : ms
  }

  /**
   * For how long at least one broker has been up, and the cluster's time has not jumped forward. Brokers pass it on, so
   * it outlasts the replacement of them all.
   */
  uptimeMs(): number {
    this.#restartUptimeAfterJump()
    return this.monotonicMs() - this.#upSinceMs
  }

  /** The uptime for a peer, which compares only local clocks. It does not apply to a local clock that is overruled. */
  uptimeForPeerMs(): number {
    const localMs = this.#options.clock.wallMs()
    return this.retentionTimeMs(localMs) === localMs ? this.uptimeMs() : 0
  }

  #restartUptimeAfterJump(): void {
    const offsetMs = this.retentionTimeMs(this.#options.clock.wallMs()) - this.monotonicMs()
    if (offsetMs > this.#lastOffsetMs + SKEW_MS_MAX) this.#upSinceMs = this.monotonicMs()
    this.#lastOffsetMs = offsetMs
  }

  #correctSkew(ms: number): number {
    if (this.#maxOffsetMs === Number.POSITIVE_INFINITY && this.#minOffsetMs === Number.NEGATIVE_INFINITY) return ms
    const atMs = this.monotonicMs()
    if (ms - atMs > this.#maxOffsetMs + SKEW_MS_MAX) return Math.floor(this.#maxOffsetMs + atMs)
    return ms - atMs < this.#minOffsetMs - SKEW_MS_MAX ? Math.floor(this.#minOffsetMs + atMs) : ms
  }

  /** Polls all peers. Resolves with the first response, or when all have failed. */
  async #poll(): Promise<void> {
    const peerIds = this.#options.others()
    for (const id of this.#clockOffsets.keys()) if (!peerIds.includes(id)) this.#clockOffsets.delete(id)
    this.#computeBounds(peerIds)
    this.#restartUptimeAfterJump()
    await Promise.any(peerIds.map(id => this.#pollPeer(id))).catch(() => {})
  }

  async #pollPeer(id: number): Promise<void> {
    const { fetchWallClock, others } = this.#options
    const sentMs = this.monotonicMs()
    const wallMs = await fetchWallClock(id)
    const roundTripMs = this.monotonicMs() - sentMs
    if (wallMs === null || roundTripMs > RESPONSE_TIMEOUT_MS || this.#isStopped)
      throw new Error('the broker did not report its time')
    // A peer whose clock is behind has not seen the jump yet that will restart its uptime.
    const isSkewed = Math.abs(wallMs - this.#options.clock.wallMs()) > SKEW_MS_MAX
    if (!this.#clockOffsets.has(id) && !isSkewed) void this.#adoptUptime(id)
    this.#clockOffsets.set(id, wallMs - sentMs - roundTripMs / 2)
    this.#computeBounds(others())
  }

  async #adoptUptime(id: number): Promise<void> {
    const uptimeMs = (await this.#options.fetchUptime(id)) ?? 0
    this.#upSinceMs = Math.min(this.#upSinceMs, this.monotonicMs() - uptimeMs)
  }

  #computeBounds(peerIds: readonly number[]): void {
    const peerOffsets = peerIds.flatMap(id => this.#clockOffsets.get(id) ?? []).toSorted((a, b) => b - a)
    // A majority of all brokers, including this one, is `half + 1`.
    const half = Math.floor((peerIds.length + 1) / 2)
    this.#minOffsetMs = peerOffsets[half] ?? Number.NEGATIVE_INFINITY
    this.#maxOffsetMs = peerOffsets.at(-1 - half) ?? Number.POSITIVE_INFINITY
    this.#retentionOffsetMs = peerOffsets[Math.min(half, peerOffsets.length) - 1] ?? Number.POSITIVE_INFINITY
    const wallMs = this.#options.clock.wallMs()
    const aheadMs = wallMs - this.retentionTimeMs(wallMs)
    const hasSkew = aheadMs !== 0
    if (hasSkew !== this.#hasSkew) this.#options.onClockSkew(aheadMs)
    this.#hasSkew = hasSkew
  }
}
