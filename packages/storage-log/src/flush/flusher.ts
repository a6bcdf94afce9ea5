// Fsyncs a log, one fsync at a time, each covering all records that were waiting for it (group commit).
import type { Clock, DiskError } from '@streambus/base'
import type { LogConfig } from '../config.ts'
import type { Journal } from '../journal/journal.ts'
import type { JournaledLog } from '../journal/journal-file.ts'
import type { FlushTrigger, LogReporter } from '../log-reporter.ts'
import type { Segment } from '../segment/segment.ts'

/** Accessors for the log's end offset and active segment. Both exclude the segments of pending rolls. */
export interface FlushSource {
  readonly logEndOffset: () => number
  readonly activeSegment: () => Segment
}

export interface FlusherOptions {
  readonly source: FlushSource
  /** The log directory's write-ahead journal. If it is null, each flush fsyncs the log's own segment file. */
  readonly journal: Journal | null
  readonly name: string
  readonly clock: Clock
  readonly reporter: LogReporter
  readonly durableEndOffset: number
  readonly onFatal: (error: DiskError) => void
}

/**
 * The group commit of one log. At most one fsync is in flight, and it covers exactly the writes made before it began.
 * Later writes wait for the next fsync, which follows immediately if requested. Any error is fatal: after a failed
 * fdatasync the kernel may mark lost pages clean, so a successful retry would prove nothing.
 */
export class Flusher implements JournaledLog {
  readonly name: string
  /** The fsync in flight covers bytes [fromBytes, untilBytes) of this segment. */
  segment: Segment
  fromBytes = 0
  untilBytes = 0
  /** See Log.onActivity. */
  onActivity: (() => void) | null = null
  readonly #journal: Journal | null
  readonly #source: FlushSource
  readonly #clock: Clock
  readonly #reporter: LogReporter
  readonly #onFatal: (error: DiskError) => void
  #listeners: readonly ((durableEndOffset: number) => void)[] = []
  readonly #fileSynced = (error: DiskError | null): void => {
    this.synced(error)
    this.notifyListeners()
  }
  #durable: number
  #notified: number
  #isRunning = false
  /** How many bytes of the active segment are durable, in its file or in the journal; −1 if unknown. */
  #durableBytes = -1
  #target = 0
  #startedMs = 0
  #trigger: FlushTrigger = 'append'
  /** The reason for the next fsync, which was requested while another was in flight. */
  #nextTrigger: FlushTrigger = 'append'
  /** The times of the oldest unsynced write, and of the oldest write that the fsync in flight does not cover. */
  #unsyncedSinceMs = -1
  #nextUnsyncedSinceMs = -1
  #isRequested = false
  #isStopped = false

  constructor(options: FlusherOptions) {
    this.#source = options.source
    this.#clock = options.clock
    this.#reporter = options.reporter
    this.#onFatal = options.onFatal
    this.#durable = options.durableEndOffset
    this.#notified = options.durableEndOffset
    this.name = options.name
    this.#journal = options.journal
    this.segment = options.source.activeSegment()
    if (options.durableEndOffset === options.source.logEndOffset()) this.#markAllDurable()
    // Bytes replayed from the journal are not fsynced in the segment file yet.
    if (this.#journal?.join(this) === true) this.segment.markUnsynced()
  }

  /** All records below this offset are covered by a completed fdatasync that began after they were written. */
  get durableEndOffset(): number {
    return this.#durable
  }

  /** How long the fsync in flight has been running, or 0 if there is none. Used to detect stalled disks. */
  syncRunningMs(nowMonotonicMs: number): number {
    return !this.#isRunning ? 0 : Math.max(0, nowMonotonicMs - this.#startedMs)
  }

  get isRunning(): boolean {
    return this.#isRunning
  }

  /** The time of the oldest unsynced write, or −1 if all writes are durable. */
  get unsyncedSinceMs(): number {
    return this.#unsyncedSinceMs
  }

  /** Must be called after each write to the log. */
  wrote(nowMonotonicMs: number): void {
    this.onActivity?.()
    if (this.#unsyncedSinceMs < 0) this.#unsyncedSinceMs = nowMonotonicMs
    if (this.#isRunning && this.#nextUnsyncedSinceMs < 0) this.#nextUnsyncedSinceMs = nowMonotonicMs
  }

  request(trigger: FlushTrigger): void {
    if (this.#isRunning) {
      if (!this.#isRequested) this.#nextTrigger = trigger
      this.#isRequested = true
    } else if (this.#isStopped) return
    else if (this.#durable < this.#source.logEndOffset()) this.#start(trigger)
    // A segment roll has already fsynced everything, but the listeners have not been notified yet.
    else if (this.#notified < this.#durable) void Promise.resolve().then(() => this.notifyListeners())
  }

  onDurable(listener: (durableEndOffset: number) => void): void {
    // Unlike `push`, `concat` leaves no spare capacity, of which each log would keep 128 bytes.
    this.#listeners = this.#listeners.concat(listener)
  }

  /**
   * Blocks until the active segment is durable. Listeners are notified with the next group commit. Throws DiskError.
   */
  syncNow(): void {
    const targetOffset = this.#source.logEndOffset()
    const segment = this.#source.activeSegment()
    if (this.#durable >= targetOffset && segment.isSynced) return
    try {
      if (!segment.isSynced) segment.syncNow()
    } catch (error) {
      this.#isStopped = true
      throw error
    }
    this.#durable = targetOffset
    this.#markAllDurable()
  }

  /** Called after the log was durably truncated or reset to `endOffset`. */
  truncatedTo(endOffset: number): void {
    this.onActivity?.()
    this.#durable = endOffset
    this.#notified = Math.min(this.#notified, endOffset)
    // An fsync in flight must not report truncated offsets as durable.
    this.#target = Math.min(this.#target, endOffset)
    this.untilBytes = -1
    this.#markAllDurable()
  }

  /**
   * Invalidates the log's journal entries before a truncation, so that crash recovery cannot restore the truncated
   * records from the journal. Throws DiskError.
   */
  invalidateJournal(): void {
    if (this.#journal?.has(this.name) === true) this.syncNow()
    this.#journal?.invalidate([this.name])
  }

  /** Called after a segment roll, which has made the old segment durable. The new one may have records already. */
  rolled(): void {
    // A flush queued in the journal must not read the old segment, whose file may be deleted before the flush runs.
    this.segment = this.#source.activeSegment()
    this.fromBytes = 0
    this.untilBytes = 0
    this.#durable = Math.max(this.#durable, this.segment.baseOffset)
    this.#durableBytes = 0
    if (this.segment.sizeBytes === 0) this.#markAllDurable()
    else this.wrote(this.#clock.monotonicMs())
  }

  /** Stops the flusher: it starts no more fsyncs and notifies no more listeners. */
  stop(): void {
    this.#isStopped = true
    this.#journal?.leave(this)
  }

  extend(): void {
    if (!this.#isRequested) return
    this.#coverAll()
    this.#nextUnsyncedSinceMs = -1
  }

  syncFile(): void {
    this.segment.sync(this.#fileSynced)
  }

  flushSegment(done: (error: DiskError | null) => void): boolean {
    const segment = this.#source.activeSegment()
    if (segment.isSynced) return false
    segment.sync(error => {
      if (error !== null) this.synced(error)
      done(error)
    })
    return true
  }

  synced(error: DiskError | null): void {
    this.#isRunning = false
    if (this.#isStopped) return
    if (error !== null) {
      this.#isStopped = true
      this.#onFatal(error)
      return
    }
    this.#reporter.flushed(this.#clock.monotonicMs() - this.#startedMs, this.#trigger)
    this.#durable = Math.max(this.#durable, this.#target)
    if (this.segment === this.#source.activeSegment()) {
      this.#durableBytes = Math.max(this.#durableBytes, this.untilBytes)
    }
    this.#unsyncedSinceMs = this.#nextUnsyncedSinceMs
    this.#nextUnsyncedSinceMs = -1
    // Start the next fsync first, so that it runs while the listeners send their responses.
    if (this.#isRequested) this.request(this.#nextTrigger)
  }

  notifyListeners(): void {
    const durableEndOffset = this.#durable
    if (this.#isStopped || durableEndOffset <= this.#notified) return
    this.#notified = durableEndOffset
    for (const listener of this.#listeners) listener(durableEndOffset)
  }

  #markAllDurable(): void {
    this.#durableBytes = this.#source.activeSegment().sizeBytes
    this.#unsyncedSinceMs = -1
    this.#nextUnsyncedSinceMs = -1
  }

  #coverAll(): void {
    this.segment = this.#source.activeSegment()
    this.fromBytes = this.#durableBytes
    this.untilBytes = this.segment.sizeBytes
    this.#target = this.#source.logEndOffset()
    this.#isRequested = false
  }

  #start(trigger: FlushTrigger): void {
    this.onActivity?.()
    this.#trigger = trigger
    this.#coverAll()
    this.#isRunning = true
    this.#startedMs = this.#clock.monotonicMs()
    if (this.#journal?.enqueue(this) !== true) this.syncFile()
  }
}

/** This much unsynced data triggers a background fsync, to shorten the fsync of the next segment roll. */
const FLUSH_BEHIND_BYTES = 64 * 1024 * 1024

/** Counts the writes since the last fsync request, to enforce `flush.messages` and `flush.ms`. */
export class UnsyncedWrites {
  #records = 0
  #bytes = 0
  #unsyncedSinceMs = -1

  /** Counts a write. Returns true if a limit now requires an fsync. */
  add(records: number, bytes: number, nowMs: number, config: LogConfig): boolean {
    if (this.#unsyncedSinceMs < 0) this.#unsyncedSinceMs = nowMs
    this.#records += records
    this.#bytes += bytes
    return this.#records >= config.flushMessages || this.#bytes >= FLUSH_BEHIND_BYTES || this.isDue(nowMs, config)
  }

  isDue(nowMs: number, config: LogConfig): boolean {
    return this.#unsyncedSinceMs >= 0 && nowMs - this.#unsyncedSinceMs >= config.flushMs
  }

  reset(): void {
    this.#records = 0
    this.#bytes = 0
    this.#unsyncedSinceMs = -1
  }
}
