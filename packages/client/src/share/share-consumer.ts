// A share consumer of one topic (KIP-932). It keeps a session with each leader, and renews the locks that it holds.
import { assert, microtask, type Prng, type Timer } from '@streambus/base'
import { AcknowledgeType, Errors } from '@streambus/protocol'
import type { BatchRecord } from '@streambus/protocol/records'
import {
  BrokerError,
  type ClusterClient,
  DEFAULT_RETRY,
  pauseMs,
  type TopicMetadata,
  WireError
} from '@streambus/wire-client'
import { walkAcquired } from './acquired-records.ts'
import { grantFetches } from './fetch-grants.ts'
import type { LockLostError } from './lock-lost-error.ts'
import { nextTurn } from './next-turn.ts'
import { type Delivery, type Lock, PartitionLocks } from './partition-locks.ts'
import { type Assignment, isFatal, type ShareContext, ShareMember } from './share-member.ts'
import { type LockTerms, type ShareFetchPartition, ShareSession } from './share-session.ts'

export interface ShareConsumerOptions {
  /** Several consumers may share this client. The caller closes it. */
  readonly cluster: ClusterClient
  /** Generates the member id. */
  readonly prng: Prng
  readonly groupId: string
  readonly topic: string
  /**
   * How many unacknowledged records the caller may hold now. Only a broker without ShareFetch v2 exceeds it, because
   * it delivers whole batches.
   */
  readonly capacity: () => number
  /** Whether the caller processes each suspect alone, by the rule at `isSuspect` in ShareFetch. Default: false. */
  readonly isolatesSuspects?: boolean
  /** Callbacks must not throw. */
  readonly onDelivery: (delivery: Delivery) => void
  /** The caller should stop processing the record, and must still acknowledge it. */
  readonly onLockLost?: (delivery: Delivery, error: LockLostError) => void
  /** Called with each new assignment, which may be empty. */
  readonly onAssignment?: (partitions: readonly number[]) => void
  /** Called with each error that the consumer retries, without a time limit. */
  readonly onRetry?: (error: unknown) => void
  /** Called once, after the consumer has stopped and lost its locks. */
  readonly onFatal: (error: unknown) => void
}

/** How often locks are checked for renewal and expiry. */
const TICK_MS = 250
/** The event loop counts as blocked if no tick has run for this long. */
const BLOCKED_MS = 2 * TICK_MS
/** The limit of a session's requests in flight while the event loop is blocked, and no response can be read. */
const BLOCKED_IN_FLIGHT_MAX = 1024
const METADATA_AGE_MS = 30_000
/** The time without an error after which the backoff starts over. */
const BACKOFF_RESET_MS = 5000
const MEMBER_ID_BYTES = 16

/** Starts at once, and runs until `close`, `destroy` or a fatal error. */
export class ShareConsumer {
  readonly memberId: string
  readonly #options: ShareConsumerOptions
  readonly #context: ShareContext
  readonly #member: ShareMember
  readonly #sessions = new Map<number, ShareSession>()
  readonly #partitions = new Map<number, PartitionLocks>()
  readonly #waiters = new Map<() => boolean, () => void>()
  #assignment: Assignment = new Map()
  #topicId = ''
  #unacknowledgedCount = 0
  #state: 'running' | 'draining' | 'stopped' = 'running'
  #isDispatchDue = false
  #tickTimer: Timer
  /** The time of the last tick, or of the last flush that replaced a tick. */
  #tickedMs: number
  #metadataRefresh: Timer | 'running' | null = null
  #refreshedMs = 0
  #failures = 0
  #lastFailureMs = Number.NEGATIVE_INFINITY

  constructor(options: ShareConsumerOptions) {
    this.memberId = Buffer.from(options.prng.bytes(MEMBER_ID_BYTES)).toString('base64url')
    this.#options = options
    const { cluster, groupId, topic } = options
    this.#context = { cluster, groupId, topic, memberId: this.memberId }
    this.#member = new ShareMember({
      ...this.#context,
      onAssignment: assignment => this.#assign(assignment),
      onRetry: error => this.#report(error),
      onFatal: error => this.#fail(error)
    })
    this.#tickedMs = this.#nowMs()
    this.#tickTimer = cluster.clock.after(TICK_MS, () => this.#tick())
  }

  /** Acquires no more records. Resolves once the fetches in flight, which may still deliver some, have returned. */
  stopFetching(): Promise<void> {
    if (this.#state === 'running') this.#state = 'draining'
    this.#dispatch()
    return this.#waitUntil(() => [...this.#sessions.values()].every(session => session.reservedRecords === 0))
  }

  /**
   * Waits up to `timeoutMs` for the results of all acknowledgements, releases the other records and leaves the group.
   * Never rejects.
   */
  async close(timeoutMs = 10_000): Promise<void> {
    let isTimedOut = false
    const timer = this.#options.cluster.clock.after(timeoutMs, () => {
      isTimedOut = true
      this.#dispatch()
    })
    void this.stopFetching()
    const isSettled = (): boolean =>
      [...this.#sessions.values()].every(session => session.isIdle) && !this.#hasUnsettled
    await this.#waitUntil(() => isTimedOut || isSettled())
    timer.cancel()
    if (this.#state === 'stopped') return
    this.#stop('the consumer was closed')
    await Promise.all([...this.#sessions.values()].map(session => session.close()))
    await this.#member.leave()
  }

  /** Disconnects at once, as a crash would. */
  destroy(cause?: unknown): void {
    this.#stop('the consumer has stopped', cause)
    for (const session of this.#sessions.values()) session.destroy()
    this.#member.stop()
  }

  get #hasUnsettled(): boolean {
    return [...this.#partitions.values()].some(locks => locks.hasUnsettled)
  }

  #stop(reason: string, cause?: unknown): void {
    this.#state = 'stopped'
    this.#tickTimer.cancel()
    if (this.#metadataRefresh !== 'running') this.#metadataRefresh?.cancel()
    for (const locks of this.#partitions.values()) locks.loseAll(reason, cause)
    this.#wakeWaiters()
  }

  #fail(error: unknown): void {
    if (this.#state === 'stopped') return
    this.destroy(error)
    this.#options.onFatal(error)
  }

  #report(error: unknown): void {
    const { cluster, onRetry } = this.#options
    if (error instanceof WireError) cluster.avoid(error.address)
    cluster.forget()
    onRetry?.(error)
  }

  /** Backs off, and then looks up the leaders again. */
  #recover(error: unknown): void {
    if (this.#state === 'stopped') return
    if (isFatal(error)) return this.#fail(error)
    this.#report(error)
    if (this.#metadataRefresh === null) {
      if (this.#nowMs() - this.#lastFailureMs > BACKOFF_RESET_MS) this.#failures = 0
      this.#refreshAfter(pauseMs(DEFAULT_RETRY, this.#failures++))
    }
    this.#lastFailureMs = this.#nowMs()
    this.#dispatchSoon()
  }

  #assign(assignment: Assignment): void {
    const [before, after] = [this.#assignment, assignment].map(each =>
      [...each].map(([id, indexes]) => [id, ...indexes])
    )
    const isFirst = this.#topicId === '' && this.#metadataRefresh === null
    if (!isFirst && String(before) === String(after)) return
    this.#assignment = assignment
    this.#options.onAssignment?.([...assignment.values()].flatMap(partitions => [...partitions]))
    if (this.#metadataRefresh === null) void this.#lookUpLeaders()
  }

  #isAssigned(partition: number): boolean {
    return this.#assignment.get(this.#topicId)?.has(partition) ?? false
  }

  #refreshAfter(delayMs: number): void {
    if (this.#state === 'stopped') return
    this.#metadataRefresh ??= this.#options.cluster.clock.after(delayMs, () => void this.#lookUpLeaders())
  }

  async #lookUpLeaders(): Promise<void> {
    const { cluster, topic } = this.#options
    this.#metadataRefresh = 'running'
    try {
      cluster.forget()
      const metadata = await cluster.topic(topic)
      this.#metadataRefresh = null
      if (this.#state !== 'stopped') this.#assignToSessions(metadata)
    } catch (error) {
      this.#metadataRefresh = null
      this.#recover(error)
    }
  }

  /** Puts each partition that is assigned or has locks into its leader's session. */
  #assignToSessions({ topicId, partitions }: TopicMetadata): void {
    this.#refreshedMs = this.#nowMs()
    if (topicId !== this.#topicId) this.#changeTopic(topicId)
    const leaders = new Map(partitions.map(({ partitionIndex, leaderId }) => [partitionIndex, leaderId]))
    const assignedPartitions = this.#assignment.get(topicId) ?? []
    for (const partition of new Set([...assignedPartitions, ...this.#partitions.keys()])) {
      const locks = this.#locksOf(partition)
      const isNeeded = this.#isAssigned(partition) || !locks.isEmpty
      const leaderId = leaders.get(partition) ?? -1
      for (const [nodeId, session] of this.#sessions) if (nodeId !== leaderId) session.detach(locks)
      if (isNeeded && leaderId >= 0) this.#sessionOf(leaderId).partitions.set(partition, locks)
      else if (isNeeded) this.#awaitLeader(partition)
    }
    for (const [nodeId, session] of this.#sessions) {
      if (session.partitions.size > 0) continue
      session.destroy()
      this.#sessions.delete(nodeId)
    }
    // The coordinator and the metadata disagree while a topic is being recreated.
    if (this.#assignment.size > 0 && !this.#assignment.has(topicId)) this.#refreshAfter(DEFAULT_RETRY.pauseMsMax)
    this.#dispatch()
  }

  #awaitLeader(partition: number): void {
    const { topic, onRetry } = this.#options
    const detail = 'it has no leader, so its records wait until a broker with an in-sync replica is back'
    onRetry?.(new BrokerError(Errors.LEADER_NOT_AVAILABLE, `partition ${partition} of ${topic}`, detail))
    this.#refreshAfter(TICK_MS)
  }

  #changeTopic(topicId: string): void {
    for (const locks of this.#partitions.values()) locks.loseAll('the topic was deleted')
    for (const session of this.#sessions.values()) session.destroy()
    this.#partitions.clear()
    this.#sessions.clear()
    this.#topicId = topicId
  }

  #locksOf(partition: number): PartitionLocks {
    const { topic, onLockLost = () => {} } = this.#options
    const locks = this.#partitions.get(partition) ?? new PartitionLocks({ topic, partition, onLockLost })
    this.#partitions.set(partition, locks)
    return locks
  }

  #sessionOf(nodeId: number): ShareSession {
    const existingSession = this.#sessions.get(nodeId)
    if (existingSession !== undefined) return existingSession
    const session = new ShareSession({
      ...this.#context,
      nodeId,
      topicId: this.#topicId,
      isolatesSuspects: this.#options.isolatesSuspects ?? false,
      isAssigned: partition => this.#isAssigned(partition),
      locksOf: partition => this.#locksOf(partition),
      onAcquired: (locks, response, terms) => this.#deliver(locks, response, terms),
      onProgress: isFilled => {
        // A leader that returned MaxRecords may have more records. End the other leaders' long polls, so that the
        // capacity reserved for them can go to this leader.
        if (isFilled) for (const other of this.#sessions.values()) other.interrupt()
        this.#dispatchSoon()
      },
      onPartitionError: error => this.#recover(error),
      onFailure: error => {
        this.#sessions.delete(nodeId)
        this.#recover(error)
      }
    })
    this.#sessions.set(nodeId, session)
    return session
  }

  #deliver(locks: PartitionLocks, response: ShareFetchPartition, terms: LockTerms): number {
    const { topic, onDelivery, onRetry } = this.#options
    const deliveries: Delivery[] = []
    walkAcquired(response, {
      record: (record, deliveryCount, isSuspect) =>
        deliveries.push(this.#lock(locks, record, { deliveryCount, isSuspect }, terms)),
      gap: (first, last) => locks.acknowledgeRange(first, last, AcknowledgeType.gap),
      unreadable: (first, last, cause) => {
        locks.acknowledgeRange(first, last, AcknowledgeType.release)
        const range = `offsets ${first} to ${last} in partition ${locks.partition} of ${topic}`
        onRetry?.(new Error(`released ${range}, because a batch cannot be read: ${cause.message}`, { cause }))
      }
    })
    const isDetached = ![...this.#sessions.values()].some(({ partitions }) => partitions.has(locks.partition))
    if (isDetached) this.#refreshAfter(TICK_MS)
    this.#unacknowledgedCount += deliveries.length
    for (const delivery of deliveries) if (this.#state !== 'stopped') onDelivery(delivery)
    return deliveries.length
  }

  #lock(
    locks: PartitionLocks,
    record: BatchRecord,
    { deliveryCount, isSuspect }: Pick<Delivery, 'deliveryCount' | 'isSuspect'>,
    terms: LockTerms
  ): Delivery {
    let isAcknowledged = false
    const { offset, timestamp, key, value, headers } = record
    const acknowledge: Delivery['acknowledge'] = (outcome, details) => {
      assert(!isAcknowledged, 'a delivery is acknowledged once')
      isAcknowledged = true
      this.#unacknowledgedCount--
      this.#dispatchSoon()
      this.#flushIfBlocked()
      return locks.acknowledge(lock, outcome, group.hasJobControl ? details : undefined)
    }
    const { sinceMs, durationMs, canRenew, canGiveBack, group } = terms
    const { partition } = locks
    const delivery: Delivery = {
      partition,
      offset,
      timestamp,
      key,
      value,
      headers,
      deliveryCount,
      canGiveBack,
      isSuspect,
      group,
      isLocked: () => locks.isLocked(lock, this.#nowMs()),
      isolate: () => this.#isolate(locks, lock),
      acknowledge
    }
    const lock: Lock = {
      delivery,
      sinceMs,
      durationMs,
      canRenew,
      isRenewing: false,
      settle: null,
      isSettling: false,
      lost: null
    }
    locks.add(lock)
    return delivery
  }

  async #isolate(locks: PartitionLocks, lock: Lock): Promise<void> {
    await this.#waitUntil(() => !this.#hasUnsettled)
    const confirmation = locks.isolate(lock)
    this.#dispatchSoon()
    return confirmation
  }

  /**
   * Sends renewals and outcomes without waiting for the end of the event loop turn. Handlers can block one after
   * another in a single turn, for longer than a lock lasts.
   */
  #flushIfBlocked(): void {
    const nowMs = this.#nowMs()
    if (nowMs - this.#tickedMs < BLOCKED_MS) return
    this.#tickedMs = nowMs
    microtask(() => {
      for (const locks of this.#partitions.values()) locks.renewAll()
      for (const session of this.#sessions.values()) {
        session.flush('renewals', BLOCKED_IN_FLIGHT_MAX)
        session.flush('outcomes', BLOCKED_IN_FLIGHT_MAX)
      }
    })
  }

  #tick(): void {
    const { clock } = this.#options.cluster
    const nowMs = this.#nowMs()
    this.#flushIfBlocked()
    this.#tickedMs = nowMs
    this.#tickTimer = clock.after(TICK_MS, () => this.#tick())
    // Timers run before sockets are read, so first read the responses that have arrived by `nowMs`.
    nextTurn(clock, () => this.#checkDeadlines(nowMs))
  }

  #checkDeadlines(nowMs: number): void {
    const { cluster } = this.#options
    for (const locks of this.#partitions.values()) locks.tick(nowMs)
    for (const session of this.#sessions.values()) {
      const connection = session.overdueConnection(nowMs)
      if (connection === null) continue
      cluster.avoid(connection.address)
      this.#refreshAfter(TICK_MS)
    }
    if (this.#topicId !== '' && nowMs - this.#refreshedMs > METADATA_AGE_MS) this.#refreshAfter(0)
    this.#dispatch()
  }

  /** Defers sending to the end of the event loop turn, so that the turn's acknowledgements share one request. */
  #dispatchSoon(): void {
    if (this.#isDispatchDue) return
    this.#isDispatchDue = true
    nextTurn(this.#options.cluster.clock, () => {
      this.#isDispatchDue = false
      this.#dispatch()
    })
  }

  #dispatch(): void {
    if (this.#state === 'stopped') return
    const sessions = [...this.#sessions.values()].filter(session => session.isOpen)
    for (const session of sessions) session.flush('renewals')
    const freeCapacity = this.#state === 'running' ? this.#options.capacity() - this.#unacknowledgedCount : 0
    const sources = sessions.filter(session => session.hasAssigned || session.reservedRecords > 0)
    for (const [session, grant] of grantFetches(sources, freeCapacity, this.#nowMs())) session.fetch(grant)
    for (const session of sessions) {
      session.flush('outcomes')
      if (session.reservedRecords > freeCapacity) session.interrupt()
    }
    this.#wakeWaiters()
  }

  #waitUntil(isMet: () => boolean): Promise<void> {
    return new Promise(resolve => {
      this.#waiters.set(isMet, resolve)
      this.#wakeWaiters()
    })
  }

  #wakeWaiters(): void {
    for (const [isMet, resolve] of this.#waiters) {
      if (this.#state !== 'stopped' && !isMet()) continue
      this.#waiters.delete(isMet)
      resolve()
    }
  }

  #nowMs(): number {
    return this.#options.cluster.clock.monotonicMs()
  }
}
