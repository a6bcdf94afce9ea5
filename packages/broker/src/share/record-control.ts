// Lists, inspects, cancels and moves the records of a share partition, and checks their due times against retention.
import { skippedMs } from '@streambus/base'
import { ADDED_HEADER, DELAY_HEADER, DUE_AHEAD_MS_MAX } from '@streambus/protocol'
import { type BatchRecord, forEachRecord } from '@streambus/protocol/records'
import { ownRecord, type PageQuery } from '../coordinator/group/finished-jobs/job-page.ts'
import type { InFlightRecord } from '../coordinator/group/share-state/in-flight-record.ts'
import type { Span } from '../partition-access/backlog/evidence.ts'
import { DataAccessError } from '../partition-access/partition-access.ts'
import { isJobExpirable } from '../replica/bounds/bounds.ts'
import { jobControlError, type ShareError } from './acknowledge.ts'
import type { RecordState } from './delivery-state.ts'
import type { Dispatcher, DispatcherOptions } from './dispatcher.ts'
import { LowestOffsets, PageBuilder, type RecordPage } from './record-page.ts'
import { recordTimes } from './record-times.ts'

/** Limits the records that one step of reading ahead makes available. */
const STEP_RECORDS_MAX = 4_096
/** A retry must be due this long before retention may delete its record, or a tenth of retention.ms if that is less. */
const RETRY_MARGIN_MS = 3_600_000

/** The result of a step that has read ahead in the log. The caller commits the state, and repeats the call. */
export const READING_AHEAD = Symbol('reading ahead')

/** ControlJob responses contain these names. */
export type MoveResult = 'moved' | 'running' | 'dead' | 'notFound'

export interface RecordStatus {
  readonly record: BatchRecord
  readonly state: RecordState
  /** The attempts so far, including a running one. */
  readonly deliveryCount: number
  /** When a pending delay or backoff ends, on the broker's wall clock; otherwise null. */
  readonly dueMs: number | null
}

export interface ListedRecord extends RecordStatus, Pick<InFlightRecord, 'memberHash' | 'error'> {
  /** When the record was locked, on the broker's wall clock; null if it is not locked, or that is unknown. */
  readonly lockedMs: number | null
}

export interface RecordControlOptions extends DispatcherOptions {
  readonly isHighWatermarkCurrent: () => boolean
}

/** Methods throw DataAccessError and log read errors (see `isUnreadable`). */
export class RecordControl {
  readonly #options: RecordControlOptions
  readonly #dispatcher: Dispatcher

  constructor(options: RecordControlOptions, dispatcher: Dispatcher) {
    this.#options = options
    this.#dispatcher = dispatcher
  }

  inspect(offset: number): RecordStatus | null | typeof READING_AHEAD {
    const { delivery, log, settings } = this.#options
    const { isReadCommitted, isKeyOrdered } = settings()
    const inFlight = delivery.table.get(offset)
    if (inFlight === undefined && offset < delivery.nextOffset) return null
    const record = this.#isInLog(offset) ? log.recordAt(offset, isReadCommitted) : null
    if (record === null) return null
    if (inFlight !== undefined) return { record, ...this.#statusOf(inFlight) }
    // Only the earlier records show whether this one is blocked by its key.
    if (isKeyOrdered && record.key !== null && this.#readAheadProblem(offset) === null) return this.#readAhead(offset)
    return { record, ...this.#unreadStatusOf(record) }
  }

  /** One step of a listing: the oldest records of the span that match. */
  list([fromOffset, toOffset]: Span, query: PageQuery): RecordPage<ListedRecord> {
    const { delivery, replica, settings } = this.#options
    const offset = Math.max(fromOffset, replica.clientLogStart)
    if (offset < delivery.nextOffset)
      return this.#listInFlight([offset, Math.min(toOffset, delivery.nextOffset)], query)
    const { isKeyOrdered, isDelayEnabled } = settings()
    const { states } = query
    const mayBeBlocked = isKeyOrdered || delivery.isFull || this.#dispatcher.endOffset < replica.highWatermark
    const mayMatch =
      (states.has('ready') && !delivery.isFull) ||
      (states.has('delayed') && isDelayEnabled && !delivery.isFull) ||
      (states.has('blocked') && mayBeBlocked)
    if (!mayMatch || offset >= Math.min(toOffset, this.#listEndOffset(offset)))
      return { records: [], nextOffset: toOffset }
    if (!isKeyOrdered || this.#readAheadProblem(offset) !== null) return this.#listUnread([offset, toOffset], query)
    this.#readAhead(Math.min(toOffset, offset + STEP_RECORDS_MAX) - 1)
    return { records: [], nextOffset: offset }
  }

  #listInFlight([fromOffset, toOffset]: Span, query: PageQuery): RecordPage<ListedRecord> {
    const { delivery, log, clock } = this.#options
    const countMax = query.filter === null ? query.countMax : STEP_RECORDS_MAX
    const lowest = new LowestOffsets(fromOffset, toOffset, countMax)
    delivery.forEachIn(query.states, offset => lowest.add(offset))
    const { offsets, endOffset } = lowest.result()
    const page = new PageBuilder<ListedRecord>(query, log)
    for (const offset of offsets) {
      if (page.isFull) return page.until(offset)
      const inFlight = delivery.table.get(offset) as InFlightRecord
      const status = this.#statusOf(inFlight)
      const record = query.states.has(status.state) ? log.recordAt(offset, false) : null
      const { memberHash, error } = inFlight
      if (record === null || query.filter?.matches(record, error?.message ?? null) === false) continue
      const ageMs = delivery.lockAgeMs(offset)
      page.add({
        record,
        ...status,
        memberHash,
        error,
        lockedMs: ageMs === null ? null : Math.round(clock.wallMs() - ageMs)
      })
    }
    delivery.table.trim()
    return page.until(endOffset)
  }

  #listUnread([fromOffset, toOffset]: Span, query: PageQuery): RecordPage<ListedRecord> {
    const { log, replica, settings } = this.#options
    const endOffset = Math.min(toOffset, replica.highWatermark)
    const page = new PageBuilder<ListedRecord>(query, log)
    // Searching a batch's bytes is much faster than decoding its records.
    const needsDelay = query.states.size === 1 && query.states.has('delayed')
    const mayHave = (batch: Buffer): boolean =>
      (query.filter === null || batch.includes(query.filter.needle)) &&
      (!needsDelay || batch.includes(DELAY_HEADER) || batch.includes(ADDED_HEADER))
    let offset = fromOffset
    while (offset < endOffset && !page.isFull) {
      const { first, nextOffset } = log.from(offset, settings().isReadCommitted && offset < this.#dispatcher.endOffset)
      let stopOffset = nextOffset
      if (first !== null && mayHave(first.batch.uncompressed)) {
        forEachRecord(first.batch.uncompressed, {}, view => {
          if (view.offset < offset || view.offset >= endOffset || query.filter?.matches(view, null) === false)
            return true
          const status = this.#unreadStatusOf(view)
          if (!query.states.has(status.state)) return true
          page.add({ record: ownRecord(view.toRecord()), ...status, memberHash: 0, error: null, lockedMs: null })
          if (page.isFull) stopOffset = view.offset + 1
          return !page.isFull
        })
      }
      offset = stopOffset
    }
    return page.until(Math.min(offset, endOffset))
  }

  /** Where a listing ends. Throws while a new leader's high watermark may still be below acknowledged records. */
  #listEndOffset(offset: number): number {
    const { replica, isHighWatermarkCurrent } = this.#options
    if (offset < replica.highWatermark || isHighWatermarkCurrent()) return replica.highWatermark
    throw new DataAccessError('OFFSET_NOT_AVAILABLE', 'the new leader has not established the high watermark yet')
  }

  #statusOf(inFlight: InFlightRecord): Omit<RecordStatus, 'record'> {
    const { deliveryCount, dueMs } = inFlight
    return { state: this.#options.delivery.stateOf(inFlight), deliveryCount, dueMs: this.#pendingMs(dueMs) }
  }

  /** With key ordering, call it only if the leader cannot read ahead to the record. */
  #unreadStatusOf(record: BatchRecord): Omit<RecordStatus, 'record'> {
    const { delivery, clock, settings } = this.#options
    const { isKeyOrdered, isDelayEnabled } = settings()
    const dueMs = isDelayEnabled ? this.#pendingMs(recordTimes(record, delivery.now.wallMs, clock.skips).dueMs) : null
    const mayBeBlocked = isKeyOrdered && record.key !== null
    const isBlocked = mayBeBlocked || delivery.isFull || record.offset >= this.#dispatcher.endOffset
    return { state: isBlocked ? 'blocked' : dueMs === null ? 'ready' : 'delayed', deliveryCount: 0, dueMs }
  }

  cancel(offset: number, clientId: string | null): boolean | typeof READING_AHEAD {
    const { delivery, hasJobControl } = this.#options
    if (!hasJobControl()) {
      const { errorName, message } = jobControlError('cancelling a job')
      throw new DataAccessError(errorName, message)
    }
    if (!this.#isInLog(offset)) return false
    return offset < delivery.nextOffset ? delivery.cancel(offset, clientId) : this.#readUpTo(offset, 'cancelled')
  }

  /** `runAtMs` is on the broker's wall clock, and a past time means now. Requires JOB_CONTROL_VERSION. */
  move(offset: number, runAtMs: number): MoveResult | typeof READING_AHEAD {
    const { delivery, clock } = this.#options
    const nowMs = delivery.now.wallMs
    const delayMs = Math.max(0, runAtMs + Math.floor(skippedMs(clock.skips, 0)) - nowMs)
    if (delayMs > DUE_AHEAD_MS_MAX)
      throw new DataAccessError('INVALID_REQUEST', `a job can be at most ${DUE_AHEAD_MS_MAX} ms ahead, not ${delayMs}`)
    if (!this.#isInLog(offset)) return 'notFound'
    if (offset >= delivery.nextOffset) return this.#readUpTo(offset, 'moved')
    const record = delivery.table.get(offset)
    if (record === undefined) return 'notFound'
    if (record.memberHash !== 0) return 'running'
    if (record.archiveCause !== null) return 'dead'
    // An earlier time cannot add to the risk that retention deletes the record first.
    const error = nowMs + delayMs > Math.max(nowMs, record.dueMs) ? this.retryError(offset, delayMs) : null
    if (error !== null) throw new DataAccessError('INVALID_TIMESTAMP', error.message ?? '')
    delivery.move(record, nowMs + delayMs)
    return 'moved'
  }

  /** Returns an error if retention.ms could delete the record before a retry after `delayMs` has run. */
  retryError(offset: number, delayMs: number): ShareError | null {
    const { delivery, log, replica, clock, hasJobControl } = this.#options
    if (!hasJobControl()) return jobControlError('a retry time')
    const { retentionMs } = replica.settings.log
    // Without a delay the job is ready at once, like any other. A worker that shuts down returns its jobs that way.
    if (delayMs === 0 || retentionMs < 0 || !isJobExpirable(replica, offset)) return null
    const nowMs = delivery.now.wallMs
    const record = log.recordAt(offset, false)
    const expiryMs = record === null ? 0 : recordTimes(record, nowMs, clock.skips).timestampMs + retentionMs
    const delayMsMax = expiryMs - Math.min(RETRY_MARGIN_MS, Math.ceil(retentionMs / 10)) - nowMs
    if (delayMs <= delayMsMax) return null
    const problem = `retention could delete the job at offset ${offset} before it is due in ${delayMs} ms`
    const remedy = `${delayMsMax > 0 ? `choose a time within ${delayMsMax} ms` : 'add a new job'}, or raise retention.ms`
    return { errorName: 'POLICY_VIOLATION', message: `${problem}: ${remedy} of topic ${replica.topic}` }
  }

  #isInLog(offset: number): boolean {
    const { delivery, replica } = this.#options
    if (offset < replica.clientLogStart || offset >= replica.log.logEndOffset) return false
    if (offset < Math.max(delivery.nextOffset, replica.highWatermark)) return true
    // A new leader's high watermark can be below records that the previous leader has acknowledged.
    throw new DataAccessError('OFFSET_NOT_AVAILABLE', `the high watermark has not reached offset ${offset} yet`)
  }

  /** Why the records up to the unread `offset` cannot be added to the delivery state now, or null. */
  #readAheadProblem(offset: number): string | null {
    const { delivery, settings } = this.#options
    const { waitingMax, blockedMax } = settings()
    if (offset >= this.#dispatcher.endOffset) return 'it waits for an open transaction to end'
    if (delivery.table.size + offset - delivery.nextOffset >= waitingMax)
      return `${waitingMax} or more unfinished jobs precede it (group.share.partition.max.waiting.records)`
    return delivery.isFull
      ? `${blockedMax} earlier jobs wait for their keys (group.share.partition.max.blocked.records)`
      : null
  }

  #readUpTo(offset: number, action: 'cancelled' | 'moved'): typeof READING_AHEAD {
    const problem = this.#readAheadProblem(offset)
    if (problem === null) return this.#readAhead(offset)
    throw new DataAccessError('POLICY_VIOLATION', `the job at offset ${offset} cannot be ${action} yet: ${problem}`)
  }

  #readAhead(offset: number): typeof READING_AHEAD {
    const { availableCount, nextOffset } = this.#options.delivery
    this.#dispatcher.scan(availableCount + Math.min(offset + 1 - nextOffset, STEP_RECORDS_MAX))
    return READING_AHEAD
  }

  #pendingMs(dueMs: number): number | null {
    const { delivery, clock } = this.#options
    return dueMs > delivery.now.wallMs ? dueMs - Math.floor(skippedMs(clock.skips, 0)) : null
  }
}
