// A share partition on its leader: connects the delivery state machine to the clock, the log and the coordinator.
import { ageMs, type Clock, type Prng, type Timer } from '@streambus/base'
import { afterTurn, runSliced } from '@streambus/base/scheduling'
import { AcknowledgeType } from '@streambus/protocol'
import { isUnreadable } from '@streambus/storage-log'
import { holdsBackRecords, keepsLocks, type ShareGroupSettings } from '../config/share-group.ts'
import type { PageQuery } from '../coordinator/group/finished-jobs/job-page.ts'
import { randomUuid } from '../metadata/uuid.ts'
import type { Span } from '../partition-access/backlog/evidence.ts'
import { DataAccessError } from '../partition-access/partition-access.ts'
import { epochEnd, isLoading, offsetForTimestamp, whenLoaded } from '../replica/across-tiers.ts'
import type { Leadership } from '../replica/leadership.ts'
import { RemoteMiss } from '../replica/remote-tier.ts'
import type { Replica } from '../replica/replica.ts'
import type { SharePartitionId, ShareProgress } from '../rpc/share-state.ts'
import { type AcknowledgementBatch, acknowledge, type ShareError } from './acknowledge.ts'
import type { DeadLetterSink } from './dead-letter.ts'
import { DeadLetterRelay } from './dead-letter-relay.ts'
import { DeliveryState, type DeliveryTime } from './delivery-state.ts'
import { type AcquireRequest, type Acquisition, Dispatcher } from './dispatcher.ts'
import {
  type ListedRecord,
  type MoveResult,
  READING_AHEAD,
  RecordControl,
  type RecordStatus
} from './record-control.ts'
import type { RecordPage } from './record-page.ts'
import { ShareLogReader, type WindowCache } from './share-log-reader.ts'
import type { SharePartitionReporter, SharePartitionStats, ShareReporter } from './share-reporter.ts'
import type { StateStore } from './state-client.ts'
import { StateWriter } from './state-writer.ts'

/** The maximum interval between checks of the wall clock and the settings. */
const TICK_MS = 5_000
/** The same interval while a paused queue has members, so that they resume soon. */
const PAUSED_TICK_MS = 250
/**
 * While members wait, the state is written to the coordinator at this interval. The write fails if the group's offsets
 * were reset, which is how the leader learns of it.
 */
const OWNERSHIP_CHECK_MS = 5_000
/** If the wall clock steps back by more than this, the state is reloaded, which caps the pending retry backoffs. */
const CLOCK_STEP_MS_MAX = 60_000
/** An unused share partition is unloaded after this time. */
const IDLE_MS_MAX = 120_000
/** How long loading, `inspect`, `cancel` and `move` wait for remote data. */
const REMOTE_WAIT_MS = 10_000
/** By default, `stats` reads ahead in the log until this many records are available. */
const READ_AHEAD_RECORDS = 1_000

export interface SharePartitionOptions {
  readonly id: SharePartitionId
  readonly leadership: Leadership
  readonly clock: Clock
  readonly prng: Prng
  readonly store: StateStore
  readonly cache: WindowCache
  readonly deadLetters: DeadLetterSink
  readonly reporter: ShareReporter
  readonly settingsOf: (groupId: string) => ShareGroupSettings
  /** Whether the cluster has reached JOB_CONTROL_VERSION. */
  readonly hasJobControl: () => boolean
  readonly writeBytesMax: () => number
  readonly onClosed: () => void
}

/** A delayed ShareFetch request that is waiting for records. */
export interface ShareFetchWaiter {
  /** Called when the share partition may have records, or has closed. */
  wake(partition: SharePartition): void
}

/**
 * Changes apply in memory at once, and responses wait for `commit`. Nothing is ever undone: if a write fails, the share
 * partition closes, and the next request loads a new one.
 */
export class SharePartition {
  /** Resolves when the share partition is loaded or closed. */
  readonly settled: Promise<void>
  /** The share sessions that fetch this partition, one per member. */
  readonly sessions = new Set<object>()
  readonly #options: SharePartitionOptions
  readonly #ownerId: string
  readonly #reporter: SharePartitionReporter
  readonly #delivery: DeliveryState
  readonly #log: ShareLogReader
  readonly #dispatcher: Dispatcher
  readonly #control: RecordControl
  readonly #relay: DeadLetterRelay
  /** The delayed ShareFetch requests, oldest first. */
  readonly #waiters = new Set<ShareFetchWaiter>()
  #settings: ShareGroupSettings
  /** Writes state changes to the coordinator; null until the state is loaded. */
  #writer: StateWriter | null = null
  #closedBy: ShareError | null = null
  #timer: Timer | null = null
  #timerMs = Number.POSITIVE_INFINITY
  #isWakeScheduled = false
  #hasHadMember = false
  /** The number of available records at which reading ahead for statistics ends; 0 while not reading ahead. */
  #readAheadTarget = 0
  #lastCommitMs = 0
  #lastUsedMs: number

  constructor(options: SharePartitionOptions) {
    const { id, leadership, clock, prng, hasJobControl, writeBytesMax } = options
    const { replica } = leadership
    const name = { groupId: id.groupId, topic: replica.topic, partition: id.partition }
    const reporter = options.reporter.opened(name)
    const settings = (): ShareGroupSettings => this.#settings
    const stateOptions = { settings, hasJobControl, writeBytesMax, prng, reporter }
    const delivery = new DeliveryState(stateOptions)
    const log = new ShareLogReader(replica, options.cache)
    this.#options = options
    this.#ownerId = randomUuid(prng)
    this.#reporter = reporter
    this.#delivery = delivery
    this.#log = log
    this.#settings = options.settingsOf(id.groupId)
    this.#lastUsedMs = clock.monotonicMs()
    const context = { ...stateOptions, name, delivery, log, replica, clock }
    this.#dispatcher = new Dispatcher(context)
    const isHighWatermarkCurrent = (): boolean => leadership.isHighWatermarkCurrent
    this.#control = new RecordControl({ ...context, isHighWatermarkCurrent }, this.#dispatcher)
    this.#relay = new DeadLetterRelay({
      ...context,
      sink: options.deadLetters,
      commit: async () => (await this.commit()) === null,
      onRelayed: () => this.catchUp()
    })
    leadership.watch(this)
    this.settled = this.#load()
  }

  get leadership(): Leadership {
    return this.#options.leadership
  }

  get isLoading(): boolean {
    return this.#writer === null && this.#closedBy === null
  }

  /** The error for requests that still use this share partition; null while it is open. */
  get closedBy(): ShareError | null {
    return this.#closedBy
  }

  /**
   * Also writes the state to the coordinator, which fails if the group's offsets were reset before the member joined.
   */
  addSession(session: object): void {
    this.sessions.add(session)
    this.#hasHadMember = true
    if (this.#writer !== null) void this.commit()
  }

  /** Estimates the bytes that a fetch could get. Infinity if records are already available, or the size is unknown. */
  bytesAvailable(): number {
    if (!this.#advance()) return 0
    const { nextOffset, availableCount } = this.#delivery
    const { endOffset } = this.#dispatcher
    const { log } = this.leadership.replica
    if (availableCount > 0 || nextOffset < Math.max(log.activeSegment.baseOffset, log.logStartOffset))
      return Number.POSITIVE_INFINITY
    const bytes = nextOffset < endOffset ? this.#tryRead(() => log.bytesBetween(nextOffset, endOffset)) : 0
    return typeof bytes === 'number' ? bytes : Number.POSITIVE_INFINITY
  }

  /** The acquired records must not be sent before `commit` has succeeded. */
  acquire(request: AcquireRequest): Acquisition | ShareError | null {
    if (!this.#advance()) return this.#closedBy
    const dispatcher = this.#dispatcher
    const memberCount = Math.max(1, this.sessions.size)
    const acquisition = dispatcher.mayAcquire ? this.#tryRead(() => dispatcher.acquire(request, memberCount)) : null
    if (acquisition !== null && 'count' in acquisition) {
      this.#reporter.delivered(acquisition.count)
      this.leadership.replica.reporter.consumed(acquisition.count, acquisition.records.length, -1)
    } else if (this.#delivery.now.monotonicMs - this.#lastCommitMs >= OWNERSHIP_CHECK_MS) void this.commit()
    this.#onStateChanged()
    return acquisition
  }

  /** Call only after loading. Success must not be reported before `commit` has succeeded. */
  acknowledge(memberHash: number, batches: readonly AcknowledgementBatch[]): ShareError | null {
    if (!this.#advance()) return this.#closedBy
    const hasRenewal = batches.some(({ acknowledgeTypes }) => acknowledgeTypes.includes(AcknowledgeType.renew))
    if (hasRenewal && !this.#settings.isRenewEnabled) {
      return { errorName: 'INVALID_RECORD_STATE', message: 'share.renew.acknowledge.enable is false for this group' }
    }
    const error = acknowledge(this.#delivery, memberHash, batches, (offset, delayMs) =>
      this.#retryError(offset, delayMs)
    )
    this.#onStateChanged()
    return error
  }

  /**
   * The committed state of the record at `offset`; null unless the group has an unfinished record there.
   * Waits for loading. Rejects with DataAccessError.
   */
  inspect(offset: number): Promise<RecordStatus | null> {
    return this.#runCommitted(() => this.#control.inspect(offset))
  }

  /** One step of a listing of the committed state. Waits for loading. Rejects with DataAccessError. */
  list(span: Span, query: PageQuery): Promise<RecordPage<ListedRecord>> {
    return this.#runCommitted(() => this.#control.list(span, query))
  }

  /**
   * Resolves with true once it is committed that no member will start the record, and with false if a member holds or
   * may hold it, or it is finished or unknown. Waits for loading. Rejects with DataAccessError: UNSUPPORTED_VERSION,
   * POLICY_VIOLATION if the leader cannot read that far ahead, or a retriable error, which leaves the outcome open.
   */
  cancel(offset: number, clientId: string | null = null): Promise<boolean> {
    return this.#runCommitted(() => this.#control.cancel(offset, clientId))
  }

  /**
   * Changes the record's due time, and resolves once that is committed. Rejects as `cancel` does, and with
   * INVALID_TIMESTAMP if retention could delete the record before that time.
   */
  move(offset: number, runAtMs: number): Promise<MoveResult> {
    return this.#runCommitted(() => this.#control.move(offset, runAtMs))
  }

  /** Call only after loading. An upper bound, because not every unread offset has a record. */
  get unfinishedCountMax(): number {
    const { table, nextOffset } = this.#delivery
    return table.size + Math.max(0, this.leadership.replica.log.logEndOffset - nextOffset)
  }

  /**
   * Call only after loading. The first offset from `offset` on that is in flight or unread. That the offsets before it
   * are finished must not be reported before `commit` has succeeded.
   */
  firstUnfinished(offset: number): number {
    const { table, nextOffset, now } = this.#delivery
    this.#lastUsedMs = now.monotonicMs
    if (offset >= nextOffset) return offset
    const [first] = table.pageFrom(offset)
    table.trim()
    return first?.offset ?? nextOffset
  }

  releaseAll(memberHash: number, isDisconnect: boolean): void {
    if (!this.#advance() || (isDisconnect && keepsLocks(this.#settings))) return
    this.#delivery.releaseAll(memberHash)
    this.#onStateChanged()
  }

  /** Resolves with null when all changes so far are committed, and no other leader has loaded the state. */
  async commit(): Promise<ShareError | null> {
    if (this.#writer === null) return this.#closedBy
    this.#lastCommitMs = this.#delivery.now.monotonicMs
    const error = await this.#writer.commit()
    return error === null ? null : shareErrorOf(error)
  }

  /**
   * Call only after loading. Null if closed. If `ownerId`, the state's owner according to the coordinator, is not this
   * instance, a write first checks whether the loaded state is stale. If records can be delayed or blocked, starts to
   * read ahead until `readAheadRecords` are available.
   */
  async stats(ownerId: string | null, readAheadRecords = READ_AHEAD_RECORDS): Promise<SharePartitionStats | null> {
    if (ownerId !== this.#ownerId) await this.commit()
    if (!this.#advance()) return null
    this.#lastUsedMs = this.#delivery.now.monotonicMs
    if (holdsBackRecords(this.#settings)) this.#readAheadTarget = Math.max(this.#readAheadTarget, readAheadRecords)
    this.#readAhead()
    this.#onStateChanged()
    const { isHighWatermarkCurrent, replica } = this.leadership
    const isReadToEnd = isHighWatermarkCurrent && this.#delivery.nextOffset >= replica.clientHighWatermark
    return { ...this.#delivery.stats(), isReadingAhead: this.#readAheadTarget > 0, isReadToEnd }
  }

  wait(waiter: ShareFetchWaiter): void {
    this.#waiters.add(waiter)
    this.#scheduleWaiters()
  }

  stopWaiting(waiter: ShareFetchWaiter): void {
    this.#waiters.delete(waiter)
  }

  /** Called by the replica when an offset has moved, remote data has arrived, or the leadership has ended. */
  wake(): void {
    const { endedBy } = this.leadership
    if (endedBy === null) this.#scheduleWaiters()
    else this.close({ errorName: endedBy, message: null })
  }

  /** Processes expired locks and delays, and starts the resulting writes. */
  catchUp(): void {
    if (this.#advance()) this.#onStateChanged()
  }

  close(error: ShareError): void {
    if (this.#closedBy !== null) return
    this.#closedBy = error
    this.leadership.unwatch(this)
    this.#timer?.cancel()
    this.#relay.stop()
    this.#log.clear()
    this.#reporter.closed()
    this.#options.onClosed()
    this.#scheduleWaiters()
  }

  async #load(): Promise<void> {
    const { id, leadership, store, clock, writeBytesMax } = this.#options
    const owner = { ownerId: this.#ownerId, leaderEpoch: leadership.epoch }
    const delivery = this.#delivery
    try {
      const { progress: stored, pages, resetFromOffset } = await store.load({ ...id, ...owner })
      const { replica } = leadership
      // An offset reset cannot bring back the records that were finished and have since been deleted.
      const lowestOffset = Math.min(resetFromOffset ?? 0, replica.clientLogStart)
      const findResumeOffset = (): number | null =>
        this.#closedBy === null ? Math.max(lowestOffset, resumeOffset(replica, stored, this.#settings)) : null
      const nextOffset = await whenLoaded(clock, REMOTE_WAIT_MS, findResumeOffset)
      if (nextOffset === null) return
      delivery.advance(this.#now())
      await runSliced(clock, delivery.restore(pages, nextOffset, stored.startOffset))
      if (this.#closedBy !== null) return
      const onWritten = (error: Error | null): void => (error === null ? this.#scheduleWaiters() : this.#fail(error))
      const reset = { replica, resetFromOffset, isReadCommitted: this.#settings.isReadCommitted }
      this.#writer = new StateWriter({ id, ...owner, ...reset, delivery, store, stored, writeBytesMax, onWritten })
      this.#lastCommitMs = clock.monotonicMs()
      this.catchUp()
    } catch (error) {
      this.#fail(error as Error)
    }
  }

  /** Repeats `step` until it has a result. The commit after each step also proves that the state is not stale. */
  async #runCommitted<T>(step: () => T | typeof READING_AHEAD): Promise<T> {
    await this.settled
    const attempt = (): T | typeof READING_AHEAD => {
      if (!this.#advance()) throw accessErrorOf(this.#closedBy as ShareError)
      this.#lastUsedMs = this.#delivery.now.monotonicMs
      const result = step()
      this.#onStateChanged()
      return result
    }
    for (;;) {
      const result = await whenLoaded(this.#options.clock, REMOTE_WAIT_MS, attempt).catch((error: unknown) => {
        throw isUnreadable(error) ? accessErrorOf(shareErrorOf(error)) : error
      })
      const commitError = await this.commit()
      if (commitError !== null) throw accessErrorOf(commitError)
      if (result !== READING_AHEAD) return result
    }
  }

  /** While the record is being loaded from remote storage, returns an error that members retry. */
  #retryError(offset: number, delayMs: number): ShareError | null {
    try {
      return this.#control.retryError(offset, delayMs)
    } catch (error) {
      if (!isUnreadable(error)) throw error
      return shareErrorOf(error)
    }
  }

  #fail(error: Error): void {
    const isExpected = error instanceof DataAccessError && EXPECTED_ERRORS.has(error.errorName)
    if (this.#closedBy === null && !isExpected) this.#reporter.failed(error)
    this.close(shareErrorOf(error))
  }

  /** Runs a log read. Returns null while remote data is loading; its arrival wakes the waiters. */
  #tryRead<T>(read: () => T): T | ShareError | null {
    try {
      return read()
    } catch (error) {
      if (error instanceof RemoteMiss) error.notify(this)
      if (isLoading(error)) return null
      if (!isUnreadable(error)) throw error
      this.#reporter.failed(error)
      return shareErrorOf(error)
    }
  }

  #now(): DeliveryTime {
    const { clock } = this.#options
    return { wallMs: Math.floor(ageMs(clock.skips, 0, clock.wallMs())), monotonicMs: clock.monotonicMs() }
  }

  /** Applies the current settings, time and log start offset. Returns false while loading or closed. */
  #advance(): boolean {
    if (this.#writer === null || this.#closedBy !== null) return false
    const settings = this.#options.settingsOf(this.#options.id.groupId)
    const now = this.#now()
    if (
      settings.isKeyOrdered !== this.#settings.isKeyOrdered ||
      now.wallMs < this.#delivery.now.wallMs - CLOCK_STEP_MS_MAX
    ) {
      this.close(UNLOADED_ERROR)
      return false
    }
    this.#settings = settings
    this.#delivery.advance(now)
    this.#delivery.deleteBelow(this.leadership.replica.clientLogStart)
    if (settings.deadLetterTopic === null) this.#delivery.cancelDeadLetters()
    return true
  }

  /** Starts the writes, deliveries and timers that a state change requires. */
  #onStateChanged(): void {
    if (this.#writer?.hasChanges === true) void this.commit()
    // In a mirrored topic, the source cluster writes the dead letters until the group has had a member here.
    if (this.#hasHadMember || !this.leadership.replica.limits.isMirrored) this.#relay.start()
    this.#scheduleWaiters()
    const { now, idleMs } = this.#delivery
    const tickMs = this.#settings.isPaused && this.sessions.size > 0 ? PAUSED_TICK_MS : TICK_MS
    const delayMs = Math.max(0, Math.min(idleMs, tickMs))
    if (now.monotonicMs + delayMs >= this.#timerMs) return
    this.#timer?.cancel()
    this.#timerMs = now.monotonicMs + delayMs
    this.#timer = this.#options.clock.after(delayMs, () => this.#tick())
  }

  #tick(): void {
    this.#timerMs = Number.POSITIVE_INFINITY
    if (!this.#advance()) return
    const { now, lockCount, archiving } = this.#delivery
    if (this.sessions.size + lockCount + archiving.size > 0) this.#lastUsedMs = now.monotonicMs
    if (now.monotonicMs - this.#lastUsedMs < IDLE_MS_MAX) this.#onStateChanged()
    else this.close(UNLOADED_ERROR)
  }

  /** Waiters run at the end of the event loop turn, never during a change of the state or of the high watermark. */
  #scheduleWaiters(): void {
    if (this.#isWakeScheduled || (this.#waiters.size === 0 && this.#readAheadTarget === 0)) return
    const hasWork = (): boolean =>
      this.#settings.isPaused ? this.#readAheadTarget > 0 && this.#dispatcher.canScan : this.#dispatcher.mayAcquire
    if (this.#closedBy === null && (this.#writer === null || !hasWork())) return
    this.#isWakeScheduled = true
    afterTurn(this.#options.clock, () => this.#wakeWaiters())
  }

  #wakeWaiters(): void {
    const { nextOffset, availableCount } = this.#delivery
    for (const waiter of Array.from(this.#waiters)) {
      if (this.#closedBy !== null || this.#dispatcher.mayAcquire) waiter.wake(this)
    }
    if (this.#readAheadTarget > 0 && this.#advance()) {
      this.#readAhead()
      this.#onStateChanged()
    }
    this.#isWakeScheduled = false
    // Each round reads a bounded part of the log. Schedule another round only after progress, to avoid a busy loop.
    if (this.#delivery.nextOffset !== nextOffset || this.#delivery.availableCount !== availableCount)
      this.#scheduleWaiters()
  }

  #readAhead(): void {
    if (this.#readAheadTarget === 0) return
    const delivery = this.#delivery
    const error = this.#tryRead(() => this.#dispatcher.scan(this.#readAheadTarget))
    const isDone =
      delivery.availableCount >= this.#readAheadTarget ||
      delivery.isFull ||
      delivery.nextOffset >= this.#dispatcher.endOffset
    if (isDone || error != null) this.#readAheadTarget = 0
  }
}

const UNLOADED_ERROR: ShareError = { errorName: 'NOT_LEADER_OR_FOLLOWER', message: 'the queue must be loaded again' }

/** The errors that normally follow an offset reset, a deletion, a failover or a shutdown. */
const EXPECTED_ERRORS: ReadonlySet<string> = new Set([
  'FENCED_STATE_EPOCH',
  'FENCED_LEADER_EPOCH',
  'UNKNOWN_LEADER_EPOCH',
  'GROUP_ID_NOT_FOUND',
  'UNKNOWN_TOPIC_OR_PARTITION',
  'BROKER_NOT_AVAILABLE'
])

/** Maps a failure to an error that clients retry. They do not handle coordinator errors at partition level. */
function shareErrorOf(error: Error): ShareError {
  if (isUnreadable(error)) return { errorName: 'KAFKA_STORAGE_ERROR', message: 'the log cannot be read' }
  return { errorName: 'NOT_LEADER_OR_FOLLOWER', message: `the state of the queue is unavailable: ${error.message}` }
}

export function accessErrorOf({ errorName, message }: ShareError): DataAccessError {
  return new DataAccessError(errorName, message ?? 'the partition has another leader')
}

/** The offset at which reading resumes after the state is loaded. Throws log read errors (see `isUnreadable`). */
function resumeOffset(replica: Replica, progress: ShareProgress, settings: ShareGroupSettings): number {
  if (progress.startOffset < 0) return initialOffset(replica, settings)
  // After an unclean leader election, new records can reuse offsets that were already acknowledged.
  const endOffset = progress.leaderEpoch < 0 ? -1 : epochEnd(replica, progress.leaderEpoch).endOffset
  return Math.min(progress.nextOffset, endOffset < 0 ? replica.log.logEndOffset : endOffset)
}

function initialOffset(replica: Replica, { offsetReset, isReadCommitted }: ShareGroupSettings): number {
  if (offsetReset === 'earliest') return replica.clientLogStart
  const endOffset = replica.readableEndOffset(isReadCommitted ? 'committed' : 'uncommitted')
  if (offsetReset === 'latest') return endOffset
  const timestampMatch = offsetForTimestamp(replica, Math.max(0, replica.clock.wallMs() - offsetReset.durationMs))
  return Math.min(timestampMatch?.offset ?? endOffset, endOffset)
}
