// Fetches from one leader broker for all partitions that follow it.

import { type Clock, mark, microtask, type Timer } from '@streambus/base'
import { nextBackoffMs } from '@streambus/base/scheduling'
import { Errors, errorByCode, type FetchRequest, type FetchResponse, type Input } from '@streambus/protocol'
import { tryRead } from '../log-dirs/disk-failure.ts'
import type { FollowerFetchState, FollowStep, LeaderResponse } from './follower-fetch-state.ts'
import { PartitionMap } from './partition-map.ts'
import type { PushConnection } from './push-connection.ts'
import { PUSH_BYTES_MAX } from './push-messages.ts'
import { PushSubscription } from './push-subscription.ts'
import { CatchUpLimit, type ReassignmentThrottle } from './reassignment-throttle.ts'

/** How long the leader may delay a response when it has no new records. */
const WAIT_MS_MAX = 500
/** One request waits at the leader, and a second one reports what was fsynced meanwhile. */
const IN_FLIGHT_MAX = 2
/** A throttled partition notices a higher rate within this time. */
const THROTTLE_CHECK_MS = 1_000
/** How long the next fetch waits for pending fsyncs, so that a slow fsync does not delay other partitions. */
const FSYNC_WAIT_MS = 5
/** A leader that has not responded this long after WAIT_MS_MAX counts as failed: its machine may be down. */
const RESPONSE_TIMEOUT_MS = 1_500
/** After a process pause, the timeout fires before pending responses are read, so it is rechecked after this delay. */
const RECHECK_MS = 20
/** The bounds of the retry backoff. */
const BACKOFF_MS_MIN = 20
const BACKOFF_MS_MAX = 1_000
/** The first backoff if the leader has not applied its new epoch yet. That takes milliseconds, and delays commits. */
const NEW_EPOCH_BACKOFF_MS = 2
const NEW_EPOCH_CODES: readonly number[] = [Errors.UNKNOWN_LEADER_EPOCH.code, Errors.NOT_LEADER_OR_FOLLOWER.code]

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

/**
 * A truncation blocks for several fsyncs, and a failover can need one for hundreds of partitions. Once those of a
 * response have taken this long, the others wait as long again.
 */
const BLOCKING_BUDGET_MS = 20

export interface FetcherOptions {
  readonly clock: Clock
  /** Creates a connection to the leader. Called again after a timeout. */
  readonly link: () => LeaderLink
  /** The open push connection to the leader, or null. Default: all records are fetched. */
  readonly pushConnection?: () => PushConnection | null
  readonly nodeId: number
  readonly brokerEpoch: () => number
  /** The size limits of a response (replica.fetch.response.max.bytes) and a partition (replica.fetch.max.bytes). */
  readonly bytesMax: () => number
  readonly partitionBytesMax: () => number
  /** The reassignment throttle, which all fetchers of this broker share. */
  readonly throttle: ReassignmentThrottle
  /** Called with a Kafka error name, DISCONNECTED or TIMED_OUT. */
  readonly onFailed: (error: string) => void
  readonly onRecords: (fetchState: FollowerFetchState, byteCount: number) => void
}

/**
 * Uses an incremental fetch session (KIP-227): a request lists only partitions whose fetch offset has changed, and a
 * response only those with changes. So idle partitions cost nothing, and a slow disk delays only its own partitions.
 */
export class Fetcher {
  readonly #options: FetcherOptions
  #link: LeaderLink
  readonly #followed = new PartitionMap<FollowerFetchState>()
  /** Partitions to include in the next request. */
  readonly #duePartitions = new Set<FollowerFetchState>()
  /** Partitions that are waiting for their fsync. */
  readonly #awaitingFsync = new Set<FollowerFetchState>()
  /** Partitions whose records the leader pushes. */
  readonly #subscriptions = new Map<FollowerFetchState, PushSubscription>()
  readonly #catchUpLimit = new CatchUpLimit()
  #forgottenPartitions: FollowerFetchState[] = []
  #sessionId = 0
  #sessionEpoch = 0
  /** Counts sessions, so that responses of an earlier one are ignored. */
  #sessionGeneration = 0
  #requestCount = 0
  #inFlight = 0
  #backoffMs = 0
  #timer: Timer | null = null
  #timeoutTimer: Timer | null = null
  #lastContactMs = 0
  #receivedBytes: number | undefined
  #isSendScheduled = false
  #isPaused = false
  #isClosed = false

  constructor(options: FetcherOptions) {
    this.#options = options
    this.#link = options.link()
  }

  get size(): number {
    return this.#followed.size
  }

  add(fetchState: FollowerFetchState): void {
    const { topicId, index } = fetchState.replica
    this.#followed.set(topicId, index, fetchState)
    this.#requestWhenDurable(fetchState)
  }

  /**
   * Reports the partition's new log start, unless a request soon does so anyway. An extra request for a busy partition
   * would discard the response in flight, and the leader would suspect its batches of corruption.
   */
  logStartMoved(fetchState: FollowerFetchState): void {
    const { lastRequestNumber } = fetchState
    this.#options.clock.after(BACKOFF_MS_MIN, () => {
      if (fetchState.lastRequestNumber === lastRequestNumber) this.#requestIfFollowed(fetchState)
    })
  }

  remove(fetchState: FollowerFetchState): void {
    const { topicId, index } = fetchState.replica
    if (this.#followed.get(topicId, index) !== fetchState) return
    this.#followed.delete(topicId, index)
    this.#unsubscribe(fetchState)
    this.#duePartitions.delete(fetchState)
    this.#awaitingFsync.delete(fetchState)
    this.#forgottenPartitions.push(fetchState)
    this.#maybeSend()
  }

  /** Called after each fsync of `fetchState`. One request reports all partitions of that fsync. */
  durable(fetchState: FollowerFetchState): void {
    this.#subscriptions.get(fetchState)?.acknowledge()
    if (!fetchState.isDurable || !this.#awaitingFsync.delete(fetchState)) return
    this.#enqueue(fetchState)
    if (this.#isSendScheduled) return
    this.#isSendScheduled = true
    microtask(() => {
      this.#isSendScheduled = false
      this.#maybeSend()
    })
  }

  close(): void {
    this.#isClosed = true
    for (const fetchState of this.#subscriptions.keys()) this.#unsubscribe(fetchState)
    this.#timer?.cancel()
    this.#timeoutTimer?.cancel()
    this.#link.close()
  }

  #requestWhenDurable(fetchState: FollowerFetchState): void {
    this.#unsubscribe(fetchState)
    if (fetchState.isDurable) this.#enqueue(fetchState)
    else this.#awaitingFsync.add(fetchState)
    this.#maybeSend()
  }

  /** Includes the partition in the next request, or later if its reassignment is throttled. */
  #enqueue(fetchState: FollowerFetchState): void {
    const waitMs = isBeingAdded(fetchState) ? this.#options.throttle.waitMs : 0
    if (waitMs <= 0) return void this.#duePartitions.add(fetchState)
    mark('a reassignment is throttled')
    this.#requestAfter(fetchState, Math.min(waitMs, THROTTLE_CHECK_MS))
  }

  #maybeSend(): void {
    if (this.#isClosed || this.#isPaused || this.#followed.size === 0) return
    const hasUpdates = this.#duePartitions.size > 0 || this.#forgottenPartitions.length > 0
    // The session id is not known before the first response.
    const mayOverlap = this.#sessionId !== 0 && this.#inFlight < IN_FLIGHT_MAX
    if (hasUpdates ? this.#inFlight === 0 || mayOverlap : this.#inFlight === 0 && this.#awaitingFsync.size === 0)
      this.#send()
    else if (this.#inFlight === 0) this.#setTimer(FSYNC_WAIT_MS, () => this.#fetchIfIdle())
  }

  #fetchIfIdle(): void {
    if (this.#inFlight === 0 && this.#followed.size > this.#awaitingFsync.size) this.#send()
  }

  #send(): void {
    const generation = this.#sessionGeneration
    const requestNumber = ++this.#requestCount
    if (this.#inFlight === 0) this.#recordContact()
    this.#timeoutTimer ??= this.#options.clock.after(WAIT_MS_MAX + RESPONSE_TIMEOUT_MS, () => this.#checkTimeout())
    const request = this.#buildRequest(requestNumber)
    const sentMs = this.#options.clock.monotonicMs()
    this.#inFlight++
    this.#link.fetch(request).then(
      response => {
        if (generation === this.#sessionGeneration) this.#onResponse(response, requestNumber, sentMs)
        else this.#recordContact()
      },
      () => {
        if (generation === this.#sessionGeneration) this.#resetSession('DISCONNECTED')
      }
    )
  }

  #recordContact(): void {
    this.#lastContactMs = this.#options.clock.monotonicMs()
    this.#receivedBytes = this.#link.receivedBytes
  }

  /** Reconnects if the leader has not responded in time. All requests share this one timer. */
  #checkTimeout(hasRechecked = false): void {
    this.#timeoutTimer = null
    if (this.#inFlight === 0) return
    const { clock, link } = this.#options
    // A large response on a slow link is still arriving.
    if (this.#link.receivedBytes !== this.#receivedBytes) this.#recordContact()
    const remainingMs = this.#lastContactMs + WAIT_MS_MAX + RESPONSE_TIMEOUT_MS - clock.monotonicMs()
    if (remainingMs > 0 || !hasRechecked) {
      this.#timeoutTimer = clock.after(Math.max(remainingMs, RECHECK_MS), () => this.#checkTimeout(remainingMs <= 0))
      return
    }
    mark('a fetch times out')
    this.#link.close()
    this.#link = link()
    this.#resetSession('TIMED_OUT')
  }

  #buildRequest(requestNumber: number): Input<FetchRequest> {
    const { nodeId, brokerEpoch, bytesMax, partitionBytesMax } = this.#options
    const topics = new Map<string, ReturnType<FollowerFetchState['request']>[]>()
    const isFullFetch = this.#sessionId === 0
    const sessionEpoch = isFullFetch ? 0 : ++this.#sessionEpoch
    let catchUpBytes: number | undefined
    for (const fetchState of this.#duePartitions) {
      // A queued partition can have unsynced records if its topic had `flush.policy=os` when it was queued.
      if (!fetchState.isDurable) {
        this.#awaitingFsync.add(fetchState)
        fetchState.replica.log.requestSync()
        continue
      }
      const { topicId } = fetchState.replica
      const partitions = topics.get(topicId) ?? []
      topics.set(topicId, partitions)
      partitions.push(
        fetchState.request(isBeingAdded(fetchState) ? (catchUpBytes ??= this.#catchUpBytes()) : partitionBytesMax())
      )
      fetchState.lastRequestNumber = requestNumber
      fetchState.lastSessionEpoch = sessionEpoch
    }
    this.#duePartitions.clear()
    const forgottenPartitions = this.#forgottenPartitions.filter(
      ({ replica }) => this.#followed.get(replica.topicId, replica.index) === undefined
    )
    this.#forgottenPartitions = []
    return {
      replicaState: { replicaId: nodeId, replicaEpoch: brokerEpoch() },
      // The next request needs the session id from the response to a full fetch, so the leader must not delay it.
      maxWaitMs: isFullFetch ? 0 : WAIT_MS_MAX,
      minBytes: 1,
      maxBytes: bytesMax(),
      sessionId: this.#sessionId,
      sessionEpoch,
      topics: [...topics].map(([topicId, partitions]) => ({ topicId, partitions })),
      forgottenTopicsData: isFullFetch
        ? []
        : forgottenPartitions.map(({ replica }) => ({ topicId: replica.topicId, partitions: [replica.index] }))
    }
  }

  /**
   * The fetch size of a replica that a reassignment is adding. It is reduced only if an ISR member shares this
   * connection, because large responses would then delay producers.
   */
  #catchUpBytes(): number {
    const bytesMax = this.#options.partitionBytesMax()
    for (const { replica } of this.#followed.values()) {
      if (replica.isInIsr) return Math.min(bytesMax, this.#catchUpLimit.partitionBytes)
    }
    return bytesMax
  }

  #onResponse(response: FetchResponse, requestNumber: number, sentMs: number): void {
    if (response.errorCode !== Errors.NONE.code) return this.#resetSession(errorByCode(response.errorCode).name)
    this.#inFlight--
    this.#recordContact()
    this.#sessionId = response.sessionId
    this.#backoffMs = 0
    let blockedMs = 0
    for (const { topicId, partitions } of response.responses) {
      for (const partition of partitions) {
        const fetchState = this.#followed.get(topicId, partition.partitionIndex)
        // The response is for a partition that was removed, or for an earlier leader epoch.
        if (fetchState === undefined || fetchState.lastRequestNumber > requestNumber) continue
        if (!fetchState.mayBlock(partition)) this.#onPartitionResponse(fetchState, partition)
        else if (blockedMs > BLOCKING_BUDGET_MS) this.#postpone(fetchState)
        else blockedMs += this.#timed(() => this.#onPartitionResponse(fetchState, partition))
      }
    }
    this.#catchUpLimit.adjust(sentMs, this.#lastContactMs)
    this.#maybeSend()
  }

  #timed(run: () => void): number {
    const startedMs = this.#options.clock.monotonicMs()
    run()
    return this.#options.clock.monotonicMs() - startedMs
  }

  /** Drops a partition's response, and fetches it again after other work has had its turn. */
  #postpone(fetchState: FollowerFetchState): void {
    mark('a follower postpones a truncation')
    this.#duePartitions.delete(fetchState)
    this.#unsubscribe(fetchState)
    this.#requestAfter(fetchState, BLOCKING_BUDGET_MS)
  }

  #onPartitionResponse(fetchState: FollowerFetchState, response: LeaderResponse): void {
    // Dequeue the partition: a backoff timer from an earlier session may have queued it, but only this response decides
    // when it is fetched again.
    this.#duePartitions.delete(fetchState)
    const { replica } = fetchState
    const { truncationCount } = replica
    const fetchOffset = replica.log.logEndOffset
    const step = this.#apply(fetchState, response)
    const { logEndOffset } = replica.log
    const byteCount = response.records?.length ?? 0
    this.#catchUpLimit.count(byteCount, isBeingAdded(fetchState) && logEndOffset < response.highWatermark)
    if (step === 'later') return this.#requestAfterBackoff(fetchState, response.errorCode)
    fetchState.backoffMs = 0
    const isAppended = logEndOffset > fetchOffset && replica.truncationCount === truncationCount
    if (isAppended && replica.isInIsr && byteCount <= PUSH_BYTES_MAX && this.#subscribe(fetchState, fetchOffset)) return
    if (step === 'fetch') this.#enqueue(fetchState)
    else if (step === 'sync') this.#awaitingFsync.add(fetchState)
  }

  /** Applies a partition's response. A read error during truncation may be transient, so the fetch is retried. */
  #apply(fetchState: FollowerFetchState, response: LeaderResponse): FollowStep {
    const byteCount = response.records?.length ?? 0
    if (byteCount > 0) this.#options.onRecords(fetchState, byteCount)
    if (fetchState.replica.isAdding) this.#options.throttle.spend(byteCount)
    return tryRead(() => fetchState.accept(response)) ?? 'later'
  }

  /**
   * Asks the leader to push the records that follow. After a response with records, no other Fetch response lists the
   * partition until its next request, so the two connections never carry the same partition at once.
   */
  #subscribe(fetchState: FollowerFetchState, fetchOffset: number): boolean {
    const connection = this.#options.pushConnection?.() ?? null
    if (connection === null) return false
    const subscription = new PushSubscription(connection, fetchState, {
      sessionId: this.#sessionId,
      fetchOffset,
      apply: response => this.#apply(fetchState, response),
      onEnd: hasFailed => (hasFailed ? this.#requestAfterBackoff(fetchState) : this.#requestWhenDurable(fetchState))
    })
    this.#subscriptions.set(fetchState, subscription)
    this.#awaitingFsync.delete(fetchState)
    return true
  }

  #unsubscribe(fetchState: FollowerFetchState): void {
    this.#subscriptions.get(fetchState)?.close()
    this.#subscriptions.delete(fetchState)
  }

  #requestAfterBackoff(fetchState: FollowerFetchState, errorCode: number = Errors.NONE.code): void {
    this.#unsubscribe(fetchState)
    const minMs = NEW_EPOCH_CODES.includes(errorCode) ? NEW_EPOCH_BACKOFF_MS : BACKOFF_MS_MIN
    fetchState.backoffMs = nextBackoffMs(fetchState.backoffMs, BACKOFF_MS_MAX, minMs)
    this.#requestAfter(fetchState, fetchState.backoffMs)
  }

  #requestAfter(fetchState: FollowerFetchState, delayMs: number): void {
    this.#options.clock.after(delayMs, () => this.#requestIfFollowed(fetchState))
  }

  #requestIfFollowed(fetchState: FollowerFetchState): void {
    const { topicId, index } = fetchState.replica
    if (!this.#isClosed && this.#followed.get(topicId, index) === fetchState) this.#requestWhenDurable(fetchState)
  }

  /** The leader is unreachable or has lost the session. After a backoff, a new session lists all partitions. */
  #resetSession(error: string): void {
    this.#sessionGeneration++
    this.#sessionId = 0
    this.#sessionEpoch = 0
    this.#inFlight = 0
    this.#forgottenPartitions = []
    for (const fetchState of this.#followed.values()) {
      this.#unsubscribe(fetchState)
      fetchState.onSessionLost()
      if (fetchState.isDurable) this.#duePartitions.add(fetchState)
      else this.#awaitingFsync.add(fetchState)
    }
    this.#options.onFailed(error)
    const backoffMs = this.#backoffMs
    this.#backoffMs = nextBackoffMs(backoffMs, BACKOFF_MS_MAX, BACKOFF_MS_MIN)
    this.#isPaused = true
    this.#setTimer(backoffMs, () => {
      this.#isPaused = false
      this.#maybeSend()
    })
  }

  #setTimer(delayMs: number, run: () => void): void {
    this.#timer?.cancel()
    this.#timer = this.#options.clock.after(delayMs, () => {
      this.#timer = null
      if (!this.#isClosed) run()
    })
  }
}

/** Only a replica that a reassignment is adding may be throttled: an ISR member would delay every write. */
function isBeingAdded({ replica }: FollowerFetchState): boolean {
  return replica.isAdding && !replica.isInIsr
}
