// The rules for the Fetch requests that a broker gets from its followers, and for its responses.
import type { FetchRequest, FetchResponse, Input } from '@streambus/protocol'
import { errorName } from '../../../../faults/safety/session.ts'
import type { Leadership, ResponseContext } from '../../../broker-parts.ts'
import { holds } from '../../../kit/violation.ts'
import { nameOf } from '../../machine.ts'
import type { FollowedPartition, PartitionName } from '../../parts.ts'
import { intercept, isLive, keyOf, type WatchedBroker } from './watched-broker.ts'

type Response = Input<FetchResponse>

/** The probability that a request is preceded by forged copies with a wrong session, broker epoch or connection. */
const FORGERY_CHANCE = 0.01
/** With the lowered limits, a follower copies about 20 records a second, so a longer lag would not heal in time. */
const SMALL_FETCH_LAG_MAX = 400

interface PushedBatch {
  readonly endOffset: number
  readonly bytes: number
  readonly sentMs: number
  /** The stream's `caughtUpMs` once this batch is acknowledged. */
  readonly caughtUpMs: number
}

/** What the leader has sent on one push stream, and what the follower has acknowledged. */
export class WatchedStream {
  sentOffset: number
  /** The leader must count the follower as caught up at this time or later, which is at most two round trips ago. */
  caughtUpMs = 0
  unacked: PushedBatch[] = []
  /** Whether the last batch was sent while another was unacknowledged. */
  #isPipelined = false
  #lastAcked: PushedBatch | undefined

  constructor(sentOffset: number) {
    this.sentOffset = sentOffset
  }

  /** Whether the whole window is free: the last batch was the only one in flight, and it is acknowledged. */
  get isWindowFree(): boolean {
    return this.unacked.length === 0 && !this.#isPipelined
  }

  sent(endOffset: number, bytes: number, nowMs: number): void {
    this.sentOffset = endOffset
    this.#isPipelined = this.unacked.length > 0
    const caughtUpMs = this.#isPipelined ? (this.#lastAcked?.sentMs ?? 0) : nowMs
    this.unacked.push({ endOffset, bytes, sentMs: nowMs, caughtUpMs })
  }

  acknowledged(offset: number): void {
    this.#lastAcked = this.unacked.findLast(({ endOffset }) => endOffset <= offset) ?? this.#lastAcked
    this.caughtUpMs = this.#lastAcked?.caughtUpMs ?? 0
    this.unacked = this.unacked.filter(({ endOffset }) => endOffset > offset)
  }
}

/** A partition's latest request, and what the leader has sent for it since. */
export interface SessionPartition {
  readonly requested: FollowedPartition
  readonly requestNumber: number
  /** The follower had been sent the records at this offset before, and has not appended them. */
  readonly isRepeated: boolean
  hasRecords: boolean
  recordBytes: number
  /** The follower has received neither records, an error nor a diverging epoch. */
  isWaiting: boolean
  /** When this broker stopped leading the partition, if it has done so since the request. */
  leadershipEndMs?: number
  /** The push stream that has continued those records. */
  stream?: WatchedStream
  highWatermark: number
  logStartOffset: number
}

interface FetchSession {
  readonly brokerEpoch: number
  readonly connectionId: number
  readonly partitions: Map<string, SessionPartition>
  requestedMs: number
}

export class FetchRules {
  readonly #broker: WatchedBroker
  /** Keyed by follower id. */
  readonly #sessions = new Map<number, FetchSession>()
  #requestCount = 0
  #isStopped = false

  constructor(broker: WatchedBroker) {
    const { replication, plan, cluster, check } = broker
    const random = cluster.random.fork(`forgeries ${broker.machine.id} ${cluster.nowMs}`)
    this.#broker = broker
    intercept(replication, 'stop', stop => {
      this.#isStopped = true
      stop()
    })
    intercept(replication, 'handleFetch', (respond, sent, context) => {
      // Lowers the size limits, because a simulation never writes enough to reach the broker's own.
      const request =
        plan.fetchBytesMax === null || this.#isFarBehind(sent) ? sent : withBytesMax(sent, plan.fetchBytesMax)
      const { replicaId } = request.replicaState
      const number = ++this.#requestCount
      if (request.sessionId !== 0 && random.chance(FORGERY_CHANCE)) {
        for (const forged of forgeriesOf(request)) check(() => this.#checkRejected(replicaId, respond(forged, context)))
        const session = this.#sessions.get(replicaId)
        const fullFetch = { ...request, sessionId: 0, sessionEpoch: 0 }
        if (session?.brokerEpoch === request.replicaState.replicaEpoch)
          check(() => this.#checkRejected(replicaId, respond(fullFetch, connectionBefore(session))))
      }
      const response = respond(request, context)
      if (response === null) return response
      const isDelayed = response instanceof Promise
      check(() => {
        if (isDelayed || response.errorCode === 0) this.#onAccepted(request, context.session?.connectionId ?? 0)
        this.#checkUnregistered(request, isDelayed ? null : response)
        if (!isDelayed) this.#checkRanges(replicaId, response)
      })
      void Promise.resolve(response).then(own => check(() => this.#onResponse(request, own, number)))
      return response
    })
  }

  watchEnd(leadership: Leadership): void {
    intercept(leadership, 'end', (end, error) => {
      for (const followerId of this.#sessions.keys()) {
        const partition = this.partitionOf(followerId, leadership.replica)
        if (partition !== undefined) partition.leadershipEndMs ??= this.#broker.cluster.nowMs
      }
      end(error)
    })
  }

  /** The time of the follower's last accepted request. */
  requestedMs(followerId: number): number {
    return this.#sessions.get(followerId)?.requestedMs ?? Number.NEGATIVE_INFINITY
  }

  partitionOf(followerId: number, partition: PartitionName): SessionPartition | undefined {
    return this.#sessions.get(followerId)?.partitions.get(keyOf(partition))
  }

  #isFarBehind({ topics }: FetchRequest): boolean {
    const endOf = (topicId: string, index: number): number => this.#broker.oracle.find(topicId, index)?.endOffset ?? 0
    return topics.some(({ topicId, partitions }) =>
      partitions.some(({ partition, fetchOffset }) => endOf(topicId, partition) - fetchOffset > SMALL_FETCH_LAG_MAX)
    )
  }

  #checkRejected(followerId: number, response: Response | Promise<Response> | null): void {
    const isRejected = !(response instanceof Promise) && response?.errorCode !== 0
    this.#rule(isRejected, 'STALE_REQUEST', followerId, 'accepts a fetch with a wrong session, epoch or connection')
  }

  #onAccepted({ replicaState, sessionId, topics, forgottenTopicsData }: FetchRequest, connectionId: number): void {
    const { replicaId, replicaEpoch: brokerEpoch } = replicaState
    const fresh: FetchSession = { brokerEpoch, connectionId, partitions: new Map(), requestedMs: 0 }
    const known = this.#sessions.get(replicaId) ?? fresh
    // A delayed request may report records that the follower no longer has.
    const isLatest =
      brokerEpoch === known.brokerEpoch
        ? connectionId >= known.connectionId
        : brokerEpoch > known.brokerEpoch && sessionId === 0
    this.#rule(isLatest, 'STALE_REQUEST', replicaId, 'accepts a fetch of an abandoned connection or registration')
    const session = sessionId === 0 ? fresh : known
    this.#sessions.set(replicaId, session)
    session.requestedMs = this.#broker.replication.clock.monotonicMs()
    for (const { topicId, partitions } of topics) {
      for (const requested of partitions) {
        const { partition: index, fetchOffset, currentLeaderEpoch, highWatermark, logStartOffset } = requested
        const { hasRecords = false, requested: last, stream } = this.partitionOf(replicaId, { topicId, index }) ?? {}
        const isRepeated =
          hasRecords &&
          stream === undefined &&
          last?.fetchOffset === fetchOffset &&
          last.currentLeaderEpoch === currentLeaderEpoch
        const sent = { hasRecords: false, recordBytes: 0, isWaiting: true, highWatermark, logStartOffset }
        session.partitions.set(keyOf({ topicId, index }), {
          requested,
          requestNumber: this.#requestCount,
          isRepeated,
          ...sent
        })
      }
    }
    for (const { topicId, partitions } of forgottenTopicsData) {
      const named = topics.find(each => each.topicId === topicId)?.partitions ?? []
      const isBoth = named.some(({ partition }) => partitions.includes(partition))
      this.#rule(!isBoth, 'FETCH', replicaId, 'gets a request that both names and forgets a partition')
      for (const index of partitions) session.partitions.delete(keyOf({ topicId, index }))
    }
  }

  /**
   * After an unclean election, only the metadata shows whether an empty follower may keep its offset. So the follower
   * must retry until the leader knows its registration. `response` is null if the leader delays it.
   */
  #checkUnregistered({ replicaState, topics }: FetchRequest, response: Response | null): void {
    const { replicaId, replicaEpoch } = replicaState
    const { local, machine } = this.#broker
    if (local.store.image.brokers.get(replicaId)?.epoch === replicaEpoch && isLive(this.#broker, replicaId)) return
    for (const { topicId, partitions } of topics) {
      for (const { partition: index, currentLeaderEpoch, lastFetchedEpoch, fetchOffset } of partitions) {
        const leadership = machine.running?.partitions.leaderById(topicId, index, currentLeaderEpoch)
        if (lastFetchedEpoch >= 0 || typeof leadership !== 'object' || leadership.inSync === null) continue
        const { uncleanEpoch, sharedLogStart, log } = leadership.replica
        if (uncleanEpoch < 0 || fetchOffset <= sharedLogStart || fetchOffset > log.logEndOffset) continue
        const topic = response?.responses.find(each => each.topicId === topicId)
        const result = topic?.partitions.find(each => each.partitionIndex === index)
        // A response omits the partition if it is full, or has a session error.
        const isRetried =
          result === undefined ? response !== null : errorName(result.errorCode) === 'OFFSET_NOT_AVAILABLE'
        this.#rule(isRetried, 'FETCH', replicaId, 'accepts or resets an empty log without knowing its registration')
      }
    }
  }

  /** Checks that each OFFSET_OUT_OF_RANGE is justified, because it makes the follower reset its log. */
  #checkRanges(followerId: number, { responses }: Response): void {
    for (const { topicId = '', partitions } of responses) {
      for (const { partitionIndex, errorCode } of partitions) {
        const { requested } = this.partitionOf(followerId, { topicId, index: partitionIndex }) ?? {}
        this.#rule(requested !== undefined, 'FETCH', followerId, 'responds for a partition outside the session')
        const leadership = this.#broker.machine.running?.partitions.leaderById(topicId, partitionIndex)
        if (errorName(errorCode) !== 'OFFSET_OUT_OF_RANGE' || typeof leadership !== 'object') continue
        const { fetchOffset = 0, lastFetchedEpoch = -1 } = requested ?? {}
        const { sharedLogStart, log, uncleanEpoch, highWatermark } = leadership.replica
        // The image can be ahead of the leader's ISR tracker or behind it, and either can justify the error.
        const partition = this.#broker.local.store.image.topicById(topicId)?.partitions[partitionIndex]
        const { isr = [], eligible = [], unverified = [] } = partition ?? {}
        const isVerified = [...isr, ...eligible].includes(followerId) && !unverified.includes(followerId)
        const isElectable = leadership.inSync?.electableFollowers.includes(followerId) === true
        const isComplete = fetchOffset >= highWatermark && isElectable && isVerified
        const mayBeReused = uncleanEpoch >= 0 && lastFetchedEpoch < 0 && fetchOffset > sharedLogStart && !isComplete
        const isOutside = fetchOffset < sharedLogStart || fetchOffset > log.logEndOffset
        this.#rule(isOutside || mayBeReused, 'OUT_OF_RANGE', followerId, `rejects the valid offset ${fetchOffset}`)
      }
    }
  }

  #onResponse(
    { replicaState, sessionId, maxBytes }: FetchRequest,
    { responses, errorCode }: Response,
    number: number
  ): void {
    const { traffic } = this.#broker.oracle
    const partitions = responses.flatMap(topic => topic.partitions)
    traffic.fetches++
    if (sessionId === 0 || errorCode !== 0 || partitions.some(each => each.errorCode !== 0)) traffic.restarts++
    const sizes = partitions.map(({ records }) => records?.length ?? 0).filter(bytes => bytes > 0)
    const isWithin = sizes.length <= 1 || sizes.reduce((sum, bytes) => sum + bytes) <= maxBytes
    this.#rule(isWithin, 'FETCH', replicaState.replicaId, `exceeds the limit of ${maxBytes} bytes`)
    this.#checkIncremental(replicaState.replicaId, responses, number)
    if (errorCode === 0 && partitions.length === 0) this.#checkEmptyResponse(replicaState.replicaId, number)
  }

  /** A former leader must return an error to a waiting follower. Only a shutdown ends the fetch without one. */
  #checkEmptyResponse(followerId: number, number: number): void {
    if (this.#isStopped) return
    const { nowMs } = this.#broker.cluster
    for (const partition of this.#sessions.get(followerId)?.partitions.values() ?? []) {
      const { isWaiting, requestNumber, leadershipEndMs = nowMs } = partition
      const isErrorDue = isWaiting && requestNumber <= number && leadershipEndMs < nowMs
      this.#rule(!isErrorDue, 'FETCH', followerId, 'does not report the end of its leadership')
    }
  }

  /** KIP-227: a response has only the partitions with something that the follower does not know. */
  #checkIncremental(followerId: number, responses: Response['responses'], number: number): void {
    for (const { topicId = '', partitions } of responses) {
      for (const { partitionIndex: index, highWatermark, logStartOffset = -1, ...rest } of partitions) {
        const known = this.partitionOf(followerId, { topicId, index })
        if (known === undefined || known.requestNumber > number) continue
        const recordBytes = rest.records?.length ?? 0
        const hasRecords = recordBytes > 0
        const isFinal = hasRecords || rest.errorCode !== 0 || rest.divergingEpoch !== undefined
        const hasMoved = highWatermark > known.highWatermark || logStartOffset > known.logStartOffset
        const hasUpdates = isFinal || hasMoved
        this.#rule(hasUpdates && !known.hasRecords, 'FETCH', followerId, 'responds for a partition without news')
        Object.assign(known, {
          hasRecords,
          recordBytes,
          isWaiting: known.isWaiting && !isFinal,
          highWatermark,
          logStartOffset
        })
      }
    }
  }

  #rule(condition: boolean, invariant: string, followerId: number, what: string): void {
    holds(
      condition,
      invariant,
      () => `as the leader of ${nameOf(followerId)}, ${nameOf(this.#broker.machine.id)} ${what}`
    )
  }
}

function withBytesMax(request: FetchRequest, maxBytes: number): FetchRequest {
  const topics = request.topics.map(topic => ({
    ...topic,
    partitions: topic.partitions.map(each => ({
      ...each,
      partitionMaxBytes: Math.min(each.partitionMaxBytes, maxBytes)
    }))
  }))
  return { ...request, maxBytes, topics }
}

/** The context of a delayed request, on a connection that the follower had abandoned before it began the session. */
function connectionBefore({ connectionId }: FetchSession): ResponseContext {
  return { session: { connectionId: connectionId - 1 }, bytesAtOnce: 0, afterWrite: run => run(), unpark() {} }
}

function forgeriesOf(request: FetchRequest): FetchRequest[] {
  const { sessionId, sessionEpoch, replicaState } = request
  return [
    { ...request, sessionId: -sessionId },
    { ...request, sessionEpoch: sessionEpoch + 1_000 },
    ...[-1, 1].map(by => ({
      ...request,
      replicaState: { ...replicaState, replicaEpoch: replicaState.replicaEpoch + by }
    }))
  ]
}
