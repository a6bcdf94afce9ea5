// Fetches from one leader broker for all partitions that follow it.
import { type Clock, mark, microtask, type Timer } from '@streambus/base'
import { Errors, errorByCode, type FetchRequest, type FetchResponse, type Input } from '@streambus/protocol'
import { isUnreadable } from '@streambus/storage-log'
import type { Following, FollowStep, LeaderResponse } from './following.ts'
import { PartitionMap } from './partition-map.ts'
import { CatchUpLimit, type ReassignmentThrottle } from './reassignment-throttle.ts'

/** How long the leader may delay a response when it has no new records. */
const WAIT_MS_MAX = 500
/** One request waits at the leader, and a second one reports what was fsynced meanwhile. */
const IN_FLIGHT_MAX = 2
/** A throttled partition notices a higher rate within this time. */
const THROTTLE_CHECK_MS = 1_000
/** A slower fsync must not delay the fetches of other partitions. */
const SYNC_MS = 5
/** A leader that has not responded this long after WAIT_MS_MAX counts as failed: its machine may be down. */
const RESPONSE_TIMEOUT_MS = 1_500
/** After a process pause, the watchdog fires before pending responses are read, so it checks once more. */
const RECHECK_MS = 20
/** The bounds of the retry backoff. */
const PAUSE_MS_MIN = 20
const PAUSE_MS_MAX = 1_000

/** A connection to the leader's broker. */
export interface LeaderLink {
  /**
   * Responses arrive in request order, and each one's records must be used before the next arrives. Rejects if the
   * connection fails; the next call reconnects.
   */
  fetch(request: Input<FetchRequest>): Promise<FetchResponse>
  /** Changes whenever a part of a response arrives. Default: only whole responses count as contact. */
  readonly receivedBytes?: number
  close(): void
}

export interface FetcherOptions {
  readonly clock: Clock
  /** Creates a link; called again after a timeout. */
  readonly link: () => LeaderLink
  readonly nodeId: number
  readonly brokerEpoch: () => number
  /** [replica.fetch.response.max.bytes], and [replica.fetch.max.bytes] per partition. */
  readonly bytesMax: () => number
  readonly partitionBytesMax: () => number
  /** Shared by all fetchers of this broker. */
  readonly throttle: ReassignmentThrottle
  /** Called with a Kafka error name, DISCONNECTED or TIMED_OUT. */
  readonly onFailed: (error: string) => void
  readonly onRecords: (following: Following, byteCount: number) => void
}

/**
 * Uses an incremental fetch session (KIP-227): a request lists only partitions whose fetch offset has changed, and a
 * response only those with changes. So idle partitions cost nothing, and a slow disk delays only its own partitions.
 */
export class Fetcher {
  readonly #options: FetcherOptions
  #link: LeaderLink
  readonly #followed = new PartitionMap<Following>()
  /** Partitions to include in the next request. */
  readonly #due = new Set<Following>()
  /** Partitions that are waiting for their fsync. */
  readonly #syncing = new Set<Following>()
  readonly #catchUp = new CatchUpLimit()
  #forgotten: Following[] = []
  #sessionId = 0
  #sessionEpoch = 0
  /** Counts sessions, so that responses of an earlier one are ignored. */
  #session = 0
  #requestCount = 0
  #inFlight = 0
  #pauseMs = 0
  #timer: Timer | null = null
  #watchdog: Timer | null = null
  #lastContactMs = 0
  #receivedBytes: number | undefined
  #isPumpScheduled = false
  #isPaused = false
  #isClosed = false

  constructor(options: FetcherOptions) {
    this.#options = options
    this.#link = options.link()
  }

  get size(): number {
    return this.#followed.size
  }

  add(following: Following): void {
    const { topicId, index } = following.replica
    this.#followed.set(topicId, index, following)
    this.#name(following)
  }

  remove(following: Following): void {
    const { topicId, index } = following.replica
    if (this.#followed.get(topicId, index) !== following) return
    this.#followed.delete(topicId, index)
    this.#due.delete(following)
    this.#syncing.delete(following)
    this.#forgotten.push(following)
    this.#pump()
  }

  /** Called when the fetched records of `following` are fsynced. One request reports all partitions of that fsync. */
  durable(following: Following): void {
    if (!following.isDurable || !this.#syncing.delete(following)) return
    this.#enqueue(following)
    if (this.#isPumpScheduled) return
    this.#isPumpScheduled = true
    microtask(() => {
      this.#isPumpScheduled = false
      this.#pump()
    })
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#watchdog?.cancel()
    this.#link.close()
  }

  #name(following: Following): void {
    if (following.isDurable) this.#enqueue(following)
    else this.#syncing.add(following)
    this.#pump()
  }

  /** Includes the partition in the next request, or later if its reassignment is throttled. */
  #enqueue(following: Following): void {
    const waitMs = isBeingAdded(following) ? this.#options.throttle.waitMs : 0
    if (waitMs <= 0) return void this.#due.add(following)
    mark('a reassignment is throttled')
    this.#nameAfter(following, Math.min(waitMs, THROTTLE_CHECK_MS))
  }

  #pump(): void {
    if (this.#isClosed || this.#isPaused || this.#followed.size === 0) return
    const hasNews = this.#due.size > 0 || this.#forgotten.length > 0
    // The session id is not known before the first response.
    const mayOverlap = this.#sessionId !== 0 && this.#inFlight < IN_FLIGHT_MAX
    if (hasNews ? this.#inFlight === 0 || mayOverlap : this.#inFlight === 0 && this.#syncing.size === 0) this.#send()
    else if (this.#inFlight === 0) this.#after(SYNC_MS, () => this.#poll())
  }

  #poll(): void {
    if (this.#inFlight === 0 && this.#followed.size > this.#syncing.size) this.#send()
  }

  #send(): void {
    const session = this.#session
    const number = ++this.#requestCount
    if (this.#inFlight === 0) this.#noteContact()
    this.#watchdog ??= this.#options.clock.after(WAIT_MS_MAX + RESPONSE_TIMEOUT_MS, () => this.#watch())
    const request = this.#request(number)
    const sentMs = this.#options.clock.monotonicMs()
    this.#inFlight++
    this.#link.fetch(request).then(
      response => {
        if (session === this.#session) this.#onResponse(response, number, sentMs)
      },
      () => {
        if (session === this.#session) this.#failed('DISCONNECTED')
      }
    )
  }

  #noteContact(): void {
    this.#lastContactMs = this.#options.clock.monotonicMs()
    this.#receivedBytes = this.#link.receivedBytes
  }

  /** Reconnects if the leader has not responded in time. All requests share this one timer. */
  #watch(hasRechecked = false): void {
    this.#watchdog = null
    if (this.#inFlight === 0) return
    const { clock, link } = this.#options
    // A large response on a slow link is still arriving.
    if (this.#link.receivedBytes !== this.#receivedBytes) this.#noteContact()
    const leftMs = this.#lastContactMs + WAIT_MS_MAX + RESPONSE_TIMEOUT_MS - clock.monotonicMs()
    if (leftMs > 0 || !hasRechecked) {
      this.#watchdog = clock.after(Math.max(leftMs, RECHECK_MS), () => this.#watch(leftMs <= 0))
      return
    }
    mark('a fetch times out')
    this.#link.close()
    this.#link = link()
    this.#failed('TIMED_OUT')
  }

  #request(number: number): Input<FetchRequest> {
    const { nodeId, brokerEpoch, bytesMax, partitionBytesMax } = this.#options
    const topics = new Map<string, ReturnType<Following['request']>[]>()
    let catchUpBytes: number | undefined
    for (const following of this.#due) {
      // The topic had `flush.policy=os` when the partition was queued.
      if (!following.isDurable) {
        this.#syncing.add(following)
        following.replica.log.requestSync()
        continue
      }
      const { topicId } = following.replica
      const partitions = topics.get(topicId) ?? []
      topics.set(topicId, partitions)
      partitions.push(
        following.request(isBeingAdded(following) ? (catchUpBytes ??= this.#catchUpBytes()) : partitionBytesMax())
      )
      following.requestedIn = number
    }
    this.#due.clear()
    const forgotten = this.#forgotten.filter(
      ({ replica }) => this.#followed.get(replica.topicId, replica.index) === undefined
    )
    this.#forgotten = []
    const isFirst = this.#sessionId === 0
    return {
      replicaState: { replicaId: nodeId, replicaEpoch: brokerEpoch() },
      // No other request can be sent before this response, so the leader must not delay it.
      maxWaitMs: isFirst ? 0 : WAIT_MS_MAX,
      minBytes: 1,
      maxBytes: bytesMax(),
      sessionId: this.#sessionId,
      sessionEpoch: isFirst ? 0 : ++this.#sessionEpoch,
      topics: [...topics].map(([topicId, partitions]) => ({ topicId, partitions })),
      forgottenTopicsData: isFirst
        ? []
        : forgotten.map(({ replica }) => ({ topicId: replica.topicId, partitions: [replica.index] }))
    }
  }

  /** The fetch size of a replica that is being added. It is reduced only if writes depend on this connection. */
  #catchUpBytes(): number {
    const bytesMax = this.#options.partitionBytesMax()
    for (const { replica } of this.#followed.values()) {
      if (replica.isInIsr) return Math.min(bytesMax, this.#catchUp.partitionBytes)
    }
    return bytesMax
  }

  #onResponse(response: FetchResponse, number: number, sentMs: number): void {
    if (response.errorCode !== Errors.NONE.code) return this.#failed(errorByCode(response.errorCode).name)
    this.#inFlight--
    this.#noteContact()
    this.#sessionId = response.sessionId
    this.#pauseMs = 0
    for (const { topicId, partitions } of response.responses) {
      for (const partition of partitions) {
        const following = this.#followed.get(topicId, partition.partitionIndex)
        // The response is for a partition that was removed, or for an earlier leader epoch.
        if (following === undefined || following.requestedIn > number) continue
        // A backoff from before this session may have expired meanwhile. Only this response determines the next step.
        this.#due.delete(following)
        const byteCount = partition.records?.length ?? 0
        if (byteCount > 0) this.#options.onRecords(following, byteCount)
        if (following.replica.isMoving) this.#options.throttle.spend(byteCount)
        const step = accept(following, partition)
        const { log } = following.replica
        this.#catchUp.count(byteCount, isBeingAdded(following) && log.logEndOffset < partition.highWatermark)
        if (step === 'fetch') this.#enqueue(following)
        else if (step === 'sync') this.#syncing.add(following)
        if (step === 'later') this.#nameLater(following)
        else following.pauseMs = 0
      }
    }
    this.#catchUp.adjust(sentMs, this.#lastContactMs)
    this.#pump()
  }

  #nameLater(following: Following): void {
    following.pauseMs = longer(following.pauseMs)
    this.#nameAfter(following, following.pauseMs)
  }

  #nameAfter(following: Following, delayMs: number): void {
    this.#options.clock.after(delayMs, () => {
      const { topicId, index } = following.replica
      if (!this.#isClosed && this.#followed.get(topicId, index) === following) this.#name(following)
    })
  }

  /** The leader is unreachable or has lost the session. After a backoff, a new session lists all partitions. */
  #failed(error: string): void {
    this.#session++
    this.#sessionId = 0
    this.#sessionEpoch = 0
    this.#inFlight = 0
    this.#forgotten = []
    for (const following of this.#followed.values()) {
      following.onSessionLost()
      if (following.isDurable) this.#due.add(following)
      else this.#syncing.add(following)
    }
    this.#options.onFailed(error)
    const pauseMs = this.#pauseMs
    this.#pauseMs = longer(pauseMs)
    this.#isPaused = true
    this.#after(pauseMs, () => {
      this.#isPaused = false
      this.#pump()
    })
  }

  #after(delayMs: number, run: () => void): void {
    this.#timer?.cancel()
    this.#timer = this.#options.clock.after(delayMs, () => {
      this.#timer = null
      if (!this.#isClosed) run()
    })
  }
}

/** Only a replica that a reassignment is adding may be throttled: an ISR member would delay every write. */
function isBeingAdded({ replica }: Following): boolean {
  return replica.isMoving && !replica.isInIsr
}

/** A read error during truncation may be transient. */
function accept(following: Following, partition: LeaderResponse): FollowStep {
  try {
    return following.accept(partition)
  } catch (error) {
    if (!isUnreadable(error)) throw error
    return 'later'
  }
}

function longer(pauseMs: number): number {
  return Math.min(Math.max(PAUSE_MS_MIN, pauseMs * 2), PAUSE_MS_MAX)
}
