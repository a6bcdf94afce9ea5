// Reads records from the log into the delivery state, and chooses those that a member acquires.

import type { Clock } from '@streambus/base'
import { forEachRecord, HEADER_BYTES, type IndexedBatch, type RecordView } from '@streambus/protocol/records'
import { isUnreadable } from '@streambus/storage-log'
import { holdsBackRecords } from '../config/share-group.ts'
import { fingerprint, type InFlightRecord, isSuspect } from '../coordinator/group/share-state/in-flight-record.ts'
import type { Replica } from '../replica/replica.ts'
import type { DeliveryState, DeliveryStateOptions } from './delivery-state.ts'
import { recordTimes } from './record-times.ts'
import type { RecordLocation, ShareLogReader } from './share-log-reader.ts'

/** Limits the bytes that one scan or acquisition reads. In a scan, each batch and record also costs STEP_BYTES. */
const WORK_BYTES_MAX = 4 * 1024 * 1024
const STEP_BYTES = 256
/** The minimum number of records per scan step, which matters when most records are delayed or blocked. */
const SCAN_RECORDS_MIN = 64
/**
 * A log scan pauses once this many pages of the share state have changed, which fills about one state write. So commits
 * of the share state need not wait for the whole scan.
 */
const CHANGED_PAGES_MAX = 128

/** One acquisition drops at most this many in-flight records that are no longer in the log. */
const DROPS_MAX = 1_000

/** The acquiring member, and the remaining capacity of its ShareFetch response. */
export interface AcquireRequest {
  readonly memberHash: number
  readonly isolatesSuspects: boolean
  readonly recordsMax: number
  readonly bytesMax: number
  /** The response has no records yet, so one record may exceed `bytesMax` (KIP-74). */
  readonly isFirst: boolean
}

export interface Acquisition extends AcquiredRecords {
  /** The record is a suspect or on its last attempt, so the response must have no other records. */
  readonly isAlone: boolean
}

export interface DispatcherOptions extends DeliveryStateOptions {
  readonly delivery: DeliveryState
  readonly log: ShareLogReader
  readonly replica: Replica
  readonly clock: Clock
}

/** Methods throw log read errors (see `isUnreadable`), in which case no record was acquired. */
export class Dispatcher {
  readonly #options: DispatcherOptions

  constructor(options: DispatcherOptions) {
    this.#options = options
  }

  /** The offset up to which the group may read: the high watermark, or the LSO with read_committed. */
  get endOffset(): number {
    const { replica, settings } = this.#options
    return replica.readableEndOffset(settings().isReadCommitted ? 'committed' : 'uncommitted')
  }

  get canScan(): boolean {
    const { delivery } = this.#options
    return delivery.nextOffset < this.endOffset && !delivery.isFull && delivery.table.changedPages < CHANGED_PAGES_MAX
  }

  /** False if `acquire` would certainly return null. */
  get mayAcquire(): boolean {
    const { delivery, settings } = this.#options
    const { isPaused, locksMax } = settings()
    return !isPaused && delivery.lockCount < locksMax && (delivery.availableCount > 0 || this.canScan)
  }

  /** Acquires at most this member's fair share of the backlog and of the record lock limit. */
  acquire(request: AcquireRequest, memberCount: number): Acquisition | null {
    const { delivery, settings } = this.#options
    const { locksMax } = settings()
    const countMax = Math.min(request.recordsMax, locksMax - delivery.lockCount, Math.ceil(locksMax / memberCount))
    // With delays or key ordering, scan enough for all members: only that shows how many records there are to share.
    const isEveryRecordAvailable = !holdsBackRecords(settings())
    try {
      this.scan(isEveryRecordAvailable ? countMax : countMax * memberCount)
    } catch (error) {
      // The records before a corrupt batch are still delivered.
      if (!isUnreadable(error) || delivery.availableCount === 0) throw error
    }
    const unreadCount = isEveryRecordAvailable ? Math.max(0, this.endOffset - delivery.nextOffset) : 0
    return this.#acquireAvailable(
      request,
      Math.min(countMax, Math.ceil((delivery.availableCount + unreadCount) / memberCount))
    )
  }

  /** Reads the log until `availableCount` records are available, or a limit is reached. */
  scan(availableCount: number): void {
    const { delivery, log, settings } = this.#options
    let bytesLimit = log.bytesRead + WORK_BYTES_MAX
    while (log.bytesRead < bytesLimit && delivery.availableCount < availableCount && this.canScan) {
      bytesLimit -= STEP_BYTES
      const { first, nextOffset } = log.from(delivery.nextOffset, settings().isReadCommitted)
      if (first === null) delivery.nextOffset = Math.min(nextOffset, this.endOffset)
      else
        bytesLimit -=
          STEP_BYTES * this.#addRecords(first, Math.max(availableCount - delivery.availableCount, SCAN_RECORDS_MIN))
    }
  }

  /** Returns the number of records scanned. */
  #addRecords({ batch, position }: RecordLocation, countMax: number): number {
    const { delivery } = this.#options
    const count = Math.min(countMax, batch.offsets.length - position)
    const records = batch.select(Array.from({ length: count }, (_, index) => position + index))
    forEachRecord(records, {}, record => {
      delivery.add(this.#toInFlight(record))
      return !delivery.isFull
    })
    return count
  }

  #toInFlight(record: RecordView): InFlightRecord {
    const { delivery, clock, settings, reporter } = this.#options
    const { offset, key } = record
    const { isDelayEnabled, deadLetterTopic } = settings()
    const nowMs = delivery.now.wallMs
    const times = recordTimes(record, nowMs, clock.skips)
    const isInvalid = isDelayEnabled && times.problem !== null
    if (isInvalid) reporter.invalidDelay(offset, times.problem)
    const dueMs = isDelayEnabled ? times.dueMs : 0
    return {
      offset,
      key: key === null ? 0 : fingerprint(key),
      sinceMs: dueMs === 0 ? Math.min(times.addedMs, nowMs) : dueMs,
      dueMs,
      deliveryCount: 0,
      memberHash: 0,
      archiveCause: isInvalid && deadLetterTopic !== null ? 'invalid_delay' : null,
      error: null,
      lostCount: 0,
      isProtected: false,
      mayBeHeld: false
    }
  }

  #acquireAvailable(request: AcquireRequest, fairShare: number): Acquisition | null {
    const { delivery, log, settings, hasJobControl } = this.#options
    const { memberHash, bytesMax, isFirst } = request
    const isProtected = request.isolatesSuspects && hasJobControl()
    const bytesLimit = log.bytesRead + WORK_BYTES_MAX
    const { deliveryCountLimit } = settings()
    const acquirableCount = Math.min(fairShare, delivery.availableCount)
    const acquired = new AcquiredRecordsBuilder()
    let countMax = acquirableCount
    let endsResponse = false
    for (let record = delivery.peek(), drops = 0; record !== undefined && drops < DROPS_MAX; record = delivery.peek()) {
      // A member that isolates suspects (`isProtected`) gets each alone. Other members get smaller batches instead.
      const isAlone = isProtected ? isSuspect(record) : isLastAttempt(record, deliveryCountLimit)
      const batchSize = isProtected ? countMax : batchSizeFor(record, acquirableCount, deliveryCountLimit)
      const countLimit = Math.min(countMax, isAlone ? 1 : batchSize)
      if (acquired.count >= countLimit || (isAlone && !isFirst) || log.bytesRead >= bytesLimit) break
      const location = this.#find(record, acquired)
      if (location === 'later') break
      if (location === null) {
        delivery.dropNext()
        drops++
        continue
      }
      if (acquired.bytesWith(location) > bytesMax && (acquired.count > 0 || !isFirst)) break
      delivery.acquireNext(memberHash, isProtected)
      acquired.add(record, location)
      countMax = countLimit
      endsResponse = isAlone
    }
    return acquired.count === 0 ? null : { ...acquired.finish(), isAlone: endsResponse }
  }

  /** If records are already acquired, a read error is deferred to the next request. */
  #find({ offset }: InFlightRecord, acquired: AcquiredRecordsBuilder): RecordLocation | null | 'later' {
    try {
      return this.#options.log.find(offset)
    } catch (error) {
      if (!isUnreadable(error) || acquired.count === 0) throw error
      return 'later'
    }
  }
}

function isLastAttempt({ deliveryCount }: InFlightRecord, deliveryCountLimit: number): boolean {
  return deliveryCount > 0 && deliveryCount + 1 >= deliveryCountLimit
}

/** Halves the batch on late delivery attempts, so that a poison record does not use up its neighbors' attempts. */
function batchSizeFor({ deliveryCount }: InFlightRecord, acquirableCount: number, deliveryCountLimit: number): number {
  const halvings = deliveryCount - Math.ceil(deliveryCountLimit / 2) + 1
  return halvings <= 0 ? acquirableCount : Math.max(1, Math.floor(acquirableCount / 2 ** halvings))
}

interface AcquiredRange {
  readonly firstOffset: number
  lastOffset: number
  readonly deliveryCount: number
  readonly isSuspect: boolean
}

export interface AcquiredRecords {
  /** Batches with only the acquired records. */
  readonly records: Buffer
  readonly ranges: readonly AcquiredRange[]
  readonly count: number
}

/** Collects acquired records, in ascending offset order, into batches and offset ranges. */
class AcquiredRecordsBuilder {
  count = 0
  #bytes = 0
  readonly #ranges: AcquiredRange[] = []
  readonly #parts: Buffer[] = []
  #batch: IndexedBatch | null = null
  #positions: number[] = []

  bytesWith({ batch, position }: RecordLocation): number {
    return this.#bytes + batch.sizeOf(position) + (batch === this.#batch ? 0 : HEADER_BYTES)
  }

  add(record: InFlightRecord, location: RecordLocation): void {
    const { offset, deliveryCount, isProtected } = record
    this.#bytes = this.bytesWith(location)
    this.count++
    if (location.batch !== this.#batch) this.#closeBatch()
    this.#batch = location.batch
    this.#positions.push(location.position)
    const lastRange = this.#ranges.at(-1)
    if (lastRange?.lastOffset === offset - 1 && lastRange.deliveryCount === deliveryCount) lastRange.lastOffset = offset
    else
      this.#ranges.push({
        firstOffset: offset,
        lastOffset: offset,
        deliveryCount,
        isSuspect: isProtected && isSuspect(record)
      })
  }

  finish(): AcquiredRecords {
    this.#closeBatch()
    return { records: Buffer.concat(this.#parts), ranges: this.#ranges, count: this.count }
  }

  #closeBatch(): void {
    if (this.#batch !== null) this.#parts.push(this.#batch.select(this.#positions))
    this.#positions = []
  }
}
