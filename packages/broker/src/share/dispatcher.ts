// Reads records from the log into the delivery state, and chooses those that a member acquires.
import { skippedMs } from '@streambus/base'
import { DELAY_MS_MAX, DELAY_HEADER } from '@streambus/protocol'
import { forEachRecord, type RecordView, HEADER_BYTES, type IndexedBatch, type RecordHeader } from '@streambus/protocol/records'
import { isUnreadable } from '@streambus/storage-log'
import type { ShareGroupSettings } from '../config/share-group.ts'
import type { Replica } from '../replica/replica.ts'
import { fingerprint, type Job } from './in-flight-record.ts'
import type { JobLog, RecordPlace } from './share-log-reader.ts'
import type { JobQueue } from './delivery-state.ts'
import type { QueueProbe } from './share-probe.ts'

/** Limits the bytes that one scan or acquisition reads. In a scan, each batch and record also costs STEP_BYTES. */
const WORK_BYTES_MAX = 4 * 1024 * 1024
const STEP_BYTES = 256
/** The minimum step of a scan, which matters when most records are delayed or blocked. */
const SCAN_RECORDS_MIN = 64
/** A scan pauses at about one write's worth of changed pages, or commits would wait for its end. */
const CHANGED_PAGES_MAX = 128

/** One acquisition drops at most this many in-flight records that are no longer in the log. */
const DROPS_MAX = 1_000

/** The acquiring member, and the remaining capacity of its ShareFetch response. */
export interface Demand {
  readonly holder: number
  readonly recordsMax: number
  readonly bytesMax: number
  /** The response has no records yet, so one record may exceed `bytesMax` (KIP-74). */
  readonly isFirst: boolean
}

export interface Grant extends AcquiredRecords {
  /** This is the record's last delivery attempt, so the response must have no other records. */
  readonly isAlone: boolean
}

export interface DispatcherOptions {
  readonly queue: JobQueue
  readonly log: JobLog
  readonly replica: Replica
  readonly settings: () => ShareGroupSettings
  readonly probe: QueueProbe
}

/** Methods throw log read errors (see `isUnreadable`), in which case no record was acquired. */
export class Dispatcher {
  readonly #options: DispatcherOptions

  constructor(options: DispatcherOptions) {
    this.#options = options
  }

  /** The end of the records that the group may read. */
  get endOffset(): number {
    const { replica, settings } = this.#options
    return replica.endFor(settings().isReadCommitted ? 'committed' : 'uncommitted')
  }

  get canScan(): boolean {
    const { queue } = this.#options
    return queue.nextOffset < this.endOffset && !queue.isFull && queue.table.changedPages < CHANGED_PAGES_MAX
  }

  /** False if `acquire` would certainly return null. */
  get mayGrant(): boolean {
    const { queue, settings } = this.#options
    return queue.lockCount < settings().locksMax && (queue.readyCount > 0 || this.canScan)
  }

  /** Acquires at most this member's fair share of the backlog and of the record lock limit. */
  grant(demand: Demand, workers: number): Grant | null {
    const { queue, settings } = this.#options
    const { locksMax, isKeyOrdered, isDelayEnabled } = settings()
    const most = Math.min(demand.recordsMax, locksMax - queue.lockCount, Math.ceil(locksMax / workers))
    // Only a scan shows how many records are neither delayed nor blocked.
    const isEveryRecordReady = !isKeyOrdered && !isDelayEnabled
    try {
      this.scan(isEveryRecordReady ? most : most * workers)
    } catch (error) {
      // The records before a corrupt batch are still delivered.
      if (!isUnreadable(error) || queue.readyCount === 0) throw error
    }
    const unread = isEveryRecordReady ? Math.max(0, this.endOffset - queue.nextOffset) : 0
    return this.#lock(demand, Math.min(most, Math.ceil((queue.readyCount + unread) / workers)))
  }

  /** Reads the log until `readyCount` records are available, or a limit is reached. */
  scan(readyCount: number): void {
    const { queue, log, settings } = this.#options
    let bytesLimit = log.bytesRead + WORK_BYTES_MAX
    while (log.bytesRead < bytesLimit && queue.readyCount < readyCount && this.canScan) {
      bytesLimit -= STEP_BYTES
      const { first, nextOffset } = log.from(queue.nextOffset, settings().isReadCommitted)
      if (first === null) queue.nextOffset = Math.min(nextOffset, this.endOffset)
      else bytesLimit -= STEP_BYTES * this.#addJobs(first, Math.max(readyCount - queue.readyCount, SCAN_RECORDS_MIN))
    }
  }

  /** Returns the number of records scanned. */
  #addJobs({ batch, position }: RecordPlace, countMax: number): number {
    const { queue } = this.#options
    const count = Math.min(countMax, batch.offsets.length - position)
    const records = batch.select(Array.from({ length: count }, (_, at) => position + at))
    forEachRecord(records, {}, record => {
      queue.add(this.#jobOf(record))
      return !queue.isFull
    })
    return count
  }

  #jobOf(record: RecordView): Job {
    const { queue, replica, settings, probe } = this.#options
    const { offset, key, timestamp } = record
    const { isDelayEnabled, deadLetterTopic } = settings()
    const nowMs = queue.now.wallMs
    const { skips } = replica.clock
    // When a test skips time, `nowMs` includes every skip, and the record's time only those before it was written.
    const writtenMs = timestamp <= 0 ? nowMs : timestamp + Math.floor(skippedMs(skips, 0) - skippedMs(skips, timestamp))
    const delay = isDelayEnabled ? delayOf(record.headers) : 0
    const isInvalid = typeof delay !== 'number'
    if (isInvalid) probe.invalidDelay(offset, delay.problem)
    const dueMs = isInvalid || delay === 0 ? 0 : Math.min(writtenMs + delay, nowMs + DELAY_MS_MAX)
    return {
      offset,
      key: key === null ? 0 : fingerprint(key),
      sinceMs: dueMs === 0 ? Math.min(writtenMs, nowMs) : dueMs,
      dueMs,
      deliveryCount: 0,
      holder: 0,
      death: isInvalid && deadLetterTopic !== null ? 'invalid_delay' : null
    }
  }

  #lock({ holder, bytesMax, isFirst }: Demand, share: number): Grant | null {
    const { queue, log, settings } = this.#options
    const bytesLimit = log.bytesRead + WORK_BYTES_MAX
    const { deliveryCountLimit } = settings()
    const available = Math.min(share, queue.readyCount)
    const picked = new PickedRecords()
    let countMax = available
    let isAlone = false
    for (let job = queue.peek(), drops = 0; job !== undefined && drops < DROPS_MAX; job = queue.peek()) {
      const isLastAttempt = job.deliveryCount > 0 && job.deliveryCount + 1 >= deliveryCountLimit
      const allowed = Math.min(countMax, isLastAttempt ? 1 : groupSizeFor(job, available, deliveryCountLimit))
      if (picked.count >= allowed || (isLastAttempt && !isFirst) || log.bytesRead >= bytesLimit) break
      const place = this.#find(job, picked)
      if (place === 'later') break
      if (place === null) {
        queue.dropNext()
        drops++
        continue
      }
      if (picked.bytesWith(place) > bytesMax && (picked.count > 0 || !isFirst)) break
      queue.lockNext(holder)
      picked.add(job, place)
      countMax = allowed
      isAlone = isLastAttempt
    }
    return picked.count === 0 ? null : { ...picked.finish(), isAlone }
  }

  /** If records are already acquired, a read error is deferred to the next request. */
  #find({ offset }: Job, picked: PickedRecords): RecordPlace | null | 'later' {
    try {
      return this.#options.log.find(offset)
    } catch (error) {
      if (!isUnreadable(error) || picked.count === 0) throw error
      return 'later'
    }
  }
}

/** Halves the batch on late delivery attempts, so that a poison record does not use up its neighbors' attempts. */
function groupSizeFor({ deliveryCount }: Job, available: number, deliveryCountLimit: number): number {
  const halvings = deliveryCount - Math.ceil(deliveryCountLimit / 2) + 1
  return halvings <= 0 ? available : Math.max(1, Math.floor(available / 2 ** halvings))
}

interface AcquiredRange {
  readonly firstOffset: number
  lastOffset: number
  readonly deliveryCount: number
}

export interface AcquiredRecords {
  /** Batches with only the acquired records. */
  readonly records: Buffer
  readonly ranges: readonly AcquiredRange[]
  readonly count: number
}

/** Collects acquired records, in ascending offset order, into batches and offset ranges. */
class PickedRecords {
  count = 0
  #bytes = 0
  readonly #ranges: AcquiredRange[] = []
  readonly #parts: Buffer[] = []
  #batch: IndexedBatch | null = null
  #positions: number[] = []

  bytesWith({ batch, position }: RecordPlace): number {
    return this.#bytes + batch.sizeOf(position) + (batch === this.#batch ? 0 : HEADER_BYTES)
  }

  add({ offset, deliveryCount }: Job, place: RecordPlace): void {
    this.#bytes = this.bytesWith(place)
    this.count++
    if (place.batch !== this.#batch) this.#closeBatch()
    this.#batch = place.batch
    this.#positions.push(place.position)
    const last = this.#ranges.at(-1)
    if (last?.lastOffset === offset - 1 && last.deliveryCount === deliveryCount) last.lastOffset = offset
    else this.#ranges.push({ firstOffset: offset, lastOffset: offset, deliveryCount })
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

const SHOWN_BYTES_MAX = 40

/** The delay in milliseconds, or what is wrong with the header. The last of several headers counts, as in Kafka. */
function delayOf(headers: readonly RecordHeader[]): number | { readonly problem: string } {
  const value = headers.findLast(({ key }) => key === DELAY_HEADER)?.value
  if (value === undefined || value === null) return 0
  const text = value.toString('utf8', 0, SHOWN_BYTES_MAX)
  const delayMs = value.length <= SHOWN_BYTES_MAX && /^\s*\d+(\.\d+)?\s*$/.test(text) ? Math.ceil(Number(text)) : null
  if (delayMs !== null && delayMs <= DELAY_MS_MAX) return delayMs
  return { problem: `${DELAY_HEADER} is ${JSON.stringify(text)}: must be decimal text from 0 to ${DELAY_MS_MAX}` }
}
