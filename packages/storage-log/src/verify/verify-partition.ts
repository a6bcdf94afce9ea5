// Checks one partition directory offline: segments, indexes, snapshots, leftover files and the log's end.
import { basename } from 'node:path'
import { type Disk, DiskError } from '@streambus/base'
import { LOG_START_FILE, logFileName, PENDING_SUFFIX } from '../file-names.ts'
import { type DirectoryContext, NO_CONTEXT } from './directory-context.ts'
import { EpochsCheck } from './epoch-check.ts'
import { classifyFileName, type StoredFileKind } from './file-kind.ts'
import { type IssueCode, reporterFor, type Severity, type VerifyOptions, type VerifyReport } from './report.ts'
import { checkSegment, isFileMissing, type LogScanState, type SegmentJob } from './segment-check.ts'
import { readCheckpointText, readLimited } from './small-file.ts'
import { ProducerReplay, SnapshotsCheck } from './snapshot-check.ts'

const PRODUCERS_MAX = 1_000_000

export interface VerifyPartitionOptions extends VerifyOptions {
  readonly disk: Disk
  /** The partition's own directory, `<log dir>/<topic>-<partition>`. */
  readonly directory: string
  readonly report: VerifyReport
  /** The log directory's checkpoints. Default: none, so the log's end is checked as after an unclean shutdown. */
  readonly context?: DirectoryContext
}

export interface PartitionFacts {
  readonly directory: string
  readonly logStartOffset: number
  readonly logEndOffset: number
  readonly segments: number
  readonly batches: number
  readonly records: number
  readonly bytes: number
}

/**
 * Checks everything in one partition directory without changing anything. Memory: one batch, and the producers of the
 * log. Time: one read of all segments. Disk errors become findings ('unreadable').
 */
export async function verifyPartition(options: VerifyPartitionOptions): Promise<PartitionFacts> {
  return new PartitionCheck(options).run()
}

class PartitionCheck {
  readonly #options: VerifyPartitionOptions
  readonly #context: DirectoryContext
  readonly #name: string
  readonly #isClean: boolean
  readonly #recoveryPoint: number
  /** The base offsets of the segments, ascending. */
  #segments: number[] = []
  #snapshotOffsets: number[] = []
  #logStartOffset = 0
  readonly #scan: LogScanState = {
    endOffset: -1,
    leaderEpoch: -1,
    previousFooter: null,
    isAfterCorruption: false,
    batches: 0,
    records: 0,
    bytes: 0
  }

  constructor(options: VerifyPartitionOptions) {
    this.#options = options
    this.#context = options.context ?? NO_CONTEXT
    this.#name = basename(options.directory)
    this.#isClean = this.#context.isClean && options.isLive !== true
    this.#recoveryPoint = this.#context.recoveryPoints.get(this.#name) ?? -1
  }

  async run(): Promise<PartitionFacts> {
    this.#listFiles()
    this.#logStartOffset = this.#readLogStart() ?? this.#context.logStarts.get(this.#name) ?? 0
    const { directory } = this.#options
    const isKafka = this.#context.isKafka === true
    const epochs = this.#catchDiskError(directory, () => new EpochsCheck(this.#options, this.#logStartOffset, isKafka))
    const snapshots = new SnapshotsCheck(this.#options, this.#snapshotOffsets)
    await this.#checkSegments(epochs, snapshots)
    const endOffset = Math.max(0, this.#scan.endOffset)
    if (this.#segments.length > 0) this.#checkEnd(endOffset)
    this.#catchDiskError(directory, () => snapshots.end(endOffset, this.#isClean))
    epochs?.end(endOffset, this.#isClean)
    const { batches, records, bytes } = this.#scan
    const logStartOffset = Math.max(this.#logStartOffset, this.#segments[0] ?? 0)
    return {
      directory,
      logStartOffset,
      logEndOffset: endOffset,
      segments: this.#segments.length,
      batches,
      records,
      bytes
    }
  }

  #listFiles(): void {
    const { disk, directory } = this.#options
    const names = this.#catchDiskError(directory, () => disk.list(directory)) ?? []
    const filesByName = new Map(
      names.map(entry => [entry.name, entry.isDirectory ? null : classifyFileName(entry.name)])
    )
    for (const [name, file] of filesByName) {
      if (file === null || file.suffixes.length > 0 || file.kind === 'manifest')
        this.#reportLeftover(name, file?.kind ?? null)
      else if (file.kind === 'log') this.#segments.push(file.baseOffset)
      else if (file.kind === 'snapshot') this.#snapshotOffsets.push(file.baseOffset)
    }
    this.#segments.sort((a, b) => a - b)
    this.#snapshotOffsets.sort((a, b) => a - b)
    for (const [name, file] of filesByName) {
      const isIndex = file !== null && file.suffixes.length === 0 && file.kind.endsWith('index')
      if (isIndex && !this.#segments.includes(file.baseOffset))
        this.#addIssue(name, 'info', 'leftover', 'its segment is missing')
    }
  }

  #reportLeftover(name: string, kind: StoredFileKind | null): void {
    if (name.endsWith(PENDING_SUFFIX)) {
      const message = 'part of an unfinished segment roll, which the broker completes; do not delete it'
      return this.#addIssue(name, 'info', 'leftover', message)
    }
    const file = classifyFileName(name)
    if (kind === null || file === null)
      return this.#addIssue(name, 'info', 'unknown-file', 'unknown file in a partition directory')
    const suffix = file.suffixes[0]
    if (suffix === 'corrupt') {
      const message =
        'a quarantined corrupt segment; the partition stays offline until an operator restores or removes it'
      return this.#addIssue(name, 'damage', 'quarantined', message)
    }
    const description =
      kind === 'manifest' || suffix === 'swap' || suffix === 'cleaned'
        ? 'left by an interrupted compaction; the next start finishes or undoes it'
        : suffix === 'torn'
          ? `bytes that log recovery truncated from the segment at byte ${file.tornPosition}; they are not served`
          : 'left by an interrupted deletion or replacement; the next start removes it'
    this.#addIssue(name, 'info', 'leftover', description)
  }

  /** Returns null if the log start file is missing or corrupt. The log directory's checkpoint then applies. */
  #readLogStart(): number | null {
    const { disk, directory, report } = this.#options
    const path = `${directory}/${LOG_START_FILE}`
    const bytes = this.#catchDiskError(path, () =>
      disk.exists(path) ? readLimited(disk, path, reporterFor(report, path)) : null
    )
    if (bytes === null) return null
    const { rows, problem } = readCheckpointText(bytes, { numbers: 1, isNamed: false, needsChecksum: true })
    const offset = rows[0]?.[0] ?? -1
    if (problem !== null) this.#addIssue(LOG_START_FILE, 'damage', 'bad-checkpoint', problem.message, problem.at)
    else if (offset < 0) this.#addIssue(LOG_START_FILE, 'damage', 'bad-checkpoint', 'it holds no offset')
    report.file({ path, kind: 'log-start', bytes: bytes.length, counts: { offset } })
    return problem === null && offset >= 0 ? offset : null
  }

  async #checkSegments(epochs: EpochsCheck | null, snapshots: SnapshotsCheck): Promise<void> {
    const { producersMax = PRODUCERS_MAX } = this.#options
    const replay = new ProducerReplay({ baseOffset: this.#segments[0] ?? 0, producersMax })
    // A replay cannot begin at a snapshot below the first segment, because the batches between them are deleted.
    snapshots.checkUpTo((this.#segments[0] ?? 0) - 1, null)
    for (const [i, baseOffset] of this.#segments.entries()) {
      // Check the snapshot at the segment's base offset first, because it gives the replay the transactions open there.
      if (i === 0 || this.#scan.endOffset === baseOffset) snapshots.checkUpTo(baseOffset, replay)
      await this.#checkSegment(i, { epochs, snapshots, replay })
    }
    snapshots.checkUpTo(Math.max(0, this.#scan.endOffset), replay)
  }

  async #checkSegment(i: number, checks: Pick<SegmentJob, 'epochs' | 'snapshots' | 'replay'>): Promise<void> {
    const { disk, directory, report } = this.#options
    const baseOffset = this.#segments[i] as number
    const job = {
      ...checks,
      disk,
      directory,
      baseOffset,
      nextBaseOffset: this.#segments[i + 1] ?? -1,
      recoveryPoint: this.#recoveryPoint,
      isClean: this.#isClean,
      cleanedBelow: this.#cleanedBelow(),
      isKafka: this.#context.isKafka === true,
      report,
      options: this.#options
    }
    try {
      await checkSegment(job, this.#scan)
    } catch (error) {
      this.#reportUnreadable(`${directory}/${logFileName(baseOffset, 'log')}`, error, this.#segments[i + 1] ?? null)
      this.#scan.isAfterCorruption = true
      checks.replay.markInexact()
    }
  }

  #cleanedBelow(): number {
    const { cleaned } = this.#context
    return cleaned === null ? Number.POSITIVE_INFINITY : (cleaned.get(this.#name) ?? 0)
  }

  #checkEnd(endOffset: number): void {
    const lastSegmentName = logFileName(this.#segments.at(-1) as number, 'log')
    const { isLive = false } = this.#options
    const recoveryPoint = this.#recoveryPoint
    if (!this.#scan.isAfterCorruption && !isLive && endOffset < recoveryPoint) {
      const message = `the log ends at offset ${endOffset}, below the checkpointed recovery point ${recoveryPoint}`
      this.#addIssue(lastSegmentName, 'damage', 'lost-records', message)
    } else if (this.#isClean && recoveryPoint >= 0 && endOffset > recoveryPoint && !this.#scan.isAfterCorruption) {
      const message = `the log ends at offset ${endOffset}; at the clean shutdown it ended at ${recoveryPoint}`
      this.#addIssue(lastSegmentName, 'damage', 'offset-order', message)
    }
    if (endOffset < this.#logStartOffset && !isLive) {
      const message = `the log starts at offset ${this.#logStartOffset} and ends at ${endOffset}`
      this.#addIssue(lastSegmentName, this.#isClean ? 'damage' : 'warning', 'lost-records', message)
    }
    const firstDirtyOffset = this.#context.cleaned?.get(this.#name) ?? 0
    if (firstDirtyOffset > endOffset && !isLive) {
      const message = `compaction was at offset ${firstDirtyOffset}, the log ends at ${endOffset}`
      this.#addIssue(lastSegmentName, this.#isClean ? 'damage' : 'warning', 'lost-records', message)
    }
  }

  // oxlint-disable-next-line max-params -- each parameter is a field of the finding
  #addIssue(name: string, severity: Severity, code: IssueCode, message: string, position = -1): void {
    reporterFor(this.#options.report, `${this.#options.directory}/${name}`)(severity, code, position, message)
  }

  #catchDiskError<T>(path: string, run: () => T): T | null {
    try {
      return run()
    } catch (error) {
      this.#reportUnreadable(path, error)
      return null
    }
  }

  /** Reports a disk error as a finding. For a segment, `nextOffset` is the offset of the next readable record. */
  #reportUnreadable(path: string, error: unknown, nextOffset?: number | null): void {
    if (!(error instanceof DiskError)) throw error
    const wasDeleted = isFileMissing(error) && this.#options.isLive === true
    const message = wasDeleted ? 'it was deleted during verification' : error.message
    const severity = wasDeleted ? 'info' : 'damage'
    const resumeAt = wasDeleted || nextOffset === undefined ? {} : { nextOffset }
    this.#options.report.finding({ severity, code: 'unreadable', path, position: -1, message, ...resumeAt })
  }
}
