// The rules for a partition that cannot commit although its brokers are live: which replica has to give way, and when.
import type { IsrTracker, Leadership } from '../../../broker-parts.ts'
import { holds } from '../../../kit/violation.ts'
import { nameOf } from '../../machine.ts'
import type { Replica } from '../../parts.ts'
import type { FetchRules } from './fetch-rules.ts'
import { intercept, isLive, SLACK_MS, type WatchedBroker } from './watched-broker.ts'

/** See "Failover and leader election" in docs/CLUSTER.md. */
const YIELD_MS = 2_000
/** A leader reviews its followers four times a second. Unlike a clock, this count stops while the process is paused. */
const REVIEWS_UNTIL_YIELD = 12

/** The high watermark at each replica's last yield. */
const yielded = new WeakMap<Replica, number>()

export class StuckRules {
  readonly #broker: WatchedBroker
  readonly #leadership: Leadership
  readonly #fetches: FetchRules
  /** The followers that the leader has counted as stuck during the current review. */
  readonly #blamed = new Set<number>()
  /** By follower, the offset at which it is stuck, and since when. */
  readonly #stuck = new Map<number, { readonly offset: number; readonly sinceMs: number }>()
  #isWatching = false
  #unableReviews = 0
  #yieldedMs: number

  constructor(broker: WatchedBroker, leadership: Leadership, fetches: FetchRules) {
    this.#broker = broker
    this.#leadership = leadership
    this.#fetches = fetches
    this.#yieldedMs = this.#nowMs
    intercept(leadership, 'appendFromClient', (append, ...batch) => {
      try {
        return append(...batch)
      } finally {
        const hasBadDisk = broker.machine.hasDiskErrors || broker.oracle.faultyId === broker.machine.id
        broker.check(() => this.#rule(hasBadDisk || !leadership.isAppendFailing, 'blames a healthy disk'))
      }
    })
  }

  /** Runs the leader's `review` of its followers. `offsetOf`: a follower's last accepted fetch offset. */
  review(review: () => void, offsetOf: (id: number) => number): void {
    const { inSync } = this.#leadership
    if (inSync === null) return review()
    if (!this.#isWatching) intercept(inSync, 'markStuck', (stuck, id) => this.#blamed.add(id) && stuck(id))
    this.#isWatching = true
    this.#blamed.clear()
    review()
    this.#broker.check(() => {
      for (const id of inSync.followerIds) this.#checkFollower(inSync, id, offsetOf)
      this.#checkLeader(inSync)
    })
  }

  /** The follower has not appended its next records for longer than a session lasts. */
  isOverdue(id: number): boolean {
    const { replication } = this.#broker
    const sinceMs = Math.max(this.#stuck.get(id)?.sinceMs ?? this.#nowMs, replication.lastPauseEndMs())
    return this.#nowMs - sinceMs > replication.sessionTimeoutMs() + SLACK_MS
  }

  fetched(id: number, offset: number): void {
    if (this.#stuck.get(id)?.offset !== offset) this.#stuck.delete(id)
  }

  checkYield(): void {
    const { inSync, replica, minInSync } = this.#leadership
    const { machine, replication } = this.#broker
    const nowMs = this.#nowMs + SLACK_MS
    const live = (inSync?.followerIds ?? []).filter(id => isLive(this.#broker, id))
    const fetching = live.filter(id => nowMs - this.#fetches.requestedMs(id) < replication.sessionTimeoutMs())
    const isUnable = replica.needsRepair || machine.hasDiskErrors || fetching.length + 1 < minInSync
    this.#rule(isUnable, 'yields although it can serve')
    this.#rule(
      live.length >= (replica.needsRepair ? 1 : minInSync),

      'yields although no other leader could commit'
    )
    const waitMs =
      yielded.get(replica) === replica.highWatermark ? 2 * YIELD_MS : replica.directory.isStalled ? 0 : YIELD_MS
    this.#rule(nowMs - this.#yieldedMs >= waitMs, `yields within ${waitMs} ms`)
    yielded.set(replica, replica.highWatermark)
    this.#yieldedMs = nowMs - SLACK_MS
  }

  get #nowMs(): number {
    return this.#broker.replication.clock.monotonicMs()
  }

  /** A follower is to blame for unconfirmed records exactly if the other replicas could commit them without it. */
  #checkFollower({ members }: IsrTracker, id: number, offsetOf: (id: number) => number): void {
    const { replica, epoch, minInSync } = this.#leadership
    const { requested, hasRecords, isRepeated } = this.#fetches.partitionOf(id, replica) ?? {}
    if (requested?.currentLeaderEpoch !== epoch) return
    const { fetchOffset: offset } = requested
    const hasLeader = replica.settings.flushPolicy === 'os' || replica.log.durableEndOffset > offset
    const confirmed = members.filter(member => offsetOf(member) > offset)
    const isBlocking = hasRecords === true && hasLeader && confirmed.length + 1 >= minInSync
    this.#rule(this.#blamed.has(id) === isBlocking, `${isBlocking ? 'waits for' : 'blames'} ${nameOf(id)} at ${offset}`)
    if ((isBlocking || isRepeated) && offsetOf(id) === offset && !this.#stuck.has(id))
      this.#stuck.set(id, { offset, sinceMs: this.#nowMs })
  }

  /** Only the first yield is due within a fixed time: later ones back off. */
  #checkLeader({ size, electableFollowers, followerIds }: IsrTracker): void {
    const { replica, minInSync, isAppendFailing } = this.#leadership
    const live = followerIds.filter(id => isLive(this.#broker, id))
    const isUnable = (replica.needsRepair && size < minInSync) || (isAppendFailing && live.length >= minInSync)
    const isDue = isUnable && !yielded.has(replica) && electableFollowers.some(id => live.includes(id))
    this.#unableReviews = isDue ? this.#unableReviews + 1 : 0
    this.#rule(this.#unableReviews <= REVIEWS_UNTIL_YIELD, 'does not yield although it cannot commit')
  }

  #rule(condition: boolean, what: string): void {
    const { topic, index } = this.#leadership.replica
    holds(condition, 'STUCK', () => `as the leader of ${topic}-${index}, ${nameOf(this.#broker.machine.id)} ${what}`)
  }
}
