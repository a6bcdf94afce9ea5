// The leader's side of one follower broker's fetch session.

import { type ByteSource, type Clock, isFaultAt, mark, type Timer } from '@streambus/base'
import { afterTurn } from '@streambus/base/scheduling'
import { type ErrorName, Errors, type FetchRequest, type FetchResponse, type Input } from '@streambus/protocol'
import { isUnreadable, type ReadOptions, type ReadResult } from '@streambus/storage-log'
import type { FollowerContact } from '../isr-tracker.ts'
import type { Leadership, LogEndWatcher } from '../leadership.ts'
import { gapEnd } from '../log-gaps.ts'
import type { Replica } from '../replica.ts'
import type { ReplicaManager } from '../replica-manager.ts'
import type { ReplicationReporter } from '../replication-reporter.ts'
import type { FollowedPartition } from './follower-fetch-state.ts'
import { PartitionMap } from './partition-map.ts'
import { HIGH_WATERMARK_DELAY_MS, type PushConnection } from './push-connection.ts'
import { NO_RECORDS, type SubscribeMessage } from './push-messages.ts'
import { PushStream, purgeStateOf } from './push-stream.ts'

const WAIT_MS_MAX = 30_000
/** A follower sends no request while a response arrives. Its link is assumed to carry at least this rate. */
const BYTES_PER_MS_MIN = 16

type Response = Input<FetchResponse>
type PartitionResponse = Response['responses'][number]['partitions'][number]

export interface SessionHost {
  readonly clock: Clock
  readonly partitions: Pick<ReplicaManager, 'leaderById'>
  readonly reporter: Pick<ReplicationReporter, 'bytesOut' | 'replicated'>
  /** The leader cannot read the replica's log. */
  readonly onStorageError: (replica: Replica, error: Error) => void
}

/** The part of the request context that building a response needs. */
export interface ResponseContext {
  /** Connections are numbered in the order in which they were accepted. */
  readonly session?: { readonly connectionId: number }
  /** How many bytes of records may be read into memory now. */
  readonly bytesAtOnce: number
  /** `run` is called when the response has been written to the socket. */
  afterWrite(run: () => void): void
  /** Called when a delayed request resumes. */
  unpark(): void
  /** Closes the connection after the response. */
  endConnection?(detail: string): void
}

interface DelayedFetch {
  readonly request: FetchRequest
  readonly context: ResponseContext
  readonly timer: Timer
  readonly resolve: (response: Response) => void
}

/**
 * Partitions are examined only when they change. After the leader has sent a partition's records, it omits that
 * partition until the follower requests the next offset, which confirms that the follower has fsynced them.
 */
export class FollowerSession implements FollowerContact {
  readonly id: number
  readonly brokerId: number
  readonly brokerEpoch: number
  /** The connection that started the session. */
  readonly connectionId: number
  lastContactMs: number
  /** The session epoch of the next request. */
  nextEpoch = 1
  readonly #host: SessionHost
  readonly #partitions = new PartitionMap<SessionPartition>()
  /** Partitions with something to send, longest waiting first. */
  readonly #readyPartitions = new Set<SessionPartition>()
  #delayedFetch: DelayedFetch | null = null
  #isResponding = false
  /** Partitions whose follower does not know the current high watermark or log start. */
  readonly #stalePartitions = new Set<SessionPartition>()
  #staleTimer: Timer | null = null

  constructor(host: SessionHost, identity: Pick<FollowerSession, 'id' | 'brokerId' | 'brokerEpoch' | 'connectionId'>) {
    this.#host = host
    this.id = identity.id
    this.brokerId = identity.brokerId
    this.brokerEpoch = identity.brokerEpoch
    this.connectionId = identity.connectionId
    this.lastContactMs = host.clock.monotonicMs()
  }

  request(request: FetchRequest, context: ResponseContext): Response | Promise<Response> {
    this.lastContactMs = this.#host.clock.monotonicMs()
    this.#completeDelayedFetch()
    for (const { topicId, partitions } of request.forgottenTopicsData) {
      for (const index of partitions) this.#removePartition(topicId, index)
    }
    for (const { topicId, partitions } of request.topics) {
      for (const requested of partitions) this.#updatePartition(topicId, requested, request.sessionEpoch)
    }
    if (this.#readyPartitions.size > 0 || request.maxWaitMs <= 0) return this.#respond(request, context)
    return new Promise(resolve => {
      const waitMs = Math.min(request.maxWaitMs, WAIT_MS_MAX)
      const timer = this.#host.clock.after(waitMs, () => this.#completeDelayedFetch())
      this.#delayedFetch = { request, context, timer, resolve }
    })
  }

  /** Starts a push stream. Returns false if the follower has listed the partition in a newer request. */
  subscribe(connection: PushConnection, message: SubscribeMessage): boolean {
    const partition = this.#partitions.get(message.topicId, message.index)
    if (message.sessionId !== this.id || partition?.sessionEpoch !== message.sessionEpoch) return false
    return partition.subscribe(connection, message, this.#host.reporter)
  }

  /** The follower has started a new session, or this broker is shutting down. */
  close(): void {
    this.#staleTimer?.cancel()
    for (const partition of this.#partitions.values()) partition.end()
    this.#readyPartitions.clear()
    this.#completeDelayedFetch()
  }

  /** Responds after this event loop turn, so that all its changes share the response. */
  ready(partition: SessionPartition): void {
    this.#readyPartitions.add(partition)
    if (this.#delayedFetch === null || this.#isResponding) return
    this.#isResponding = true
    afterTurn(this.#host.clock, () => {
      this.#isResponding = false
      if (this.#readyPartitions.size > 0) this.#completeDelayedFetch()
    })
  }

  /** Sends the new high watermark with the next response, or after HIGH_WATERMARK_DELAY_MS. */
  committed(partition: SessionPartition): void {
    this.#stalePartitions.add(partition)
    this.#staleTimer ??= this.#host.clock.after(HIGH_WATERMARK_DELAY_MS, () => {
      this.#markStaleAsReady()
      if (this.#readyPartitions.size > 0) this.#completeDelayedFetch()
    })
  }

  /** The monotonic time until which the follower may still be receiving records, so that no request is expected. */
  get busyUntilMs(): number {
    let bytes = 0
    for (const partition of this.#partitions.values()) bytes += partition.sentBytes
    return this.lastContactMs + Math.min(bytes / BYTES_PER_MS_MIN, WAIT_MS_MAX)
  }

  get nowMs(): number {
    return this.#host.clock.monotonicMs()
  }

  /** Reports the replication latency of a batch that was appended at `sinceMs`. */
  replicated(sinceMs: number): void {
    this.#host.reporter.replicated(this.nowMs - sinceMs)
  }

  #markStaleAsReady(): void {
    this.#staleTimer?.cancel()
    this.#staleTimer = null
    for (const partition of this.#stalePartitions) if (partition.hasUpdates) this.#readyPartitions.add(partition)
    this.#stalePartitions.clear()
  }

  #updatePartition(topicId: string, requested: FollowedPartition, sessionEpoch: number): void {
    let partition = this.#partitions.get(topicId, requested.partition)
    if (partition === undefined) {
      partition = new SessionPartition(this, topicId, requested.partition)
      this.#partitions.set(topicId, requested.partition, partition)
    }
    this.#readyPartitions.delete(partition)
    partition.sessionEpoch = sessionEpoch
    const leader = this.#host.partitions.leaderById(topicId, requested.partition, requested.currentLeaderEpoch)
    if (partition.onRequest(requested, leader)) this.#readyPartitions.add(partition)
    else if (partition.hasUpdates) this.committed(partition)
  }

  #removePartition(topicId: string, index: number): void {
    const partition = this.#partitions.get(topicId, index)
    if (partition === undefined) return
    partition.leadership?.inSync?.markStuck(this.brokerId)
    partition.end()
    this.#readyPartitions.delete(partition)
    this.#partitions.delete(topicId, index)
  }

  #completeDelayedFetch(): void {
    const delayedFetch = this.#delayedFetch
    if (delayedFetch === null) return
    this.#delayedFetch = null
    delayedFetch.timer.cancel()
    delayedFetch.context.unpark()
    delayedFetch.resolve(this.#respond(delayedFetch.request, delayedFetch.context))
  }

  #respond(request: FetchRequest, context: ResponseContext): Response {
    this.#markStaleAsReady()
    const reads: ReadResult[] = []
    const byTopic = new Map<string, PartitionResponse[]>()
    let leftBytes = request.maxBytes
    for (const partition of this.#readyPartitions) {
      // The remaining partitions go first in the next response.
      if (reads.length > 0 && leftBytes <= 0) break
      const bytesAtOnce = Math.max(0, context.bytesAtOnce - request.maxBytes + leftBytes)
      const result = this.#read(partition, { bytesMax: leftBytes, minOneBatch: reads.length === 0, bytesAtOnce })
      if (result === null) continue
      this.#readyPartitions.delete(partition)
      if (result.read !== null) {
        reads.push(result.read)
        leftBytes -= result.read.bytes
        this.#host.reporter.bytesOut(result.read.bytes, partition.leadership?.inSync?.isAdding(this.brokerId) === true)
      }
      const responses = byTopic.get(partition.topicId)
      if (responses === undefined) byTopic.set(partition.topicId, [result.response])
      else responses.push(result.response)
    }
    if (reads.length > 0) context.afterWrite(() => reads.forEach(read => read.release()))
    const responses = [...byTopic].map(([topicId, partitions]) => ({ topicId, partitions }))
    return { errorCode: Errors.NONE.code, sessionId: this.id, responses }
  }

  #read(partition: SessionPartition, limits: ReadLimits): PartitionResult | null {
    try {
      return partition.read(limits)
    } catch (error) {
      const { leadership } = partition
      if (!isUnreadable(error) || leadership === null) throw error
      this.#host.onStorageError(leadership.replica, error)
      return { response: partition.errorResponse('KAFKA_STORAGE_ERROR'), read: null }
    }
  }
}

interface PartitionResult {
  readonly response: PartitionResponse
  readonly read: ReadResult | null
}

type ReadLimits = Required<Pick<ReadOptions, 'bytesMax' | 'minOneBatch' | 'bytesAtOnce'>>

/** The end of the compaction gap at `offset`. Records lost from the disk do not count as part of the gap. */
function gapEndBeforeLoss({ log }: Replica, offset: number): number {
  const lostRange = log.lostRanges.find(range => range.untilOffset > offset)
  return Math.min(gapEnd(log, offset), Math.max(offset, lostRange?.fromOffset ?? log.logEndOffset))
}

/** One partition of a fetch session, with the follower's latest request for it. */
class SessionPartition implements LogEndWatcher {
  readonly topicId: string
  readonly index: number
  /** Null if this broker cannot serve the partition; `#error` then has the reason. */
  leadership: Leadership | null = null
  /** The size of the last response, until the follower requests more. */
  sentBytes = 0
  /** The session epoch of the last request that listed this partition. */
  sessionEpoch = 0
  readonly #session: FollowerSession
  /** The push stream that has continued the last response. It stays here after its end, until the next request. */
  #stream: PushStream | null = null
  #requested: FollowedPartition | null = null
  #error: ErrorName = 'NONE'
  /** The follower has requested this partition and has not received records since. */
  #isRequested = false
  /** The fetch offset of the last response, if that had records; otherwise −1. */
  #sentOffset = -1
  /** The offset after those records. */
  #sentEndOffset = -1
  #sentHighWatermark = -1
  #sentLogStart = -1
  /** The ticks since the last request at which the follower had not reported that log start. */
  #logStartTicks = 0
  /** The append time and end offset of the first batch that the follower lacks. The time is −1 if it is caught up. */
  #appendedMs = -1
  #appendedOffset = 0

  constructor(session: FollowerSession, topicId: string, index: number) {
    this.#session = session
    this.topicId = topicId
    this.index = index
  }

  /** Handles the follower's request for this partition. Returns true if there is something to send immediately. */
  onRequest(requested: FollowedPartition, leader: Leadership | ErrorName): boolean {
    this.#stream?.end()
    this.#stream = null
    this.#requested = requested
    this.#isRequested = true
    if (requested.fetchOffset === this.#sentOffset) {
      mark('a follower does not append what it was sent')
      // The follower repeats an offset, so either its disk is failing or the leader sent a corrupt batch.
      this.leadership?.inSync?.markStuck(this.#session.brokerId)
      this.leadership?.replica.log.distrust()
    }
    this.#sentOffset = -1
    this.sentBytes = 0
    this.#sentHighWatermark = requested.highWatermark
    this.#sentLogStart = requested.logStartOffset
    this.#logStartTicks = 0
    const leadership = typeof leader === 'string' ? null : leader
    if (leadership !== this.leadership) {
      this.end()
      this.leadership = leadership
      leadership?.watchLogEnd(this)
    }
    this.#error = typeof leader === 'string' ? leader : this.#evaluate(leader, requested)
    return this.#error !== 'NONE' || this.#hasRecords || this.#divergence() !== null
  }

  /** Returns false unless the follower has appended exactly the last response, and this broker still leads. */
  subscribe(connection: PushConnection, message: SubscribeMessage, reporter: SessionHost['reporter']): boolean {
    const leadership = this.leadership
    const session = this.#session
    const requested = this.#requested
    if (leadership?.endedBy !== null || requested === null) return false
    if (this.#sentOffset < 0 || message.logEndOffset !== this.#sentEndOffset) return false
    const onAcknowledged = (offset: number): void => {
      session.lastContactMs = session.nowMs
      this.#acknowledge(leadership, offset, requested.logStartOffset)
    }
    this.#sentOffset = -1
    this.sentBytes = 0
    this.#stream = new PushStream(connection, message, { leadership, session, requested, reporter, onAcknowledged })
    return true
  }

  get hasUpdates(): boolean {
    if (!this.#isRequested || this.leadership === null) return false
    const { highWatermark, sharedLogStart } = this.leadership.replica
    return highWatermark > this.#sentHighWatermark || sharedLogStart > this.#sentLogStart
  }

  appended(batch: Buffer | null): void {
    this.#stream?.appended(batch)
    if (this.#appendedMs < 0) {
      this.#appendedMs = this.#session.nowMs
      this.#appendedOffset = this.leadership?.replica.log.logEndOffset ?? 0
    }
    if (this.#isRequested) this.#session.ready(this)
  }

  committed(): void {
    this.#stream?.committed()
    if (this.#isRequested) this.#session.committed(this)
  }

  tick(): void {
    this.#checkUnconfirmed()
    this.#checkLogStart()
  }

  /**
   * A follower whose fsync hangs keeps its session alive with other partitions. It counts as stuck only once a minimum
   * ISR has confirmed the same records, so that slow disks on all followers do not make writes fail.
   */
  #checkUnconfirmed(): void {
    const sentOffset = this.#stream?.unconfirmedOffset ?? this.#sentOffset
    if (sentOffset < 0 || this.leadership?.inSync == null) return
    const { inSync, minInSync, replica } = this.leadership
    // Until the leader's own fsync completes, a smaller ISR would commit nothing sooner.
    if (replica.settings.flushPolicy !== 'os' && replica.log.durableEndOffset <= sentOffset) return
    const ahead = inSync.members.filter(brokerId => inSync.followerEndOffset(brokerId) > sentOffset)
    if (ahead.length + 1 >= minInSync) inSync.markStuck(this.#session.brokerId)
  }

  /**
   * Prompts a new fetch from a follower that has not reported the new log start, because it runs an older release or
   * its disk was stalled.
   */
  #checkLogStart(): void {
    const logStartOffset = this.leadership?.replica.sharedLogStart ?? 0
    if (!this.#isRequested || this.#error !== 'NONE' || this.#sentLogStart < logStartOffset) return
    if (this.#requested === null || this.#requested.logStartOffset >= logStartOffset) return
    // At the first tick, the follower may still be fsyncing the log start, and an error would make it back off.
    if (this.#logStartTicks++ === 0) return
    mark('a leader asks a follower for its log start again')
    this.#error = 'OFFSET_NOT_AVAILABLE'
    this.#session.ready(this)
  }

  ended(): void {
    this.#stream?.end()
    this.#error = this.leadership?.endedBy ?? 'NOT_LEADER_OR_FOLLOWER'
    if (this.#isRequested) this.#session.ready(this)
  }

  end(): void {
    this.#stream?.end()
    this.leadership?.unwatchLogEnd(this)
    this.leadership = null
  }

  /** Builds the partition's response, or returns null if its records do not fit. Rethrows read errors. */
  read(limits: ReadLimits): PartitionResult | null {
    const { leadership } = this
    const requested = this.#requested
    if (leadership === null || requested === null || this.#error !== 'NONE') {
      return { response: this.errorResponse(this.#error), read: null }
    }
    const divergingEpoch = this.#divergence()
    if (divergingEpoch !== null) {
      const gap = { divergingGapEnd: gapEndBeforeLoss(leadership.replica, divergingEpoch.endOffset) }
      this.#isRequested = false
      return { response: { ...this.#respond('NONE', NO_RECORDS), divergingEpoch, compaction: gap }, read: null }
    }
    const compaction = purgeStateOf(leadership.replica)
    const purgeState = compaction && { compaction }
    if (!this.#hasRecords) return { response: Object.assign(this.#respond('NONE', NO_RECORDS), purgeState), read: null }
    const { replica } = leadership
    // The records were deleted while they waited for space in a response.
    if (requested.fetchOffset < replica.sharedLogStart)
      return { response: this.errorResponse('OFFSET_OUT_OF_RANGE'), read: null }
    const read = replica.read({
      fromOffset: requested.fetchOffset,
      untilOffset: replica.log.logEndOffset,
      bytesMax: isFaultAt('a leader sends one batch') ? 1 : Math.min(limits.bytesMax, requested.partitionMaxBytes),
      minOneBatch: limits.minOneBatch,
      bytesAtOnce: limits.bytesAtOnce
    })
    if (read.buffer === null) return null
    this.#sentOffset = requested.fetchOffset
    this.#sentEndOffset = read.nextOffset
    this.sentBytes = read.bytes
    this.#isRequested = false
    return { response: Object.assign(this.#respond('NONE', read.late ?? read.buffer), purgeState), read }
  }

  errorResponse(error: ErrorName): PartitionResponse {
    this.#isRequested = false
    return this.#respond(error, NO_RECORDS)
  }

  get #hasRecords(): boolean {
    return this.#requested !== null && (this.leadership?.replica.log.logEndOffset ?? 0) > this.#requested.fetchOffset
  }

  /** Validates the fetch offset, and records it as acknowledged if the follower's log is a prefix of the leader's. */
  #evaluate(leader: Leadership, requested: FollowedPartition): ErrorName {
    const { fetchOffset } = requested
    if (this.#divergence() !== null) return 'NONE'
    const { sharedLogStart, highWatermark, log } = leader.replica
    if (fetchOffset < sharedLogStart || fetchOffset > log.logEndOffset) return 'OFFSET_OUT_OF_RANGE'
    if (this.#maySkipReusedOffsets(leader, requested)) {
      mark('an empty follower fetches after an unclean election')
      if (leader.inSync?.isRegistered(this.#session) === false) return 'OFFSET_NOT_AVAILABLE'
      const { brokerId, brokerEpoch } = this.#session
      if (leader.inSync?.isUnconfirmed(brokerId, brokerEpoch, fetchOffset < highWatermark)) return 'OFFSET_OUT_OF_RANGE'
    }
    return this.#acknowledge(leader, fetchOffset, requested.logStartOffset) ? 'NONE' : 'UNKNOWN_TOPIC_OR_PARTITION'
  }

  /** Records that the follower has fsynced all records below `offset`. Returns false if it is not a replica. */
  #acknowledge(leader: Leadership, offset: number, logStartOffset: number): boolean {
    if (!leader.onFollowerFetch(this.#session, offset, logStartOffset)) return false
    if (this.#appendedMs >= 0 && offset >= this.#appendedOffset) {
      this.#session.replicated(this.#appendedMs)
      this.#appendedMs = -1
    }
    return true
  }

  /**
   * A follower's empty log has no epoch that could show a divergence. After an unclean election, the leader may have
   * new records at offsets that the follower has deleted, so the follower must restart at the leader's log start.
   */
  #maySkipReusedOffsets({ replica }: Leadership, { fetchOffset, lastFetchedEpoch }: FollowedPartition): boolean {
    return lastFetchedEpoch < 0 && replica.uncleanEpoch >= 0 && fetchOffset > replica.sharedLogStart
  }

  /**
   * The end of the follower's last epoch in the leader's log, if the logs diverge before the fetch offset (KIP-279).
   */
  #divergence(): { readonly epoch: number; readonly endOffset: number } | null {
    const requested = this.#requested
    if (this.leadership === null || requested === null || requested.lastFetchedEpoch < 0) return null
    const { epoch, endOffset } = this.leadership.replica.log.endOffsetForEpoch(requested.lastFetchedEpoch)
    return epoch < requested.lastFetchedEpoch || endOffset < requested.fetchOffset ? { epoch, endOffset } : null
  }

  #respond(error: ErrorName, records: Buffer | ByteSource): PartitionResponse {
    const replica = this.leadership?.replica
    this.#sentHighWatermark = replica?.highWatermark ?? -1
    this.#sentLogStart = replica?.sharedLogStart ?? -1
    return {
      partitionIndex: this.index,
      errorCode: Errors[error].code,
      highWatermark: this.#sentHighWatermark,
      lastStableOffset: replica?.lastStableOffset ?? -1,
      logStartOffset: this.#sentLogStart,
      isOutsideIsr: this.leadership?.inSync?.members.includes(this.#session.brokerId) === false,
      abortedTransactions: null,
      records
    }
  }
}
