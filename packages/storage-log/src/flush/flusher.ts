// Fsyncs a log, one fsync at a time, each covering all records that were waiting for it (group commit).
import type { Clock, DiskError } from '@streambus/base'
import type { Journal } from '../journal/journal.ts'
import type { JournaledLog } from '../journal/journaled-log.ts'
import type { FlushTrigger, LogProbe } from '../log-probe.ts'
import type { Segment } from '../segment/segment.ts'

/** The log's present end; functions, because both change. */
export interface FlushSource {
  readonly logEndOffset: () => number
  readonly activeSegment: () => Segment
}

export interface FlusherOptions {
  readonly source: FlushSource
  /** The journal of the log's directory. Null: each flush fsyncs the log's own file. */
  readonly journal: Journal | null
  readonly name: string
  readonly clock: Clock
  readonly probe: LogProbe
  readonly durableEndOffset: number
  readonly onFatal: (error: DiskError) => void
}

/**
 * Group commit of one log: at most one sync is under way, and it covers exactly what was written before it began.
 * What was written meanwhile waits for the next one, which starts at once if somebody asked. Any error is final: after
 * a failed fdatasync the page cache may call lost pages clean, so a second one that succeeds would prove nothing.
 */
export class Flusher implements JournaledLog {
  readonly name: string
  /** What the sync under way covers of the segment's file. */
  segment: Segment
  fromBytes = 0
  untilBytes = 0
  readonly #journal: Journal | null
  readonly #source: FlushSource
  readonly #clock: Clock
  readonly #probe: LogProbe
  readonly #onFatal: (error: DiskError) => void
  readonly #listeners: ((durableEndOffset: number) => void)[] = []
  readonly #fileSynced = (error: DiskError | null): void => {
    this.synced(error)
    this.tell()
  }
  #durable: number
  #notified: number
  #isRunning = false
  /** So much of the active segment's file is durable, there or in the journal; −1: not known. */
  #coveredBytes = -1
  #target = 0
  #startedMs = 0
  #trigger: FlushTrigger = 'append'
  /** The trigger of the fsync that follows the one in flight. */
  #nextTrigger: FlushTrigger = 'append'
  /** When the oldest write that is not durable was made, and the oldest that the sync under way does not cover. */
  #sinceMs = -1
  #nextSinceMs = -1
  #isRequested = false
  #isStopped = false

  constructor(options: FlusherOptions) {
    this.#source = options.source
    this.#clock = options.clock
    this.#probe = options.probe
    this.#onFatal = options.onFatal
    this.#durable = options.durableEndOffset
    this.#notified = options.durableEndOffset
    this.name = options.name
    this.#journal = options.journal
    this.segment = options.source.activeSegment()
    if (options.durableEndOffset === options.source.logEndOffset()) this.#allDurable()
    // What was put back after a crash is not on the device yet.
    if (this.#journal?.join(this) === true) this.segment.wroteAgain()
  }

  /** Everything below was covered by a completed fdatasync that began after it was written. */
  get durableEndOffset(): number {
    return this.#durable
  }

  /** How long the sync under way has taken so far; 0 when none is. For whoever watches for stalled disks. */
  syncRunningMs(nowMonotonicMs: number): number {
    return !this.#isRunning ? 0 : Math.max(0, nowMonotonicMs - this.#startedMs)
  }

  /** −1: everything is durable. */
  get unsyncedSinceMs(): number {
    return this.#sinceMs
  }

  /** To be told of each write, after it. */
  wrote(nowMonotonicMs: number): void {
    if (this.#sinceMs < 0) this.#sinceMs = nowMonotonicMs
    if (this.#isRunning && this.#nextSinceMs < 0) this.#nextSinceMs = nowMonotonicMs
  }

  request(trigger: FlushTrigger): void {
    if (this.#isRunning) {
      if (!this.#isRequested) this.#nextTrigger = trigger
      this.#isRequested = true
    } else if (this.#isStopped) return
    else if (this.#durable < this.#source.logEndOffset()) this.#start(trigger)
    // A roll has synced everything meanwhile: there is nothing to sync, but something to tell.
    else if (this.#notified < this.#durable) void Promise.resolve().then(() => this.tell())
  }

  onDurable(listener: (durableEndOffset: number) => void): void {
    this.#listeners.push(listener)
  }

  /** Blocks until the active segment is durable. Listeners hear of it with the next group commit. Throws DiskError. */
  syncNow(): void {
    const target = this.#source.logEndOffset()
    const segment = this.#source.activeSegment()
    if (this.#durable >= target && segment.isSynced) return
    try {
      segment.syncNow()
    } catch (error) {
      this.#isStopped = true
      throw error
    }
    this.#durable = target
    this.#allDurable()
  }

  /** The log was cut, or begun anew, and ends at `endOffset` now. All of it is durable. */
  truncatedTo(endOffset: number): void {
    this.#durable = endOffset
    this.#notified = Math.min(this.#notified, endOffset)
    // A sync under way must not announce what no longer exists.
    this.#target = Math.min(this.#target, endOffset)
    this.untilBytes = -1
    this.#allDurable()
  }

  /** Before anything is cut: what the journal has of it must not come back after a crash. Throws DiskError. */
  leaveJournal(): void {
    if (this.#journal?.has(this.name) === true) this.syncNow()
    this.#journal?.forget([this.name])
  }

  /** A new segment has begun, and the old one is durable. */
  rolled(): void {
    // A sync that still waits for the journal has nothing left to read there, and the old file may be deleted first.
    this.segment = this.#source.activeSegment()
    this.fromBytes = 0
    this.untilBytes = 0
    this.#allDurable()
  }

  /** No sync begins and no listener is called any more. */
  stop(): void {
    this.#isStopped = true
    this.#journal?.leave(this)
  }

  extend(): void {
    if (!this.#isRequested) return
    this.#coverAll()
    this.#nextSinceMs = -1
  }

  syncFile(): void {
    this.segment.sync(this.#fileSynced)
  }

  settle(done: (error: DiskError | null) => void): boolean {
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
    this.#probe.flushed(this.#clock.monotonicMs() - this.#startedMs, this.#trigger)
    this.#durable = Math.max(this.#durable, this.#target)
    if (this.segment === this.#source.activeSegment()) {
      this.#coveredBytes = Math.max(this.#coveredBytes, this.untilBytes)
    }
    this.#sinceMs = this.#nextSinceMs
    this.#nextSinceMs = -1
    // The next one goes to the device while the listeners answer for this one.
    if (this.#isRequested) this.request(this.#nextTrigger)
  }

  tell(): void {
    const durable = this.#durable
    if (this.#isStopped || durable <= this.#notified) return
    this.#notified = durable
    for (const listener of this.#listeners) listener(durable)
  }

  #allDurable(): void {
    this.#coveredBytes = this.#source.activeSegment().sizeBytes
    this.#sinceMs = -1
    this.#nextSinceMs = -1
  }

  #coverAll(): void {
    this.segment = this.#source.activeSegment()
    this.fromBytes = this.#coveredBytes
    this.untilBytes = this.segment.sizeBytes
    this.#target = this.#source.logEndOffset()
    this.#isRequested = false
  }

  #start(trigger: FlushTrigger): void {
    this.#trigger = trigger
    this.#coverAll()
    this.#isRunning = true
    this.#startedMs = this.#clock.monotonicMs()
    if (this.#journal?.take(this) !== true) this.syncFile()
  }
}
