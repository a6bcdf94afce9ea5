// The bounded cache of consumers' fetch sessions: opens, finds, closes and evicts them. Remembered sessionless requests
// get the capacity that the sessions leave.
import type { Clock, Prng } from '@streambus/base'
import type { PeriodicTask, PeriodicTasks } from '@streambus/base/scheduling'
import type { FetchRequest } from '@streambus/protocol'
import type { RequestContext } from '../handler.ts'
import { hasShortNames, partitionCountOf, usesTopicIds } from './fetch-partition.ts'
import { type FetchScope, SessionlessScope } from './fetch-scope.ts'
import { FetchSession, type TopicRequest } from './fetch-session.ts'
import { RememberedFetches } from './remembered-fetches.ts'

/** The maximum number of partitions in all sessions and remembered requests together. */
export const CACHED_PARTITIONS_MAX = 50_000
/** Limits the sessions of clients that open a new one with every request and never close any. */
export const SESSIONS_PER_CONNECTION_MAX = 4
/** As in Kafka, a session can be evicted for another consumer only if it has been idle, or has existed, this long. */
export const EVICTABLE_MS = 120_000
/** An idle session is removed after this time even if the cache is not full. */
export const EXPIRY_MS = 600_000
const EXPIRY_CHECK_MS = 60_000
const OPENING_EPOCH = 0
const SESSIONLESS_EPOCH = -1

export type SessionError = 'FETCH_SESSION_ID_NOT_FOUND' | 'INVALID_FETCH_SESSION_EPOCH' | 'FETCH_SESSION_TOPIC_ID_ERROR'

export const EVICTION_REASONS = ['expired', 'cache_full', 'connection_limit'] as const
export type EvictionReason = (typeof EVICTION_REASONS)[number]

export interface FetchSessionReporter {
  resized(sessionCount: number, partitionCount: number): void
  evicted(reason: EvictionReason): void
  /** A consumer requested a session, but the cache was full. */
  rejected(): void
}

export interface FetchSessionsOptions {
  readonly clock: Clock
  readonly tasks: PeriodicTasks
  readonly prng: Prng
  readonly reporter: FetchSessionReporter
  /** The maximum number of sessions (`max.incremental.fetch.session.cache.slots`). */
  readonly slots: number
  /** Default: CACHED_PARTITIONS_MAX. */
  readonly partitionsMax?: number
}

function isIncremental({ sessionEpoch }: FetchRequest): boolean {
  return sessionEpoch !== OPENING_EPOCH && sessionEpoch !== SESSIONLESS_EPOCH
}

export class FetchSessions {
  readonly #options: FetchSessionsOptions
  readonly #partitionsMax: number
  readonly #sessions = new Map<number, FetchSession>()
  readonly #remembered: RememberedFetches
  #partitionCount = 0
  #expiryTask: PeriodicTask | null = null
  #isClosed = false

  constructor(options: FetchSessionsOptions) {
    this.#options = options
    this.#partitionsMax = options.partitionsMax ?? CACHED_PARTITIONS_MAX
    this.#remembered = new RememberedFetches(options.clock, () =>
      options.slots === 0 || this.#isClosed ? 0 : this.#partitionsMax - this.#partitionCount
    )
  }

  /** Applies `request` to its session, or else to its connection's remembered request. Returns what to read. */
  scopeFor(request: FetchRequest, context: RequestContext): FetchScope | SessionError {
    const scope = this.#sessionFor(request, context) ?? this.#remembered.scopeFor(request, context)
    if (scope === null) return new SessionlessScope(request)
    this.#remembered.trim()
    if (typeof scope !== 'string') this.#startExpiry()
    return scope
  }

  /** The partitions that an incremental request would fetch, or null on a session error. Changes no state. */
  topicsOf(request: FetchRequest, context: RequestContext): TopicRequest[] | null {
    const session = this.#check(request, context)
    return typeof session === 'string' ? null : session.topicsAfter(request)
  }

  close(): void {
    this.#isClosed = true
    for (const session of this.#sessions.values()) this.#remove(session)
    this.#remembered.trim()
    this.#stopExpiryIfEmpty()
  }

  /** Null for a sessionless fetch. */
  #sessionFor(request: FetchRequest, context: RequestContext): FetchSession | SessionError | null {
    if (isIncremental(request)) return this.#continueSession(request, context)
    const previousSession = this.#find(request, context)
    if (previousSession !== undefined) this.#remove(previousSession)
    return request.sessionEpoch === OPENING_EPOCH ? this.#open(request, context) : null
  }

  /** A principal can find only its own sessions. */
  #find({ sessionId }: FetchRequest, context: RequestContext): FetchSession | undefined {
    const session = this.#sessions.get(sessionId)
    return session !== undefined && session.principal === context.session.principal ? session : undefined
  }

  #check(request: FetchRequest, context: RequestContext): FetchSession | SessionError {
    const session = this.#find(request, context)
    if (session === undefined) return 'FETCH_SESSION_ID_NOT_FOUND'
    if (session.epoch !== request.sessionEpoch) return 'INVALID_FETCH_SESSION_EPOCH'
    return session.usesTopicIds === usesTopicIds(context) ? session : 'FETCH_SESSION_TOPIC_ID_ERROR'
  }

  #continueSession(request: FetchRequest, context: RequestContext): FetchSession | SessionError | null {
    const session = this.#check(request, context)
    if (typeof session === 'string') return session
    this.#update(session, request, context)
    if (session.isEmpty) {
      // As in Kafka, the response has no partitions and session id 0.
      this.#remove(session)
      return null
    }
    if (hasShortNames(request) && (this.#partitionCount <= this.#partitionsMax || this.#evictIdle(0, 0))) return session
    this.#evict(session, 'cache_full')
    return 'FETCH_SESSION_ID_NOT_FOUND'
  }

  #open(request: FetchRequest, context: RequestContext): FetchSession | null {
    const { clock, reporter, slots } = this.#options
    const partitionCount = partitionCountOf(request)
    if (slots === 0 || this.#isClosed || partitionCount === 0 || !hasShortNames(request)) return null
    this.#limitConnection(context.session.connectionId)
    if (!this.#evictIdle(1, partitionCount) && !this.#evictSmaller(partitionCount)) {
      reporter.rejected()
      return null
    }
    const session = new FetchSession(this.#newId(), context, clock)
    this.#sessions.set(session.sessionId, session)
    // A full fetch request ignores forgotten topics.
    this.#update(session, { ...request, forgottenTopicsData: [] }, context)
    return session
  }

  #update(session: FetchSession, request: FetchRequest, context: RequestContext): void {
    const previousCount = session.partitionCount
    session.update(request, context)
    this.#partitionCount += session.partitionCount - previousCount
    this.#options.reporter.resized(this.#sessions.size, this.#partitionCount)
  }

  #limitConnection(connectionId: number): void {
    const connectionSessions = this.#idlestFirst(session => session.connectionId === connectionId)
    const excessCount = Math.max(0, connectionSessions.length + 1 - SESSIONS_PER_CONNECTION_MAX)
    for (const session of connectionSessions.slice(0, excessCount)) this.#evict(session, 'connection_limit')
  }

  /** Evicts idle sessions until the additional sessions and partitions fit. Returns whether they fit. */
  #evictIdle(sessionCount: number, partitionCount: number): boolean {
    const hasCapacity = (): boolean =>
      this.#sessions.size + sessionCount <= this.#options.slots &&
      this.#partitionCount + partitionCount <= this.#partitionsMax
    if (hasCapacity() || partitionCount > this.#partitionsMax) return hasCapacity()
    for (const session of this.#idlestFirst((each, nowMs) => each.idleMs(nowMs) >= EVICTABLE_MS)) {
      if (!hasCapacity()) this.#evict(session, 'cache_full')
    }
    return hasCapacity()
  }

  /** Evicts the smallest session that frees enough capacity for a larger one, which gains more from caching. */
  #evictSmaller(partitionCount: number): boolean {
    const nowMs = this.#options.clock.monotonicMs()
    const neededCount = this.#partitionCount + partitionCount - this.#partitionsMax
    let smallestSession: FetchSession | null = null
    for (const session of this.#sessions.values()) {
      if (nowMs - session.createdMs < EVICTABLE_MS || session.partitionCount < neededCount) continue
      if (session.partitionCount < (smallestSession?.partitionCount ?? partitionCount)) smallestSession = session
    }
    if (smallestSession !== null) this.#evict(smallestSession, 'cache_full')
    return smallestSession !== null
  }

  #startExpiry(): void {
    this.#expiryTask ??= this.#options.tasks.repeat(
      { name: 'fetch_sessions', isCritical: false, intervalMs: EXPIRY_CHECK_MS },
      () => this.#expire()
    )
  }

  #stopExpiryIfEmpty(): void {
    if (this.#sessions.size > 0 || !this.#remembered.isEmpty) return
    this.#expiryTask?.stop()
    this.#expiryTask = null
  }

  #expire(): void {
    for (const session of this.#idlestFirst((each, nowMs) => each.idleMs(nowMs) >= EXPIRY_MS)) {
      this.#evict(session, 'expired')
    }
    this.#remembered.expire(EVICTABLE_MS)
    this.#stopExpiryIfEmpty()
  }

  #idlestFirst(isIncluded: (session: FetchSession, nowMs: number) => boolean): FetchSession[] {
    const nowMs = this.#options.clock.monotonicMs()
    const sessions: FetchSession[] = []
    for (const session of this.#sessions.values()) if (isIncluded(session, nowMs)) sessions.push(session)
    return sessions.sort((a, b) => b.idleMs(nowMs) - a.idleMs(nowMs))
  }

  #evict(session: FetchSession, reason: EvictionReason): void {
    this.#remove(session)
    this.#options.reporter.evicted(reason)
  }

  #remove(session: FetchSession): void {
    session.close()
    this.#sessions.delete(session.sessionId)
    this.#partitionCount -= session.partitionCount
    this.#options.reporter.resized(this.#sessions.size, this.#partitionCount)
    this.#stopExpiryIfEmpty()
  }

  /** Ids are random, so that an id from before a restart does not match another consumer's session. */
  #newId(): number {
    for (;;) {
      const id = this.#options.prng.u32() >>> 1
      if (id !== 0 && !this.#sessions.has(id)) return id
    }
  }
}
