// The rules for a broker's connections to its leaders: their sessions, their timeouts, and the pace of new replicas.
import type { FetchRequest, FetchResponse, Input } from '@streambus/protocol'
import { errorName } from '../../../../faults/safety/session.ts'
import type { FollowerFetchState, LeaderLink, MetadataImage } from '../../../broker-parts.ts'
import { holds } from '../../../kit/violation.ts'
import { nameOf } from '../../machine.ts'
import { intercept, keyOf, type WatchedBroker } from './watched-broker.ts'

/** Time without a response is counted in timer ticks, so that a process pause counts as only one tick. */
const TICK_MS = 500
/** The fetcher times out after 2 s, and notices a partial response up to 2 s late. */
const SILENT_TICKS_MAX = { afterResponse: 6, afterPart: 11 }
/** The first fetch size of a new replica that shares its connection with an ISR member. */
const CATCH_UP_BYTES = 16 * 1024
/** The bounds of a partition's retry backoff. */
const BACKOFF_MS = { min: 20, max: 1_000 }
/** A new leader returns these errors until it has applied its epoch, so the first retry comes sooner. */
const NEW_LEADER_ERRORS = new Set(['UNKNOWN_LEADER_EPOCH', 'NOT_LEADER_OR_FOLLOWER'])

interface LinkState {
  /** The leader of each partition in the connection's fetch session. */
  readonly session: Map<string, number>
  inFlight: number
  receivedBytes: number | undefined
  ticksLeft: number
}

interface ThrottledResponse {
  readonly bytes: number
  readonly receivedMs: number
  /** The balancer's state at that time. */
  readonly balance: MetadataImage['balance']
}

export class FetcherRules {
  readonly #broker: WatchedBroker
  readonly #followed = new Map<string, FollowerFetchState>()
  readonly #links = new Map<LeaderLink, LinkState>()
  /** Each new replica's last response with records, which the throttle must cover before the next request. */
  readonly #lastResponses = new WeakMap<FollowerFetchState, ThrottledResponse>()
  /** Per leader, the number of responses that left a new replica still behind, and so measured the bandwidth. */
  readonly #measurements = new Map<number, number>()
  /** The partitions whose last response must be retried, with its error and the backoff before it. */
  readonly #failures = new WeakMap<FollowerFetchState, { readonly error: string; readonly previousMs: number }>()

  constructor(broker: WatchedBroker) {
    this.#broker = broker
    this.#tick()
  }

  added(following: FollowerFetchState): void {
    const { replica, leader } = following
    this.#followed.set(keyOf(replica), following)
    intercept(following, 'end', end => {
      if (this.#followed.get(keyOf(replica)) === following) this.#followed.delete(keyOf(replica))
      end()
    })
    intercept(following, 'accept', (accept, response) => {
      const bytes = response.records?.length ?? 0
      this.#failures.delete(following)
      const receivedMs = this.#nowMs
      const isMeasured = bytes > 0 && isNew(following)
      try {
        const step = accept(response)
        if (step === 'later')
          this.#failures.set(following, { error: errorName(response.errorCode), previousMs: following.backoffMs })
        const { balance } = this.#broker.local.store.image
        if (isMeasured) this.#lastResponses.set(following, { bytes, receivedMs, balance })
        return step
      } finally {
        // A response measures the bandwidth even if the disk rejects its records.
        if (isMeasured && replica.log.logEndOffset < response.highWatermark)
          this.#measurements.set(leader, (this.#measurements.get(leader) ?? 0) + 1)
      }
    })
  }

  sent(link: LeaderLink, request: Input<FetchRequest>, response: Promise<FetchResponse>): void {
    const state = this.#links.get(link) ?? this.#watch(link)
    const recordContact = (): void => {
      state.receivedBytes = link.receivedBytes
      state.ticksLeft = SILENT_TICKS_MAX.afterResponse
    }
    if (state.inFlight++ === 0 || request.sessionId === 0) recordContact()
    const settled = (): void => {
      state.inFlight--
      recordContact()
    }
    response.then(settled, settled)
    this.#broker.check(() => this.#checkRequest(state.session, request))
  }

  /** Includes the time for which fsyncs have blocked the broker in this event. */
  get #nowMs(): number {
    return this.#broker.replication.clock.monotonicMs()
  }

  #watch(link: LeaderLink): LinkState {
    const state = { session: new Map(), inFlight: 0, receivedBytes: 0, ticksLeft: 0 }
    this.#links.set(link, state)
    intercept(link, 'close', close => {
      this.#links.delete(link)
      close()
    })
    return state
  }

  #tick(): void {
    const { replication, check } = this.#broker
    for (const [{ receivedBytes }, state] of this.#links) {
      if (receivedBytes !== state.receivedBytes) state.ticksLeft = SILENT_TICKS_MAX.afterPart
      state.receivedBytes = receivedBytes
      check(() => this.#rule(state.inFlight === 0 || --state.ticksLeft > 0, 'keeps waiting on a silent connection'))
    }
    replication.clock.after(TICK_MS, () => this.#tick())
  }

  #checkRequest(session: LinkState['session'], request: Input<FetchRequest>): void {
    const { sessionId, topics, forgottenTopicsData = [] } = request
    if (sessionId === 0) session.clear()
    this.#rule(sessionId !== 0 || forgottenTopicsData.length === 0, 'forgets a partition in a new session')
    for (const { topicId = '', partitions } of forgottenTopicsData)
      for (const index of partitions) session.delete(keyOf({ topicId, index }))
    for (const { topicId = '', partitions } of topics) {
      for (const { partition: index, partitionMaxBytes } of partitions) {
        const following = this.#followed.get(keyOf({ topicId, index }))
        session.set(keyOf({ topicId, index }), following?.leader ?? -1)
        if (following === undefined) continue
        this.#checkBackoff(following)
        // A new session lists every partition at once.
        if (sessionId === 0 || !isNew(following)) this.#lastResponses.delete(following)
        if (!following.isWithdrawn) this.#checkPace(following, partitionMaxBytes)
      }
    }
    for (const [key, leader] of session)
      this.#rule(this.#followed.get(key)?.leader === leader, 'keeps a partition in a session that it does not follow')
  }

  /** Checks the chosen backoff, not the elapsed time: a new session or log start causes an earlier request. */
  #checkBackoff(following: FollowerFetchState): void {
    const failure = this.#failures.get(following)
    if (failure === undefined) return
    const { backoffMs } = following
    const { error, previousMs } = failure
    const isShort = backoffMs < BACKOFF_MS.min
    const suitsError = NEW_LEADER_ERRORS.has(error) ? isShort || previousMs > 0 : !isShort
    const hasGrown = backoffMs > previousMs || backoffMs === BACKOFF_MS.max
    this.#rule(suitsError && hasGrown, `changes its backoff from ${previousMs} to ${backoffMs} ms after ${error}`)
  }

  #checkPace(following: FollowerFetchState, bytesMax: number): void {
    const { leader } = following
    const response = this.#lastResponses.get(following)
    this.#rule(response === undefined || this.#nowMs >= this.#dueMs(response), 'exceeds the throttle')
    const delaysWrites =
      isNew(following) && [...this.#followed.values()].some(each => each.leader === leader && each.replica.isInIsr)
    if (!delaysWrites) return this.#rule(bytesMax > CATCH_UP_BYTES, 'limits a fetch that delays no write')
    const measuredBytes = CATCH_UP_BYTES * 2 ** (this.#measurements.get(leader) ?? 0)
    this.#rule(bytesMax <= measuredBytes, `requests ${bytesMax} bytes for a new replica on an unmeasured connection`)
  }

  /** The balancer's rate counts only while its state is unchanged, because a higher rate applies at once. */
  #dueMs({ bytes, receivedMs, balance }: ThrottledResponse): number {
    const { has, plan, local } = this.#broker
    const isBalancing = balance.moves.length > 0 && balance === local.store.image.balance
    const bytesPerSecond = Math.min(
      has('throttle') ? plan.throttledBytesPerSecond : Number.POSITIVE_INFINITY,
      isBalancing ? plan.moveBytesPerSecond * balance.throttleFactor : Number.POSITIVE_INFINITY
    )
    return receivedMs + Math.floor((1_000 * bytes) / bytesPerSecond) - 10
  }

  #rule(condition: boolean, what: string): void {
    holds(condition, 'FETCHER', () => `${nameOf(this.#broker.machine.id)} ${what}`)
  }
}

function isNew({ replica }: FollowerFetchState): boolean {
  return replica.isAdding && !replica.isInIsr
}
