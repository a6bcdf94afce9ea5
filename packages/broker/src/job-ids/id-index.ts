// The job ids of one partition, which its leader reads from the log.
import { ageMs, type Clock, skippedMs } from '@streambus/base'
import { timeSlicer } from '@streambus/base/scheduling'
import { ADDED_HEADER, JOB_ID_HEADER, JOB_ID_WINDOW_SETTING } from '@streambus/protocol'
import { forEachRecord, isTransactional, readMaxTimestamp } from '@streambus/protocol/records'
import { isUnreadable, type KeyHash } from '@streambus/storage-log'
import { offsetForTimestamp, whenLoaded } from '../replica/across-tiers.ts'
import type { Leadership } from '../replica/leadership.ts'
import { CoordinatorError } from '../rpc/coordinator-error.ts'
import { firstWhere } from '../share/binary-search.ts'
import { ShareLogReader, WindowCache } from '../share/share-log-reader.ts'
import { IdTable } from './id-table.ts'

export const ID_LIMIT_REMEDY = `raise the topic's streambus.job.id.count.max, or lower its ${JOB_ID_WINDOW_SETTING}`
const SLICE_MS = 5
/** How long one read may wait for the object store. */
const DOWNLOAD_WAIT_MS = 10_000
/** Expired ids are freed this many times per deduplication window. Until then they count toward the limit. */
const EXPIRIES_PER_WINDOW = 16

/** A leader never truncates its log, so an index is valid for one leadership. It includes uncommitted records. */
export class IdIndex {
  readonly windowMs: number
  readonly #leader: Leadership
  readonly #clock: Clock
  readonly #table: IdTable
  readonly #reader: ShareLogReader
  /** The offset up to which the log has been read; −1 before the first read. */
  #nextOffset = -1
  /** The first skipped batch whose transaction may have been open. It is read again once it is stable. */
  #unstableOffset = Number.POSITIVE_INFINITY
  #lastExpiryMs: number
  #update: Promise<void> | null = null

  constructor(leader: Leadership, clock: Clock, hash: KeyHash) {
    this.windowMs = leader.replica.settings.jobIds.windowMs
    this.#leader = leader
    this.#clock = clock
    this.#table = new IdTable(hash)
    this.#reader = new ShareLogReader(leader.replica, new WindowCache())
    this.#lastExpiryMs = this.#nowMs()
  }

  get size(): number {
    return this.#table.size
  }

  /** The offset of the latest job with each id, or null if there is none in the window. Call it in `whenCurrent`. */
  offsetsOf(ids: readonly (Buffer | null)[]): (number | null)[] {
    const oldestMs = this.#nowMs() - this.windowMs
    const { clientLogStart } = this.#leader.replica
    return ids.map(id => {
      const offset = id === null ? null : this.#table.get(id, oldestMs)
      return offset !== null && offset >= clientLogStart ? offset : null
    })
  }

  /**
   * Calls `action` at a moment when the index covers the whole log, so that a lookup and an append in it are atomic.
   * Rejects with CoordinatorError.
   */
  async whenCurrent<T>(action: () => T): Promise<T> {
    do {
      this.#update ??= this.#catchUp().finally(() => {
        this.#update = null
      })
      await this.#update
    } while (this.#isBehind())
    return action()
  }

  /** Throws if the leadership has ended. */
  #isBehind(): boolean {
    const { endedBy, replica } = this.#leader
    if (endedBy !== null) throw new CoordinatorError(endedBy, 'this broker no longer leads the partition')
    return this.#nextOffset < replica.log.logEndOffset || this.#unstableOffset < replica.lastStableOffset
  }

  async #catchUp(): Promise<void> {
    const pause = timeSlicer(this.#clock, SLICE_MS)
    if (this.#nowMs() - this.#lastExpiryMs > this.windowMs / EXPIRIES_PER_WINDOW) {
      this.#lastExpiryMs = this.#nowMs()
      for (const _ of this.#table.expire(this.#lastExpiryMs - this.windowMs)) await pause()
    }
    try {
      while (await whenLoaded(this.#clock, DOWNLOAD_WAIT_MS, () => this.#readNext())) await pause()
    } catch (error) {
      if (!isUnreadable(error)) throw error
      throw new CoordinatorError('KAFKA_STORAGE_ERROR', `the job ids cannot be read: ${error.message}`)
    } finally {
      this.#reader.clear()
    }
  }

  /** Reads one batch, or skips one segment. Returns false if the index was already current. */
  #readNext(): boolean {
    if (!this.#isBehind()) return false
    const { replica } = this.#leader
    // AddJobs stops at the limit, but Produce requests can write any number of ids.
    if (this.size > 2 * replica.settings.jobIds.countMax) {
      throw new CoordinatorError('POLICY_VIOLATION', `the partition has too many job ids to index; ${ID_LIMIT_REMEDY}`)
    }
    const oldestTimestamp = Math.max(0, this.#clock.wallMs() - this.windowMs)
    if (this.#nextOffset < 0) {
      this.#nextOffset = offsetForTimestamp(replica, oldestTimestamp)?.offset ?? replica.log.logEndOffset
    } else if (this.#unstableOffset < replica.lastStableOffset) {
      const offset = this.#readAt(this.#unstableOffset, oldestTimestamp)
      this.#unstableOffset = offset < this.#nextOffset ? offset : Number.POSITIVE_INFINITY
    } else this.#nextOffset = this.#readAt(this.#nextOffset, oldestTimestamp)
    return true
  }

  /** Returns the offset at which to continue. */
  #readAt(offset: number, oldestTimestamp: number): number {
    const { clientLogStart, lastStableOffset, log, remote } = this.#leader.replica
    if (offset < clientLogStart) return clientLogStart
    const skippedTo =
      offset < log.logStartOffset
        ? skipOldSegment(remote?.segments ?? [], offset, oldestTimestamp)
        : log.lookUp(({ all }) => skipOldSegment(all, offset, oldestTimestamp))
    if (skippedTo > offset) return skippedTo
    const isStable = offset < lastStableOffset
    const { first, nextOffset } = this.#reader.from(offset, isStable)
    if (nextOffset <= offset) throw new CoordinatorError('KAFKA_STORAGE_ERROR', `offset ${offset} cannot be read`)
    const batch = first?.batch.uncompressed
    if (batch === undefined || readMaxTimestamp(batch, 0) < oldestTimestamp) return nextOffset
    if (isStable || !isTransactional(batch, 0)) this.#addIds(batch)
    else this.#unstableOffset = Math.min(this.#unstableOffset, offset)
    return nextOffset
  }

  #addIds(batch: Buffer): void {
    const { skips } = this.#clock
    const oldestMs = this.#nowMs() - this.windowMs
    forEachRecord(batch, {}, record => {
      const id = record.header(JOB_ID_HEADER)
      if (id === null) return
      let timeMs = record.timestamp
      if (skips !== undefined && skips.length > 0) {
        // Only the time that a test has skipped after the job was added counts toward its age.
        const addedMs = Number(record.header(ADDED_HEADER)?.toString() ?? timeMs)
        timeMs += skippedMs(skips, 0) - skippedMs(skips, addedMs)
      }
      if (timeMs >= oldestMs) this.#table.put(id, record.offset, timeMs)
    })
  }

  /** The wall time, plus all the time that a test has skipped. */
  #nowMs(): number {
    return ageMs(this.#clock.skips, 0, this.#clock.wallMs())
  }
}

interface SegmentSpan {
  readonly baseOffset: number
  readonly endOffset: number
  readonly maxTimestampMs: number
}

/** The end of the segment that contains `offset` if all its records are before `oldestTimestamp`, or else `offset`. */
function skipOldSegment(segments: readonly SegmentSpan[], offset: number, oldestTimestamp: number): number {
  const segment = segments[firstWhere(segments.length, i => (segments[i] as SegmentSpan).baseOffset > offset) - 1]
  return segment !== undefined && segment.maxTimestampMs < oldestTimestamp ? segment.endOffset : offset
}
