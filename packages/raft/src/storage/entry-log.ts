// Stores the Raft log in a storage-log `Log`. A separate file, the `DurableMark`, records the log's fsynced end offset,
// which distinguishes lost entries from a torn last write.
import { assert, type Disk, microtask, readWhole } from '@streambus/base'
import { computeCrc, HEADER_BYTES, readCrc, readSizeInBytes, summaryOfBuilt } from '@streambus/protocol/records'
import {
  FsyncQueue,
  LOG_CONFIG_DEFAULTS,
  Log,
  type LogConfig,
  LogCorrupt,
  type LogOptions,
  type LogReporter,
  SILENT_LOG_REPORTER,
  type TornTail
} from '@streambus/storage-log'
import type { Entry, Position } from '../core/entry.ts'
import { DurableMark } from './durable-mark.ts'
import { EntryBatches } from './entry-batches.ts'
import type { LogCopy } from './log-copy.ts'

const READ_BYTES = 1024 * 1024
/** The space reserved for a single-entry batch in addition to its command. */
const BATCH_OVERHEAD_BYTES = 128

/** Size limits and retention must not affect entries. Segments are small, so that a snapshot soon frees space. */
const ENTRY_LOG_CONFIG: LogConfig = {
  ...LOG_CONFIG_DEFAULTS,
  maxMessageBytes: 64 * 1024 * 1024,
  segmentBytes: 2 * 1024 * 1024,
  segmentMs: Number.MAX_SAFE_INTEGER,
  retentionMs: -1,
  retentionBytes: -1
}

export interface EntryLogOptions
  extends Pick<LogOptions, 'disk' | 'clock' | 'directory' | 'onFatal' | 'makeRoom' | 'reporter' | 'probe'> {
  /** The first index, if the log has to be created. */
  readonly beginsAt: number
  /**
   * The second copy of the Raft log that a single voter keeps on the same disk. While it is active, every entry is also
   * written to it.
   */
  readonly copy: LogCopy
}

interface SyncWaiter {
  endOffset: number
  readonly durable: () => void
}

export class EntryLog {
  readonly #options: EntryLogOptions
  readonly #durableMark: DurableMark
  #log: Log
  /** Whether a truncation has failed partway, so that the log is closed until `reopenIfClosed` recovers it. */
  #needsRecovery = false
  readonly #batches: EntryBatches
  #syncWaiters: SyncWaiter[] = []
  /** The minimum end offset at open. A shorter log has lost durable entries. */
  #expectedEndOffset: number
  #reservedBytes = 0
  #isClosed = false

  /** Throws LogCorrupt if durable entries are corrupt. Nothing is truncated or deleted in that case. */
  constructor(options: EntryLogOptions) {
    this.#options = options
    this.#batches = new EntryBatches(options.clock)
    const isNew = !options.disk.exists(options.directory)
    this.#durableMark = new DurableMark(options.disk, markPath(options.directory))
    this.#expectedEndOffset = this.#durableMark.offset
    try {
      this.#log = this.#openLog(isNew ? { logStartOffset: options.beginsAt } : {})
      this.#checkEndOffset()
      // Recovery has fsynced the log. Fsync a new `DurableMark` file too, so that a later startup can treat a file
      // without a valid offset as corrupt.
      if (this.#durableMark.isBlank) this.#durableMark.reset(this.#log.logEndOffset)
      else this.#durableMark.write(this.#log.logEndOffset)
    } catch (error) {
      this.#durableMark.close()
      throw error
    }
  }

  #openLog(start: Pick<LogOptions, 'logStartOffset'>): Log {
    const options = this.#options
    let isOpen = false
    const log = Log.open({
      ...options,
      ...start,
      config: ENTRY_LOG_CONFIG,
      reporter: withoutFalseAlarms(options.reporter ?? options.probe ?? SILENT_LOG_REPORTER, tail =>
        this.#markIfCorrupt(tail)
      ),
      fsyncQueue: new FsyncQueue(),
      cleanStart: false,
      storesLostRanges: false,
      recoveryPoint: this.#expectedEndOffset,
      lowerRecoveryPoint: offset => {
        // Do not lower the stored durable end offset when recovery quarantines a corrupt segment: `LogRecovery` needs
        // it to know which entries were lost.
        if (!isOpen) return
        this.#durableMark.reset(offset)
        this.#expectedEndOffset = offset
      },
      onTruncationFailed: () => (this.#needsRecovery = true)
    })
    isOpen = true
    log.onDurable(() => this.#onDurable())
    return log
  }

  /** Recovers the log after a failed truncation, which the caller then repeats. Throws LogCorrupt, DiskError. */
  #reopenIfClosed(): void {
    if (!this.#needsRecovery) return
    this.#log = this.#openLog({})
    this.#needsRecovery = false
    this.#checkEndOffset()
    this.#clampSyncWaiters()
  }

  /** The index of the last durable entry according to the `DurableMark` file. Does not open the log. */
  static lastDurableIndex(disk: Disk, directory: string): number {
    const mark = new DurableMark(disk, markPath(directory))
    mark.close()
    return mark.offset - 1
  }

  /** Whether the file with the durable end offset is missing or corrupt, so that lost entries cannot be detected. */
  static lacksMark(disk: Disk, directory: string): boolean {
    const mark = new DurableMark(disk, markPath(directory))
    mark.close()
    return mark.isBlank
  }

  /** Whether the log or its `DurableMark` file exists. */
  static exists(disk: Disk, directory: string): boolean {
    return disk.exists(directory) || disk.exists(markPath(directory))
  }

  /**
   * Resets the stored durable end offset after the log was quarantined, so that an empty log can be opened in its
   * place.
   */
  static resetMark(disk: Disk, directory: string): void {
    const mark = new DurableMark(disk, markPath(directory))
    mark.reset(0)
    mark.close()
  }

  /** Deletes the log and its `DurableMark` file. */
  static remove(disk: Disk, directory: string): void {
    disk.removeDirectory(directory)
    if (disk.exists(markPath(directory))) disk.unlink(markPath(directory))
  }

  get firstIndex(): number {
    return this.#log.logStartOffset
  }

  get lastIndex(): number {
    return this.#log.logEndOffset - 1
  }

  /** The statistics of the underlying log, for monitoring. */
  get stats(): Pick<Log, 'sizeBytes' | 'indexFiles' | 'syncRunningMs' | 'activeSegment'> {
    return this.#log
  }

  /** Entries from `index` on, with their checksums verified. Throws LogCorrupt, DiskError. */
  readFrom(index: number): Entry[] {
    const entries: Entry[] = []
    const untilOffset = this.#log.logEndOffset
    for (let nextIndex = Math.max(index, this.#log.logStartOffset); nextIndex < untilOffset;) {
      const read = this.#log.read({ fromOffset: nextIndex, untilOffset, bytesMax: READ_BYTES, minOneBatch: true })
      try {
        const bytes = read.buffer ?? Buffer.alloc(0)
        for (let position = 0; position < bytes.length || position === 0;) {
          const batch = this.#batches.validateAt(bytes, position)
          if (batch?.index !== nextIndex) throw this.#corruptionError(`entry ${nextIndex} is missing or corrupt`)
          entries.push(this.#batches.entryOf(bytes, batch))
          position += batch.sizeBytes
          nextIndex++
        }
      } finally {
        read.release()
      }
    }
    return entries
  }

  /** Discards all entries, so that the next one has `index + 1`. Durable when it returns. */
  restartAfter({ index }: Position): void {
    this.#reopenIfClosed()
    this.#log.restartAt(index + 1)
    this.#options.copy.truncateFrom(0)
    this.#clampSyncWaiters()
  }

  /** Preallocates space for one entry, in addition to earlier reservations. Returns false if the disk is full. */
  reserve(commandBytes: number): boolean {
    const bytes = commandBytes + BATCH_OVERHEAD_BYTES
    if (!this.#log.reserve(this.#reservedBytes + bytes)) return false
    this.#reservedBytes += bytes
    return true
  }

  /** Truncates any conflicting suffix and appends `entries`. Calls `durable` once the write is fsynced. */
  append(entries: readonly Entry[], durable: () => void): void {
    this.#reopenIfClosed()
    const first = entries[0]
    if (first !== undefined && first.index < this.#log.logEndOffset) {
      this.#log.truncateTo(first.index)
      this.#options.copy.truncateFrom(first.index)
      this.#clampSyncWaiters()
    }
    this.add(entries)
    // Entries written by `add` need no fsync of their own: they become durable with the next entries.
    const isNothingNew = entries.length === 0 && this.#syncWaiters.length === 0
    const endOffset = isNothingNew ? this.#log.durableEndOffset : this.#log.logEndOffset
    this.#syncWaiters.push({ endOffset, durable })
    // The callback must be asynchronous.
    if (this.#log.durableEndOffset >= endOffset) microtask(() => this.#onDurable())
    else this.#log.requestSync()
  }

  /** Writes entries without an fsync. They become durable with the next non-empty `append`. */
  add(entries: readonly Entry[]): void {
    for (const entry of entries) {
      assert(entry.index === this.#log.logEndOffset, 'the stored log has no holes')
      this.#appendEntry(entry)
    }
    this.#reservedBytes = 0
  }

  dropPrefix(index: number): void {
    if (this.#needsRecovery || index < this.#log.logStartOffset || index >= this.#log.logEndOffset) return
    this.#log.deleteRecordsBefore(index + 1)
    this.#log.applyRetention(this.#options.clock.wallMs(), index + 1)
  }

  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#syncWaiters = []
    if (!this.#log.isFailed) this.#log.closeClean()
    this.#durableMark.close()
  }

  closeUnclean(): void {
    this.#isClosed = true
    this.#log.closeUnclean()
    this.#durableMark.close()
  }

  #appendEntry(entry: Entry): void {
    const batch = this.#batches.encode(entry)
    const options = { leaderEpoch: entry.term, origin: 'raft' as const }
    this.#log.append(batch, 0, batch.length, summaryOfBuilt(batch), options)
    this.#options.copy.append(batch)
  }

  #onDurable(): void {
    if (this.#isClosed) return
    const { durableEndOffset } = this.#log
    // Store the durable end offset before acknowledging. Otherwise recovery could mistake a corrupt acknowledged entry
    // for a torn write, and silently truncate it.
    this.#durableMark.write(durableEndOffset)
    // A single voter skips this fsync, because its second copy of the Raft log (`LogCopy`) also shows where the log
    // ended.
    if (!this.#options.copy.isActive) this.#durableMark.syncSoon(this.#options.clock, this.#options.onFatal)
    while (this.#syncWaiters[0] !== undefined && this.#syncWaiters[0].endOffset <= durableEndOffset) {
      this.#syncWaiters.shift()?.durable()
    }
  }

  #clampSyncWaiters(): void {
    const { logEndOffset } = this.#log
    for (const waiter of this.#syncWaiters) waiter.endOffset = Math.min(waiter.endOffset, logEndOffset)
  }

  /**
   * Before recovery truncates a corrupt tail, raises the stored durable end offset past the tail's first entry, so that
   * a restart still detects the loss.
   */
  #markIfCorrupt(tail: TornTail): void {
    if (!isCorruptTail(this.#options.disk, tail)) return
    this.#expectedEndOffset = tail.fromOffset + 1
    this.#durableMark.reset(this.#expectedEndOffset)
  }

  /** Throws LogCorrupt if the log ends before the stored durable end offset, even if all its batches are valid. */
  #checkEndOffset(): void {
    if (this.#log.logEndOffset >= this.#expectedEndOffset) return
    const problem = `it ends at ${this.#log.logEndOffset}, but was durable up to ${this.#expectedEndOffset}`
    this.#log.closeUnclean()
    throw this.#corruptionError(problem)
  }

  #corruptionError(reason: string): LogCorrupt {
    return new LogCorrupt({ path: this.#options.directory, position: 0, reason, quarantined: null })
  }
}

/**
 * Hides two harmless events from the log's reporter. One is the truncation of preallocated zeros, which
 * are not a torn tail. The other is an offset gap from 0, which is normal for a log that starts after a snapshot;
 * `LogRecovery` checks that no entry is missing between snapshot and log.
 */
function withoutFalseAlarms(reporter: LogReporter, onTail: (tail: TornTail) => void): LogReporter {
  let savedTailBytes = 0
  return {
    ...reporter,
    tailSetAside(tail) {
      savedTailBytes = tail.bytes
      onTail(tail)
      reporter.tailSetAside(tail)
    },
    recovered: (scannedBytes, truncatedBytes) =>
      reporter.recovered(scannedBytes, Math.min(truncatedBytes, savedTailBytes)),
    holeFound(gap) {
      if (gap.fromOffset > 0) reporter.holeFound(gap)
    }
  }
}

/** The `DurableMark` file's path. It is outside the log's directory, so that it stays when the log is quarantined. */
function markPath(directory: string): string {
  return `${directory}.durable`
}

/** The unit that a disk writes atomically. */
const SECTOR_BYTES = 512
/** The maximum number of trailing zero bytes to try as part of a batch whose length field may be corrupt. */
const TRAILING_ZEROS_MAX = 16

/**
 * Whether a tail that recovery is about to truncate is corrupt rather than torn. A sector lost in a power failure reads
 * as zeros, so an invalid first batch without such a sector was written fully and corrupted later. Throws DiskError.
 */
function isCorruptTail(disk: Disk, { path, hasBatches }: TornTail): boolean {
  if (hasBatches) return false
  const bytes = readWhole(disk, path)
  // The file's name has the tail's position in its segment.
  const firstSectorEnd = SECTOR_BYTES - (Number(/(\d+)\.torn$/.exec(path)?.[1]) % SECTOR_BYTES)
  const isZero = (from: number, until: number): boolean => bytes.subarray(from, until).every(byte => byte === 0)
  if (bytes.length < HEADER_BYTES || isZero(0, firstSectorEnd)) return false
  if (hasValidChecksum(bytes)) return true
  const sizeBytes = Math.max(readSizeInBytes(bytes, 0), HEADER_BYTES)
  for (let from = firstSectorEnd; from < sizeBytes; from += SECTOR_BYTES) {
    if (isZero(from, from + SECTOR_BYTES)) return false
  }
  return sizeBytes <= bytes.length
}

/** Checks the first batch's CRC without its length field, which the CRC does not cover and which may be corrupt. */
function hasValidChecksum(bytes: Buffer): boolean {
  const dataEnd = Math.max(bytes.findLastIndex(byte => byte !== 0) + 1, HEADER_BYTES)
  for (let end = dataEnd; end <= Math.min(dataEnd + TRAILING_ZEROS_MAX, bytes.length); end++) {
    if (computeCrc(bytes, 0, end) === readCrc(bytes, 0)) return true
  }
  return false
}
