// Checks one segment and its indexes in a single pass, and continues after corrupt bytes.
import { crc32c, DiskError, type DiskFile } from '@streambus/base'
import { CRC_START, DELETE_HORIZON_BIT, HEADER_BYTES, readRecordCount } from '@streambus/protocol/records'
import { logFileName } from '../file-names.ts'
import type { AbortedTransaction } from '../lookup/transaction-index.ts'
import { classifyBadTail, findValidBatch } from '../recovery/bad-tail.ts'
import { StoredBatch } from '../segment/stored-batch.ts'
import { BatchCheck, frameProblem } from './batch-check.ts'
import type { EpochsCheck } from './epoch-check.ts'
import { FileWindow } from './file-window.ts'
import { type AddIssue, type IssueCode, reporterFor, type Severity } from './report.ts'
import { type IndexesJob, SegmentIndexesCheck } from './segment-indexes-check.ts'
import type { SnapshotsCheck } from './snapshot-check.ts'
import { readTransactionSeal } from './transaction-check.ts'

const BATCH_BYTES_MAX = 128 * 1024 * 1024
const DECOMPRESSED_BYTES_MAX = 256 * 1024 * 1024
const CRC_CHUNK_BYTES = 1024 * 1024
const PROGRESS_BYTES = 4 * 1024 * 1024
const RELATIVE_OFFSET_MAX = 2 ** 31 - 1

/** The verification state that is carried from one segment to the next. */
export interface LogScanState {
  /** One past the last offset; −1 before the first segment. */
  endOffset: number
  leaderEpoch: number
  /**
   * The previous segment's end offset and size in its index footer, and its actual size. Null without a valid footer.
   */
  previousFooter: { readonly endOffset: number; readonly logBytes: number; readonly fileBytes: number } | null
  /** Whether the preceding bytes were corrupt, so that an offset gap needs no finding of its own. */
  isAfterCorruption: boolean
  batches: number
  records: number
  bytes: number
}

export interface SegmentJob extends IndexesJob {
  /** The offset below which gaps may come from compaction; Infinity if unknown. */
  readonly cleanedBelow: number
  /** Whether Kafka wrote the log. A Kafka follower can have unrecorded compaction gaps, even in its active segment. */
  readonly isKafka: boolean
  readonly epochs: EpochsCheck | null
  readonly snapshots: SnapshotsCheck | null
}

/** Checks one segment and its indexes, in one pass over the file. Throws DiskError. */
export async function checkSegment(job: SegmentJob, scan: LogScanState): Promise<void> {
  const path = `${job.directory}/${logFileName(job.baseOffset, 'log')}`
  const file = job.disk.open(path, { readOnly: true })
  const indexes = new SegmentIndexesCheck(job)
  try {
    await new SegmentCheck(job, scan, file, indexes).run()
  } finally {
    indexes.close()
    file.close()
  }
}

class SegmentCheck {
  readonly #job: SegmentJob
  readonly #scan: LogScanState
  readonly #file: DiskFile
  readonly #indexes: SegmentIndexesCheck
  readonly #window: FileWindow
  readonly #batchCheck: BatchCheck
  readonly #addIssue: AddIssue
  readonly #batch = new StoredBatch()
  readonly #fileBytes: number
  /** Whether this is the last segment after an unclean shutdown, to which the rules of log recovery apply. */
  readonly #mayHaveTornTail: boolean
  /** The first offset that is not known to be durable. */
  readonly #unsyncedFrom: number
  #batchCount = 0
  #recordCount = 0
  #maxTimestamp = -1
  /** The cached position of the next valid batch, or Infinity if there is none. */
  #nextValidAt = -1
  /** Whether the scan has reached a torn or zero-filled tail. */
  #hasReachedTail = false

  constructor(job: SegmentJob, scan: LogScanState, file: DiskFile, indexes: SegmentIndexesCheck) {
    this.#job = job
    this.#scan = scan
    this.#file = file
    this.#indexes = indexes
    this.#addIssue = reporterFor(job.report, file.path)
    this.#fileBytes = file.sizeBytes()
    this.#window = new FileWindow(file, this.#fileBytes, job.options.batchBytesMax ?? BATCH_BYTES_MAX)
    this.#batchCheck = new BatchCheck(job.options.decompressedBytesMax ?? DECOMPRESSED_BYTES_MAX)
    this.#mayHaveTornTail = job.nextBaseOffset < 0 && !job.isClean
    this.#unsyncedFrom = Math.max(job.recoveryPoint, job.baseOffset)
  }

  async run(): Promise<void> {
    this.#checkBaseOffset()
    let position = 0
    let reportedBytes = 0
    while (position < this.#fileBytes && !this.#hasReachedTail) {
      position = this.#checkBatchAt(position)
      if (position - reportedBytes >= PROGRESS_BYTES) {
        await this.#job.report.progress?.(position - reportedBytes)
        reportedBytes = position
      }
    }
    await this.#job.report.progress?.(Math.max(0, this.#fileBytes - reportedBytes))
    this.#end()
  }

  /** Checks that the segment begins where the previous one ends, without overlap or gap. */
  #checkBaseOffset(): void {
    const { baseOffset } = this.#job
    const { endOffset } = this.#scan
    if (endOffset > baseOffset) {
      const message = `it begins at offset ${baseOffset}, but the segment before ends at ${endOffset}`
      this.#addIssue('damage', 'offset-order', -1, message)
    } else if (endOffset >= 0 && endOffset < baseOffset) {
      this.#reportGap({ from: endOffset, to: baseOffset, position: -1 }, this.#boundarySeverity(endOffset))
    }
    this.#scan.endOffset = baseOffset
    this.#scan.isAfterCorruption = false
  }

  /** Checks the batch at `position`, and returns the next position to check. */
  #checkBatchAt(position: number): number {
    const header = this.#window.view(position, HEADER_BYTES) as Buffer
    const remainingBytes = this.#fileBytes - position
    if (header.length < HEADER_BYTES) {
      return this.#reportInvalidBatch(position, position, `${remainingBytes} bytes are too few for a batch header`)
    }
    this.#batch.read(header, 0)
    const problem = frameProblem(this.#batch, remainingBytes)
    if (problem !== null) return this.#reportInvalidBatch(position, position + problem.at, problem.message)
    const rejection = this.#rejectionReason()
    if (rejection !== null && this.#reportIfTornTail(position, rejection)) return this.#fileBytes
    const end = position + this.#batch.sizeBytes
    const bytes = this.#window.view(position, this.#batch.sizeBytes)
    const crc = bytes === null ? this.#crcInParts(position, end) : crc32c(bytes.subarray(CRC_START))
    if (crc !== this.#batch.crc) return this.#reportBadCrc(position, crc)
    this.#checkOrder(position)
    this.#processBatch(position, bytes)
    return end
  }

  /** Why log recovery would reject this batch, or null. Batches below the recovery point are not considered. */
  #rejectionReason(): string | null {
    const { baseOffset, lastOffset, leaderEpoch } = this.#batch
    const { endOffset } = this.#scan
    const isUnsynced = lastOffset >= this.#unsyncedFrom
    if (!this.#mayHaveTornTail || this.#scan.isAfterCorruption || !isUnsynced) return null
    const isCopiedGap = this.#job.isKafka && baseOffset > endOffset && this.#job.replay.hasOffsetGaps
    if (baseOffset !== endOffset && !isCopiedGap) return `base offset ${baseOffset}, expected ${endOffset}`
    const isEpochOlder = this.#batchCount > 0 && leaderEpoch < this.#scan.leaderEpoch
    return isEpochOlder ? `leader epoch ${leaderEpoch} after ${this.#scan.leaderEpoch}` : null
  }

  #checkOrder(position: number): void {
    const { baseOffset, lastOffset, leaderEpoch } = this.#batch
    const { endOffset } = this.#scan
    const isFirst = this.#batchCount === 0
    if (baseOffset < endOffset) {
      const lowerBoundText = isFirst ? `${endOffset}, the file's name` : `${endOffset}, where the batch before ends`
      this.#addIssue('damage', 'offset-order', position, `base offset ${baseOffset} is below ${lowerBoundText}`)
      this.#job.replay.markInexact()
    } else if (baseOffset > endOffset && this.#overlapsNext(position)) {
      const message = `base offset ${baseOffset}, expected ${endOffset}: the batch overlaps the next one`
      this.#addIssue('damage', 'offset-order', position, message)
      this.#job.replay.markInexact()
    } else if (baseOffset > endOffset) {
      const gap = { from: endOffset, to: baseOffset, position }
      this.#reportGap(gap, this.#gapSeverity(endOffset))
    }
    if (lastOffset - this.#job.baseOffset > RELATIVE_OFFSET_MAX) {
      const message = `offset ${lastOffset} is too far from the file's name for an index`
      this.#addIssue('damage', 'offset-order', position, message)
    }
    if (leaderEpoch < this.#scan.leaderEpoch) {
      const message = `leader epoch ${leaderEpoch} after ${this.#scan.leaderEpoch}`
      this.#addIssue('damage', 'epoch-order', position + 12, message)
    }
    this.#scan.isAfterCorruption = false
  }

  /**
   * Whether the batch's offsets overlap the next batch's. Reads the file directly, because a read through the
   * `FileWindow` buffer could overwrite the current batch.
   */
  #overlapsNext(position: number): boolean {
    const { lastOffset, sizeBytes } = this.#batch
    const header = Buffer.allocUnsafe(HEADER_BYTES)
    if (this.#file.read(header, position + sizeBytes) < HEADER_BYTES) return false
    const nextBatch = new StoredBatch()
    nextBatch.read(header, 0)
    return nextBatch.isPlausible && lastOffset >= nextBatch.baseOffset
  }

  #reportGap(gap: { from: number; to: number; position: number }, severity: Severity): void {
    const { from, to, position } = gap
    if (!this.#scan.isAfterCorruption) {
      this.#addIssue(severity, 'offset-gap', position, `offsets ${from} … ${to - 1} are missing`)
    }
    this.#job.replay.markInexact()
  }

  /**
   * The severity of an offset gap between segments. The previous segment's index footer distinguishes compaction from a
   * shortened or missing file.
   */
  #boundarySeverity(from: number): Severity {
    const { previousFooter } = this.#scan
    const { baseOffset, cleanedBelow } = this.#job
    if (this.#job.options.noGaps === true) return 'damage'
    if (previousFooter?.endOffset === baseOffset)
      return previousFooter.logBytes === previousFooter.fileBytes ? 'info' : 'damage'
    if (previousFooter?.endOffset === from) return 'damage'
    if (from < cleanedBelow) return 'info'
    // Earlier gaps without a cleaner checkpoint suggest a Kafka follower that replicated a compacted log.
    return this.#job.isKafka && cleanedBelow === 0 && this.#job.replay.hasOffsetGaps ? 'warning' : 'damage'
  }

  #gapSeverity(from: number): Severity {
    if (this.#job.options.noGaps === true) return 'damage'
    return from < this.#job.cleanedBelow ? 'info' : 'warning'
  }

  #processBatch(position: number, bytes: Buffer | null): void {
    const { replay, epochs, snapshots } = this.#job
    const batch = this.#batch
    snapshots?.checkUpTo(batch.baseOffset, replay)
    epochs?.batch(batch)
    this.#indexes.batch(batch, position)
    if (bytes === null) {
      replay.markInexact()
      const message = `batch at offset ${batch.baseOffset}: ${batch.sizeBytes} bytes are above the limit; its records were not checked`
      this.#addIssue('info', 'unchecked-records', position, message)
    } else this.#checkRecords(position, bytes)
    this.#batchCount++
    this.#maxTimestamp = Math.max(this.#maxTimestamp, batch.maxTimestamp)
    this.#scan.endOffset = batch.lastOffset + 1
    this.#scan.leaderEpoch = batch.leaderEpoch
  }

  #checkRecords(position: number, bytes: Buffer): void {
    const { replay, options } = this.#job
    const batch = this.#batch
    const records = this.#batchCheck.run(bytes, batch, position, (severity, code, errorPosition, text) => {
      if (severity === 'damage') this.#reportUnreadable(code, errorPosition, text, position + batch.sizeBytes)
      else this.#addIssue(severity, code, errorPosition, text)
    })
    this.#recordCount += records
    const isCompacted = readRecordCount(bytes, 0) <= batch.lastOffsetDelta
    if (isCompacted && options.noGaps === true) {
      const message = `batch at offset ${batch.baseOffset}: ${records} records in ${batch.lastOffsetDelta + 1} offsets`
      this.#addIssue('damage', 'offset-gap', position, message)
    }
    if (isCompacted || (batch.attributes & DELETE_HORIZON_BIT) !== 0) replay.markInexact()
    const aborted: AbortedTransaction | null = replay.apply(batch, bytes)
    if (aborted !== null) this.#indexes.checkAborted(aborted, replay.isExact && !replay.hasOffsetGaps)
  }

  /** Reports that the bytes at `position` are not a batch. Returns the position of the next valid batch. */
  #reportInvalidBatch(position: number, errorPosition: number, message: string): number {
    if (this.#isZeroTail(position)) return this.#fileBytes
    if (this.#reportIfTornTail(position, message)) return this.#fileBytes
    const nextPosition = findValidBatch(this.#file, { from: position + 1, until: this.#fileBytes }, 0)
    const end = nextPosition < 0 ? this.#fileBytes : nextPosition
    const continuationText =
      nextPosition < 0 ? 'no whole batch follows' : `the next whole batch begins at byte ${nextPosition}`
    this.#reportUnreadable('bad-batch', errorPosition, `${message}; ${continuationText}`, end)
    this.#skipCorruption(end)
    return end
  }

  #reportBadCrc(position: number, crc: number): number {
    const message = `CRC is ${this.#batch.crc}, but the computed CRC is ${crc}`
    const isUnsynced = this.#batch.lastOffset >= this.#unsyncedFrom
    if (isUnsynced && this.#reportIfTornTail(position, message)) return this.#fileBytes
    let end = position + this.#batch.sizeBytes
    // The length field may be the corrupt part, so trust it only if another batch follows at `end`.
    if (end < this.#fileBytes && !this.#isBatchAt(end)) {
      const nextPosition = findValidBatch(this.#file, { from: position + 1, until: this.#fileBytes }, 0)
      end = nextPosition < 0 ? this.#fileBytes : nextPosition
    }
    this.#reportUnreadable('bad-crc', position, `batch at offset ${this.#batch.baseOffset}: ${message}`, end)
    this.#skipCorruption(end)
    return end
  }

  /** Reports corruption up to byte `end` that blocks consumers, with the next readable offset. */
  // oxlint-disable-next-line max-params -- each parameter is a field of the finding
  #reportUnreadable(code: IssueCode, position: number, message: string, end: number): void {
    const nextOffset = this.#nextReadableOffset(end)
    this.#job.report.finding({ severity: 'damage', code, path: this.#file.path, position, message, nextOffset })
  }

  #nextReadableOffset(position: number): number | null {
    if (position > this.#nextValidAt) {
      const validPosition = findValidBatch(this.#file, { from: position, until: this.#fileBytes }, 0)
      this.#nextValidAt = validPosition < 0 ? Number.POSITIVE_INFINITY : validPosition
    }
    const { nextBaseOffset } = this.#job
    if (this.#nextValidAt === Number.POSITIVE_INFINITY) return nextBaseOffset < 0 ? null : nextBaseOffset
    const nextBatch = new StoredBatch()
    nextBatch.read(this.#window.view(this.#nextValidAt, HEADER_BYTES) as Buffer, 0)
    return nextBatch.baseOffset
  }

  #isBatchAt(position: number): boolean {
    const header = this.#window.view(position, HEADER_BYTES) as Buffer
    const nextBatch = new StoredBatch()
    if (header.length < HEADER_BYTES) return false
    nextBatch.read(header, 0)
    return frameProblem(nextBatch, this.#fileBytes - position) === null
  }

  #skipCorruption(end: number): void {
    this.#scan.isAfterCorruption = true
    this.#job.replay.markInexact()
    const header = this.#window.view(end, HEADER_BYTES) as Buffer
    if (header.length < HEADER_BYTES) return this.#indexes.skipTo(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY)
    const nextBatch = new StoredBatch()
    nextBatch.read(header, 0)
    this.#indexes.skipTo(end, nextBatch.baseOffset)
  }

  #isZeroTail(position: number): boolean {
    if (!this.#window.isZeroFrom(position)) return false
    const { nextBaseOffset, isClean } = this.#job
    const { endOffset } = this.#scan
    const zerosText = `${this.#fileBytes - position} zero bytes at the end`
    const isComplete =
      nextBaseOffset < 0 ? !isClean || this.#job.recoveryPoint === endOffset : nextBaseOffset === endOffset
    if (isComplete && (!this.#mayHaveTornTail || endOffset >= this.#job.recoveryPoint)) {
      // A frequently fsynced log preallocates zeros and truncates them at a clean shutdown, so they are expected only
      // in the last segment after a crash.
      const severity = this.#mayHaveTornTail ? 'info' : 'warning'
      this.#addIssue(severity, 'zero-tail', position, `${zerosText}; no records are missing`)
    } else {
      this.#reportUnreadable('zero-tail', position, `${zerosText}, where records should be`, this.#fileBytes)
      this.#scan.isAfterCorruption = true
    }
    this.#hasReachedTail = true
    return true
  }

  /** Returns whether the bytes from `position` on are a torn tail, and reports it if so. */
  #reportIfTornTail(position: number, message: string): boolean {
    if (!this.#mayHaveTornTail || this.#scan.isAfterCorruption) return false
    const { endOffset } = this.#scan
    const tail = { position, fileBytes: this.#fileBytes, endOffset, recoveryPoint: this.#unsyncedFrom }
    const kind = classifyBadTail(this.#file, tail)
    if (kind === 'corrupt' || kind === 'foreign') return false
    const bytes = `${this.#fileBytes - position} bytes from offset ${endOffset} on (${message})`
    const isLive = this.#job.options.isLive === true
    if (kind === 'lost-sectors') {
      const reason = 'whole batches follow bytes that never reached the disk'
      this.#addIssue(
        'warning',
        'lost-sectors',
        position,
        `${bytes}: ${reason}; the next start truncates them and keeps a copy`
      )
    } else if (isLive) this.#addIssue('info', 'torn-tail', position, `${bytes}: a running broker may be writing them`)
    else
      this.#addIssue(
        'warning',
        'torn-tail',
        position,
        `${bytes}: torn by an unclean shutdown; the next start truncates them`
      )
    this.#hasReachedTail = true
    return true
  }

  #crcInParts(position: number, end: number): number {
    let crc = 0
    for (let chunkStart = position + CRC_START; chunkStart < end; chunkStart += CRC_CHUNK_BYTES) {
      crc = crc32c(this.#window.view(chunkStart, Math.min(CRC_CHUNK_BYTES, end - chunkStart)) as Buffer, crc)
    }
    return crc
  }

  #end(): void {
    const { replay, report } = this.#job
    const { endOffset } = this.#scan
    const isExact = replay.isExact && !replay.hasOffsetGaps
    this.#indexes.end({ endOffset, maxTimestampMs: this.#maxTimestamp, isExact, hasBatches: this.#batchCount > 0 })
    this.#scan.previousFooter = this.#readFooter()
    this.#scan.batches += this.#batchCount
    this.#scan.records += this.#recordCount
    this.#scan.bytes += this.#fileBytes
    const counts = { batches: this.#batchCount, records: this.#recordCount }
    report.file({ path: this.#file.path, kind: 'log', bytes: this.#fileBytes, counts })
  }

  #readFooter(): LogScanState['previousFooter'] {
    const { disk, directory, baseOffset } = this.#job
    const path = `${directory}/${logFileName(baseOffset, 'txnindex')}`
    if (!disk.exists(path)) return null
    const footer = readTransactionSeal(disk, path)
    if (footer === null || footer.crc !== footer.computedCrc) return null
    return { endOffset: footer.endOffset, logBytes: footer.logBytes, fileBytes: this.#fileBytes }
  }
}

/** Whether a file is missing, as when retention or compaction deletes it during verification. */
export function isFileMissing(error: unknown): boolean {
  return error instanceof DiskError && error.code === 'ENOENT'
}
