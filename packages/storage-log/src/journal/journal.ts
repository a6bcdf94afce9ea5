// The write-ahead journal of a log directory: one fsync makes the recent writes of many logs durable.
import { type Clock, type Disk, DiskError, type Timer } from '@streambus/base'
import { isTransient } from '../errors.ts'
import { type JournaledLog, JournalFile, type UnflushedCounts } from './journal-file.ts'
import { entryBytes, FrameBuilder } from './journal-frame.ts'
import { type RecoveredJournalFiles, syncLastSegment } from './replay-journal.ts'
import { SegmentSyncPacer } from './segment-sync-pacer.ts'
import { readTopicIdBytes } from './stale-entries.ts'

/**
 * The journal rotates when its file has this many bytes per log, within the bounds below. A rotation costs one fsync
 * per log, so a smaller size means more fsyncs, and a larger size longer ones.
 */
const GENERATION_BYTES_PER_LOG = 256 * 1024
const GENERATION_BYTES_MIN = 8 * 1024 * 1024
const GENERATION_BYTES_MAX = 32 * 1024 * 1024
/** All segment fsyncs of the previous generation are due when the current one has this fraction of its size. */
const FSYNCS_DUE_FRACTION = 0.9
/** While those fsyncs are late, a generation may grow to this multiple of its size. */
const OVERFLOW_FACTOR = 2
/**
 * A log with more unsynced bytes than this fsyncs its own segment, which is cheaper than copying them to the journal.
 */
const ENTRY_BYTES_MAX = 32 * 1024
/**
 * A segment with this many unsynced bytes is fsynced before the rotation, because the journal's fsyncs wait while the
 * disk writes them. It is twice a log's share of a generation, so many evenly loaded logs need no extra fsync.
 */
const SEGMENT_BYTES_MAX = 2 * GENERATION_BYTES_PER_LOG
const FRAME_BYTES_MAX = 1024 * 1024
/** How long the logs fsync their own segments after the journal has needed a held file. Each attempt can block. */
const HELD_FILE_PAUSE_MS = 1_000

/**
 * An fsync takes about as long for a few bytes as for many, and file systems serialize the fsyncs of different files.
 * So small writes are also copied to the journal and share one fsync. The segments are fsynced later, after the journal
 * has rotated to its other file. Crash recovery first replays the journal into the segments (`replayJournal`). A replay
 * must never overwrite newer bytes, so call `invalidate` before truncating or resetting a log.
 */
export class Journal {
  readonly #disk: Disk
  readonly #directory: string
  readonly #onBegin: () => void
  readonly #frame = new FrameBuilder()
  readonly #topicIds = new WeakMap<JournaledLog, Buffer>()
  readonly #unflushed: UnflushedCounts = new Map()
  #current: JournalFile
  #other: JournalFile
  /** Fsyncs the segments that have entries in `#other`. */
  #pacer = new SegmentSyncPacer(new Set(), null)
  #clock: Clock | null = null
  #queuedLogs: JournaledLog[] = []
  #scheduleWrite = (write: () => void): void => write()
  /** Whether a journal write is scheduled or being fsynced. */
  #isBusy = false
  #isRotationDue = false
  #logsMax = Number.POSITIVE_INFINITY
  #generationBytesMax = GENERATION_BYTES_MAX
  #isBegun = false
  #isSyncingEarly = false
  #pauseTimer: Timer | null = null

  /** `onBegin` is called before the first frame is written. */
  constructor(disk: Disk, directory: string, [older, newer]: RecoveredJournalFiles, onBegin: () => void) {
    this.#disk = disk
    this.#directory = directory
    this.#onBegin = onBegin
    this.#other = new JournalFile(disk, directory, older, this.#unflushed)
    this.#current = new JournalFile(disk, directory, newer, this.#unflushed)
    if (newer.generation === 0) this.#current.begin(1)
  }

  /** Limits the number of logs whose writes are durable only in the journal, because each keeps a file open. */
  limitTo(logs: number): void {
    this.#logsMax = logs
  }

  /** Lowers the size at which the journal rotates, so that a simulation reaches many rotations with few records. */
  limitGenerationTo(bytes: number): void {
    this.#generationBytesMax = bytes
  }

  /** Sets the function that delays an idle journal's next write, so that appends in the meantime share one fsync. */
  batchWith(defer: (write: () => void) => void): void {
    this.#scheduleWrite = defer
  }

  /** Sets the clock that spreads the segment fsyncs after a rotation. Without one, they start immediately. */
  paceWith(clock: Clock): void {
    this.#clock = clock
  }

  /** Registers an opened log. Returns true if startup replayed entries for it, so that its segment needs an fsync. */
  join(log: JournaledLog): boolean {
    const files = [this.#current, this.#other].filter(file => file.unopenedLogs.delete(log.name))
    for (const file of files) file.unflushedLogs.add(log)
    return files.length > 0
  }

  /**
   * Queues a log for the next frame; its `synced` or `syncFile` is called later. Returns false if the log must fsync
   * its own segment instead.
   */
  enqueue(log: JournaledLog): boolean {
    if (this.#pauseTimer !== null || !fitsEntry(log)) return false
    if (this.#exceedsLogLimit(log)) {
      this.rotate()
      this.#pacer.advanceTo(1)
      return false
    }
    this.#queuedLogs.push(log)
    if (this.#isBusy) return true
    this.#isBusy = true
    this.#scheduleWrite(() => this.#write())
    return true
  }

  /** Unregisters a closed log, and cancels its queued flush. */
  leave(log: JournaledLog): void {
    this.#queuedLogs = this.#queuedLogs.filter(queuedLog => queuedLog !== log)
    this.#current.unflushedLogs.delete(log)
    this.#other.unflushedLogs.delete(log)
  }

  /** Whether crash recovery would replay any entry of the log with this directory name. */
  has(name: string): boolean {
    return this.#current.has(name) || this.#other.has(name)
  }

  /**
   * Durably invalidates the entries of the logs with these directory names, so that the logs can be truncated or reset.
   * Throws DiskError.
   */
  invalidate(names: readonly string[]): void {
    const nameSet = new Set(names)
    const queuedLogs = this.#queuedLogs.filter(({ name }) => nameSet.has(name))
    this.#queuedLogs = this.#queuedLogs.filter(({ name }) => !nameSet.has(name))
    for (const log of queuedLogs) log.syncFile()
    const journaledNames = names.filter(name => this.has(name))
    if (journaledNames.length === 0) return
    this.#frame.begin(journaledNames.reduce((sum, name) => sum + entryBytes(name, 0), 0))
    for (const name of journaledNames) this.#frame.addInvalidation(name)
    this.#current.write(this.#frame, [])
    this.#current.syncNow()
    for (const file of [this.#current, this.#other]) file.invalidate(new Set(journaledNames))
  }

  /**
   * Switches to the other journal file, unless the segment fsyncs of the last rotation are still in progress. Call it
   * about once a minute, so that crash recovery has little to replay.
   */
  rotate(): void {
    this.#isRotationDue = this.#isBusy
    if (!this.#isBusy) this.#rotate()
  }

  /**
   * Fsyncs the segments of all journaled logs concurrently. Call it before closing them, which would fsync serially.
   */
  async flushLogs(): Promise<void> {
    const flushes = Array.from(
      this.#unflushed.keys(),
      log => new Promise<void>(resolve => log.flushSegment(() => resolve()) || resolve())
    )
    await Promise.all(flushes)
  }

  /**
   * Call after all logs are closed. Returns false if the journal files must be kept, because the fsync failed for a log
   * that was replayed at startup but never opened.
   */
  close(): boolean {
    this.#isRotationDue = false
    this.#pauseTimer?.cancel()
    this.#pacer.stop()
    const isFlushed = this.#flushUnopened(this.#current) && this.#flushUnopened(this.#other)
    this.#current.close()
    this.#other.close()
    return isFlushed
  }

  #exceedsLogLimit(log: JournaledLog): boolean {
    return !this.#unflushed.has(log) && this.#unflushed.size + this.#queuedLogs.length >= this.#logsMax
  }

  /** The current generation's size, as a fraction of the size at which the journal rotates. */
  get #fillRatio(): number {
    const bytes = Math.max(this.#current.logCount, this.#other.logCount) * GENERATION_BYTES_PER_LOG
    return this.#current.endBytes / Math.min(Math.max(bytes, GENERATION_BYTES_MIN), this.#generationBytesMax)
  }

  #startSegmentSyncs(): void {
    this.#pacer.stop()
    this.#pacer = new SegmentSyncPacer(this.#other.unflushedLogs, this.#clock)
  }

  /** Switches files, unless the other file has entries of unsynced segments. No journal write may be in flight. */
  #rotate(): void {
    this.#isRotationDue = false
    // Logs that were opened after crash recovery have joined the other file without a rotation.
    if (this.#pacer.isDone) this.#startSegmentSyncs()
    if (!this.#pacer.isDone) return
    // Do not reuse the other file until the current file's previous generation is overwritten: the other file may hold
    // the entries that invalidate that generation's entries.
    if (!this.#current.isReplaced || !this.#flushUnopened(this.#other)) return
    const previousFile = this.#current
    this.#current = this.#other
    this.#other = previousFile
    this.#current.begin(previousFile.generation + 1)
    this.#startSegmentSyncs()
  }

  /** Fsyncs the last segment of each log that was replayed at startup but not opened. Returns false on a disk error. */
  #flushUnopened({ unopenedLogs }: JournalFile): boolean {
    try {
      for (const name of unopenedLogs) {
        syncLastSegment(this.#disk, `${this.#directory}/${name}`)
        unopenedLogs.delete(name)
      }
      return true
    } catch (error) {
      if (error instanceof DiskError) return false
      throw error
    }
  }

  #write(): void {
    if (this.#isRotationDue) this.#rotate()
    this.#extendQueuedEntries()
    const logs = this.#queuedLogs.splice(0, this.#countForFrame())
    this.#isBusy = logs.length > 0
    if (logs.length === 0) return
    if (this.#fillRatio >= 1) this.#rotate()
    this.#pacer.advanceTo(this.#fillRatio / FSYNCS_DUE_FRACTION)
    if (this.#fillRatio >= OVERFLOW_FACTOR) return this.#fallBackToSegmentSync(logs)
    try {
      this.#writeFrame(logs)
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      if (error.mayBeInUse) this.#pause()
      if (isTransient(error)) return this.#fallBackToSegmentSync(logs)
      for (const log of logs) log.synced(error)
      return
    }
    this.#current.sync(error => {
      for (const log of logs) log.synced(error)
      // An fsync error is fatal to the process, so no further frame is written.
      if (error !== null) return
      // Write the next frame first, so that its fsync runs while the logs' listeners send their responses.
      this.#write()
      for (const log of logs) log.notifyListeners()
    })
    this.#syncBusySegment(logs)
  }

  #syncBusySegment(logs: readonly JournaledLog[]): void {
    const busyLog = this.#isSyncingEarly ? undefined : logs.find(hasBusySegment)
    if (busyLog !== undefined) this.#isSyncingEarly = busyLog.flushSegment(() => (this.#isSyncingEarly = false))
  }

  /** Extends each queued entry by its log's newer writes. A log that exceeds the entry limit fsyncs its own segment. */
  #extendQueuedEntries(): void {
    for (const log of this.#queuedLogs) log.extend()
    if (this.#queuedLogs.every(fitsEntry)) return
    const large = this.#queuedLogs.filter(log => !fitsEntry(log))
    this.#queuedLogs = this.#queuedLogs.filter(fitsEntry)
    for (const log of large) log.syncFile()
  }

  #countForFrame(): number {
    let bytes = 0
    const overflowIndex = this.#queuedLogs.findIndex(log => (bytes += bytesOf(log)) > FRAME_BYTES_MAX)
    return overflowIndex < 0 ? this.#queuedLogs.length : overflowIndex
  }

  /** Throws DiskError. */
  #writeFrame(logs: readonly JournaledLog[]): void {
    this.#buildFrame(logs)
    if (!this.#isBegun) this.#onBegin()
    this.#isBegun = true
    this.#current.write(this.#frame, logs)
  }

  /** Builds a frame. A log's first entry in a generation is preceded by its topic id. Throws DiskError. */
  #buildFrame(logs: readonly JournaledLog[]): void {
    const topicIds = new Map<string, Buffer>()
    let bytes = 0
    for (const log of logs) {
      const { name } = log
      const topicId = this.#current.hasInGeneration(name) ? null : this.#topicIdOf(log)
      if (topicId !== null) topicIds.set(name, topicId)
      bytes += bytesOf(log) + (topicId === null ? 0 : entryBytes(name, topicId.length))
    }
    this.#frame.begin(bytes)
    for (const [name, topicId] of topicIds) this.#frame.addIdentity(name, topicId)
    for (const { name, segment, fromBytes: from, untilBytes: until } of logs) {
      this.#frame.add(name, segment.baseOffset, { file: segment, from, until })
    }
  }

  /** Returns the log's topic id, which is cached because it cannot change while the log is open. Throws DiskError. */
  #topicIdOf(log: JournaledLog): Buffer | null {
    const topicId = this.#topicIds.get(log) ?? readTopicIdBytes(this.#disk, `${this.#directory}/${log.name}`)
    if (topicId !== null) this.#topicIds.set(log, topicId)
    return topicId
  }

  #pause(): void {
    this.#pauseTimer ??= this.#clock?.after(HELD_FILE_PAUSE_MS, () => (this.#pauseTimer = null)) ?? null
  }

  #fallBackToSegmentSync(logs: readonly JournaledLog[]): void {
    for (const log of logs) log.syncFile()
    this.#write()
  }
}

function hasBusySegment({ segment }: JournaledLog): boolean {
  return segment.bytesSinceSync >= SEGMENT_BYTES_MAX
}

function fitsEntry({ fromBytes, untilBytes }: JournaledLog): boolean {
  return fromBytes >= 0 && untilBytes - fromBytes <= ENTRY_BYTES_MAX
}

function bytesOf({ name, fromBytes, untilBytes }: JournaledLog): number {
  return entryBytes(name, untilBytes - fromBytes)
}
