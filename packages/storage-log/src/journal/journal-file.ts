// One of the write-ahead journal's two alternating files. It holds frames: checksummed groups of segment writes. Each
// reuse of the file, called a generation, overwrites it from the beginning.
import type { Disk, DiskError, DiskFile } from '@streambus/base'
import type { Segment } from '../segment/segment.ts'
import type { FrameBuilder, GenerationEnd } from './journal-frame.ts'
import type { RecoveredJournalFile } from './replay-journal.ts'

/** The file is preallocated in steps that double up to this size, so that most fsyncs need not update the file size. */
const PREALLOCATE_BYTES_MAX = 256 * 1024
const PREALLOCATE_BYTES_MIN = 2 * 1024
/** The block size of common file systems. */
const BLOCK_BYTES = 4096
const ZEROS = Buffer.alloc(PREALLOCATE_BYTES_MAX)

/** The journal's view of a log with unsynced writes. */
export interface JournaledLog {
  /** Name of the log's directory. */
  readonly name: string
  readonly segment: Segment
  /** The byte range of the segment to make durable. If it is unknown (−1), the segment file itself must be fsynced. */
  readonly fromBytes: number
  readonly untilBytes: number
  /** Called just before the frame is written, to extend the range by later writes that also requested an fsync. */
  extend(): void
  /** Called when the range is durable or the fsync has failed. The log may queue its next range immediately. */
  synced(error: DiskError | null): void
  /** Called after `synced`, to notify the log's listeners. */
  notifyListeners(): void
  /** Called instead of `synced` if the log must fsync its own segment. */
  syncFile(): void
  /**
   * Fsyncs the segment, so that its journal entries are no longer needed, and then calls `done`. Returns false without
   * calling `done` if the segment is already fsynced.
   */
  flushSegment(done: (error: DiskError | null) => void): boolean
}

/** For each log, the number of journal files that have it in `unflushedLogs`. A log in neither file is absent. */
export type UnflushedCounts = Map<JournaledLog, number>

/** A set that keeps `UnflushedCounts` up to date, so that the size of the union of two such sets is known. */
class CountedLogs extends Set<JournaledLog> {
  readonly #counts: UnflushedCounts

  constructor(counts: UnflushedCounts) {
    super()
    this.#counts = counts
  }

  override add(log: JournaledLog): this {
    if (this.has(log)) return this
    this.#counts.set(log, (this.#counts.get(log) ?? 0) + 1)
    return super.add(log)
  }

  override delete(log: JournaledLog): boolean {
    if (!super.delete(log)) return false
    if (this.#counts.get(log) === 1) this.#counts.delete(log)
    else this.#counts.set(log, 1)
    return true
  }
}

export class JournalFile {
  /** The logs that have entries in this file and whose segments may not be fsynced yet. */
  readonly unflushedLogs: Set<JournaledLog>
  /** The names of the logs that have entries in this file but have not been opened since startup. */
  readonly unopenedLogs: Set<string>
  readonly #disk: Disk
  readonly #directory: string
  readonly #name: string
  #handle: DiskFile | null = null
  /** Whether the file's directory entry is durable. */
  #isDirectoryEntryDurable: boolean
  #end: GenerationEnd
  #allocatedBytes: number
  /**
   * The names of the logs with entries in the current generation. `has` also checks those of the previous generation
   * until the file is overwritten.
   */
  #logNames: Set<string>
  #previousLogNames: ReadonlySet<string> = new Set()
  #isReplaced: boolean

  constructor(disk: Disk, directory: string, recoveredFile: RecoveredJournalFile, counts: UnflushedCounts) {
    this.unflushedLogs = new CountedLogs(counts)
    this.#disk = disk
    this.#directory = directory
    this.#name = recoveredFile.file
    this.#isDirectoryEntryDurable = recoveredFile.endBytes > 0
    // Copy the fields, because `recoveredFile` also references the file's contents.
    const { generation, endBytes, lastCrc } = recoveredFile
    this.#end = { generation, endBytes, lastCrc }
    this.#allocatedBytes = recoveredFile.endBytes
    this.#logNames = new Set(recoveredFile.names)
    this.unopenedLogs = new Set(recoveredFile.names)
    this.#isReplaced = recoveredFile.endBytes > 0
  }

  get generation(): number {
    return this.#end.generation
  }

  get endBytes(): number {
    return this.#end.endBytes
  }

  /** The number of logs with entries in the current generation. */
  get logCount(): number {
    return this.#logNames.size
  }

  /** Whether this generation's first frame is durable, which invalidates the file's older generations. */
  get isReplaced(): boolean {
    return this.#isReplaced
  }

  /** Whether the current generation has entries of the log. */
  hasInGeneration(name: string): boolean {
    return this.#logNames.has(name)
  }

  has(name: string): boolean {
    return this.#logNames.has(name) || (!this.#isReplaced && this.#previousLogNames.has(name))
  }

  /** Stops tracking these logs, whose entries were invalidated. */
  invalidate(names: ReadonlySet<string>): void {
    for (const name of names) {
      this.#logNames.delete(name)
      this.unopenedLogs.delete(name)
    }
    for (const log of this.unflushedLogs) if (names.has(log.name)) this.unflushedLogs.delete(log)
  }

  /** Starts a new generation, which overwrites the file from its beginning. */
  begin(generation: number): void {
    this.#end = { generation, endBytes: 0, lastCrc: 0 }
    this.#previousLogNames = this.#logNames
    this.#isReplaced = false
    this.#logNames = new Set()
  }

  /** Appends a frame. After a DiskError, the next frame is written at the same position. */
  write(frame: FrameBuilder, logs: readonly JournaledLog[]): void {
    const handle = this.#open()
    const { generation, endBytes } = this.#end
    const { bytes, crc } = frame.finish(this.#end)
    const frameEnd = endBytes + bytes.length
    while (this.#allocatedBytes < frameEnd) {
      const stepBytes = Math.min(Math.max(this.#allocatedBytes, PREALLOCATE_BYTES_MIN), PREALLOCATE_BYTES_MAX)
      handle.write([ZEROS.subarray(0, stepBytes)], this.#allocatedBytes)
      this.#allocatedBytes += stepBytes
    }
    const padding = this.#paddingBytes(endBytes, frameEnd)
    handle.write(padding === 0 ? [bytes] : [bytes, ZEROS.subarray(0, padding)], endBytes)
    this.#end = { generation, endBytes: frameEnd, lastCrc: crc }
    for (const log of logs) {
      this.#logNames.add(log.name)
      this.unflushedLogs.add(log)
    }
  }

  /**
   * The zeros that fill the last block of a frame. To overwrite part of a block that has left the page cache, the
   * kernel must read it first, which blocks the event loop. The older generation stays whole until it is replaced.
   */
  #paddingBytes(frameStart: number, frameEnd: number): number {
    const blockEnd = Math.ceil(frameEnd / BLOCK_BYTES) * BLOCK_BYTES
    const isNewBlock = blockEnd - BLOCK_BYTES >= frameStart
    return this.#isReplaced && isNewBlock ? Math.min(blockEnd, this.#allocatedBytes) - frameEnd : 0
  }

  sync(done: (error: DiskError | null) => void): void {
    const isDirectoryEntryDurable = this.#isDirectoryEntryDurable
    let pendingFsyncs = isDirectoryEntryDurable ? 1 : 2
    let firstError = null as DiskError | null
    const onSynced = (error: DiskError | null): void => {
      firstError ??= error
      if (--pendingFsyncs > 0) return
      this.#isDirectoryEntryDurable = true
      this.#isReplaced = firstError === null
      done(firstError)
    }
    this.#open().sync(onSynced)
    if (!isDirectoryEntryDurable) this.#disk.syncDirectorySoon(this.#directory, onSynced)
  }

  syncNow(): void {
    this.#open().syncNow()
    if (!this.#isDirectoryEntryDurable) this.#disk.syncDirectory(this.#directory)
    this.#isDirectoryEntryDurable = true
    this.#isReplaced = true
  }

  close(): void {
    this.#handle?.close()
    this.#handle = null
  }

  #open(): DiskFile {
    return (this.#handle ??= this.#disk.open(`${this.#directory}/${this.#name}`, { create: true }))
  }
}
