// Loads, checks, rebuilds and saves the indexes of one segment.
import { type Disk, type DiskFile, readWhole, withFile } from '@streambus/base'
import { HEADER_BYTES, readBaseOffset } from '@streambus/protocol/records'
import type { SegmentExtent } from '../compaction-gaps.ts'
import { INDEX_KINDS, type LogFileKind } from '../file-names.ts'
import type { IndexFault } from '../log-reporter.ts'
import { OffsetIndex } from '../lookup/offset-index.ts'
import { TimeIndex } from '../lookup/time-index.ts'
import {
  type AbortedTransaction,
  decodeTransactionIndex,
  encodeTransactionIndex,
  type IndexFooter
} from '../lookup/transaction-index.ts'
import { type BatchScanner, LOOKUP_CHUNK_BYTES, SCAN_CHUNK_BYTES } from './batch-scanner.ts'
import { StoredBatch } from './stored-batch.ts'

/** The data file that the indexes describe. */
export interface IndexedSegment {
  readonly disk: Disk
  readonly path: string
  readonly baseOffset: number
  readonly sizeBytes: number
  readonly handle: DiskFile
  pathOf(kind: LogFileKind): string
  scannerAt(position: number, chunkBytes: number): BatchScanner
  advance(scanner: BatchScanner): boolean
}

export interface IndexContext {
  readonly indexIntervalBytes: number
  /** Called with the data file's path when its indexes are rebuilt. */
  readonly onIndexRebuilt: (path: string, fault: IndexFault) => void
}

/**
 * A segment's offset, time and transaction indexes. They are caches of the data file: loaded on demand, verified
 * against the batches before use, and rebuilt if missing or wrong. Methods throw LogCorrupt if the data file cannot be
 * scanned, and DiskError.
 */
export class SegmentIndexes {
  readonly #segment: IndexedSegment
  readonly #intervalBytes: number
  readonly #onRebuilt: (path: string, fault: IndexFault) => void
  #offsets = new OffsetIndex()
  #timeIndex = new TimeIndex()
  #abortedTransactions: AbortedTransaction[] = []
  /** The offset below which the list of aborted transactions is complete, or −1 if the index is not loaded. */
  #abortedUntil = -1
  #footerEndOffset = -1
  #maxTimestampMs = -1
  #maxTimestampOffset = -1
  #bytesSinceEntry = 0
  /** The numbers of entries already written to the index files. */
  #savedOffsetEntries = 0
  #savedTimeEntries = 0
  #savedEndOffset = -1
  #isLoaded = false
  /** Size of the index files when they were last measured. */
  #fileBytes = 0
  #isFileBytesStale = true

  constructor(segment: IndexedSegment, { indexIntervalBytes, onIndexRebuilt }: IndexContext) {
    this.#segment = segment
    this.#intervalBytes = indexIntervalBytes
    this.#onRebuilt = onIndexRebuilt
  }

  get isLoaded(): boolean {
    return this.#isLoaded
  }

  /** The size of the larger index file after one more entry. */
  get sizeBytes(): number {
    return Math.max(this.#offsets.sizeBytes + 8, this.#timeIndex.sizeBytes + 12)
  }

  /** Total size of the index files at the last `measureFiles`. */
  get fileBytes(): number {
    return this.#fileBytes
  }

  /** Updates `fileBytes` if the files have changed. Returns true if that needed no I/O. Throws DiskError. */
  measureFiles(): boolean {
    if (!this.#isFileBytesStale) return true
    const { disk } = this.#segment
    this.#isFileBytesStale = false
    this.#fileBytes = INDEX_KINDS.reduce((sum, kind) => sum + (disk.sizeOf(this.#segment.pathOf(kind)) ?? 0), 0)
    return false
  }

  filesChanged(): void {
    this.#isFileBytesStale = true
  }

  /** The largest record timestamp, or −1 if there is none. It stays available after `unload`. */
  get maxTimestampMs(): number {
    return this.#maxTimestampMs
  }

  get abortedUntil(): number {
    return this.#abortedUntil
  }

  /** The end offset in the `.txnindex` footer when that was last read, or −1 if there was none. */
  get footerEndOffset(): number {
    return this.#footerEndOffset
  }

  get aborted(): readonly AbortedTransaction[] {
    return this.#abortedTransactions
  }

  addAborted(transaction: AbortedTransaction): void {
    this.#abortedTransactions.push(transaction)
  }

  /** Sets the aborted transactions that a replay found below `untilOffset`. */
  setAborted(aborted: AbortedTransaction[], untilOffset: number): void {
    this.#abortedTransactions = aborted
    this.#abortedUntil = untilOffset
  }

  /** Clears the indexes, for an empty segment or before a rebuild. */
  reset(): void {
    this.#offsets.clear()
    this.#timeIndex.clear()
    this.#maxTimestampMs = -1
    this.#maxTimestampOffset = -1
    this.#bytesSinceEntry = 0
    this.#abortedTransactions = []
    this.#abortedUntil = this.#segment.baseOffset
    this.#savedOffsetEntries = 0
    this.#savedTimeEntries = 0
    this.#savedEndOffset = -1
    this.#isLoaded = true
  }

  /** Frees the indexes' memory. Unsaved entries are rebuilt at the next load. */
  unload(): void {
    this.#offsets = new OffsetIndex()
    this.#timeIndex = new TimeIndex()
    this.#abortedTransactions = []
    this.#abortedUntil = -1
    this.#isLoaded = false
  }

  // Indexes an appended batch. The fields are separate parameters to avoid an allocation per append.
  add(position: number, sizeBytes: number, lastOffset: number, maxTimestamp: number): void {
    this.#updateMaxTimestamp(lastOffset, maxTimestamp)
    if (this.#bytesSinceEntry > this.#intervalBytes) {
      const { baseOffset } = this.#segment
      this.#offsets.append(lastOffset - baseOffset, position)
      this.#timeIndex.maybeAppend(this.#maxTimestampMs, this.#maxTimestampOffset - baseOffset)
      this.#bytesSinceEntry = 0
    }
    this.#bytesSinceEntry += sizeBytes
  }

  /** Advances `abortedUntil` to `endOffset`, provided that it is currently `fromOffset`. */
  extendAborted(fromOffset: number, endOffset: number): void {
    if (this.#abortedUntil === fromOffset) this.#abortedUntil = endOffset
  }

  /**
   * Loads the indexes, or rebuilds them, and returns the segment's end offset. `knownEnd` is that offset if the caller
   * knows it, otherwise −1.
   */
  load(knownEnd: number): number {
    const endOffset = this.#loadFiles(knownEnd)
    this.#isLoaded = true
    if (endOffset >= 0) return endOffset
    this.#onRebuilt(this.#segment.path, this.#hasAllIndexFiles() ? 'wrong' : 'missing')
    return Math.max(knownEnd, this.rebuild())
  }

  /**
   * Loads only the maximum timestamp, from the `.txnindex` footer. Returns false unless that covers the whole segment.
   */
  loadMaxTimestamp(knownEnd: number): boolean {
    const footer = this.#readFooter()?.footer
    if (footer?.endOffset !== knownEnd) return false
    this.#maxTimestampMs = footer.maxTimestampMs
    this.#maxTimestampOffset = footer.maxTimestampOffset
    return true
  }

  footerExtent(): SegmentExtent | null {
    const footer = this.#readFooter()?.footer
    const { baseOffset } = this.#segment
    return footer === undefined ? null : { baseOffset, sizeBytes: footer.logBytes, endOffset: footer.endOffset }
  }

  /** Reads the aborted transactions from `.txnindex` alone. Returns null unless it covers the whole segment. */
  readSavedAborted(endOffset: number): readonly AbortedTransaction[] | null {
    const file = this.#readFooter()
    return file?.footer.endOffset === endOffset ? file.aborted : null
  }

  /** Rebuilds the indexes by scanning the whole segment, and returns its end offset. */
  rebuild(): number {
    this.reset()
    return this.#indexFrom(0)
  }

  /**
   * Loads the index entries below `offset` for recovery. Returns the first batch that must be indexed again, which is
   * the segment's first if the files are unusable. The caller must `add` all batches from there on, and call `rebuild`
   * if they end below `abortedUntil`.
   */
  resume(offset: number): { position: number; baseOffset: number } {
    this.reset()
    const file = this.#readFooter()
    // A segment this small has no index entries. Skipping its files speeds up startup with thousands of logs.
    const isTooSmallToIndex = this.#segment.sizeBytes <= this.#intervalBytes
    if (file === null || isTooSmallToIndex || !this.#readEntries()) return this.#resumeAtStart()
    const { aborted, footer } = file
    const relativeOffsetMax = Math.min(offset, footer.endOffset) - this.#segment.baseOffset - 1
    const entry = this.#offsets.floorByOffset(relativeOffsetMax)
    const position = entry < 0 ? 0 : this.#offsets.position(entry)
    const header = entry < 0 ? null : this.#headerAt(position)
    if (header === null || !this.#isEntryValid(entry)) return this.#resumeAtStart()
    this.#offsets.truncateToPosition(position)
    this.#timeIndex.truncateToOffset(header.baseOffset - this.#segment.baseOffset)
    this.#savedOffsetEntries = this.#offsets.count
    this.#savedTimeEntries = this.#timeIndex.count
    // Make the next `add` recreate the index entry of the batch at `position`.
    this.#bytesSinceEntry = Number.POSITIVE_INFINITY
    this.#applyFooter(aborted, footer)
    return { position, baseOffset: header.baseOffset }
  }

  #resumeAtStart(): { position: number; baseOffset: number } {
    this.reset()
    return { position: 0, baseOffset: this.#segment.baseOffset }
  }

  #applyFooter(aborted: readonly AbortedTransaction[], footer: IndexFooter): void {
    this.#maxTimestampMs = footer.maxTimestampMs
    this.#maxTimestampOffset = footer.maxTimestampOffset
    this.#abortedTransactions = [...aborted]
    this.#abortedUntil = footer.endOffset
  }

  /** The verified position of the last indexed batch at or before `offset`, or 0 if there is none. */
  floorPosition(offset: number): number {
    const entry = this.#verifiedFloor(offset)
    return entry < 0 ? 0 : this.#offsets.position(entry)
  }

  /** Position of a batch from which to look for the first record with a timestamp ≥ `timestamp`. */
  positionForTimestamp(timestamp: number): number {
    const entry = this.#timeIndex.lower(timestamp)
    // Take the earlier position of this entry and the preceding one, because a corrupt entry passes validation if it
    // points to a later batch with the same timestamp.
    if (entry < 1) return 0
    const position = this.#positionOfTimeEntry(entry)
    const previousPosition = this.#positionOfTimeEntry(entry - 1)
    if (position >= 0 && previousPosition >= 0) return Math.min(position, previousPosition)
    this.#onRebuilt(this.#segment.path, 'wrong')
    this.rebuild()
    return 0
  }

  /** The largest indexed timestamp below `offset`. Batches after the last such entry may have larger ones. */
  maximumBefore(offset: number): number {
    return this.#timeIndex.maximumBefore(offset - this.#segment.baseOffset)
  }

  /** The position and last offset of the last indexed batch within both bounds, or null. */
  floorWithin(positionMax: number, offsetMax: number): { position: number; lastOffset: number } | null {
    const { baseOffset } = this.#segment
    const byPosition = this.#offsets.floorByPosition(positionMax)
    const entry = Math.min(byPosition, this.#offsets.floorByOffset(offsetMax - baseOffset))
    if (entry < 0) return null
    return { position: this.#offsets.position(entry), lastOffset: baseOffset + this.#offsets.relativeOffset(entry) }
  }

  /**
   * Writes the unsaved index entries without an fsync, because a lost or torn index is rebuilt. `isFinal` means that no
   * more batches follow, and adds the maximum timestamp to the time index. Throws DiskError.
   */
  save(endOffset: number, isFinal: boolean): void {
    if (!this.#isLoaded || this.#savedEndOffset === endOffset) return
    const { baseOffset } = this.#segment
    if (isFinal) this.#timeIndex.maybeAppend(this.#maxTimestampMs, this.#maxTimestampOffset - baseOffset)
    this.#append('index', this.#offsets.encode(this.#savedOffsetEntries), this.#offsets.sizeBytes)
    this.#append('timeindex', this.#timeIndex.encode(this.#savedTimeEntries), this.#timeIndex.sizeBytes)
    this.#savedOffsetEntries = this.#offsets.count
    this.#savedTimeEntries = this.#timeIndex.count
    if (this.#abortedUntil !== endOffset) return
    const footer = {
      endOffset,
      maxTimestampMs: this.#maxTimestampMs,
      maxTimestampOffset: this.#maxTimestampOffset,
      logBytes: this.#segment.sizeBytes
    }
    const bytes = encodeTransactionIndex({ aborted: this.#abortedTransactions, footer })
    this.#append('txnindex', bytes, bytes.length)
    this.#savedEndOffset = endOffset
  }

  /** Loads the index files. Returns the segment's end offset, or −1 if they are missing or invalid. */
  #loadFiles(knownEnd: number): number {
    const file = this.#readFooter()
    if (file === null || !this.#readEntries()) return -1
    const { aborted, footer } = file
    // The offset index may be newer than the `.txnindex` footer, so rescan the batches past the footer's end offset.
    const entry = this.#offsets.floorByOffset(footer.endOffset - 1 - this.#segment.baseOffset)
    if (entry >= 0 && !this.#isEntryValid(entry)) return -1
    const position = entry < 0 ? 0 : this.#offsets.position(entry)
    this.#dropEntriesAfter(entry)
    this.#applyFooter(aborted, footer)
    this.#bytesSinceEntry = 0
    if (footer.endOffset === knownEnd) {
      this.#savedEndOffset = knownEnd
      return knownEnd
    }
    const endOffset = Math.max(knownEnd, this.#indexFrom(position))
    if (footer.endOffset > endOffset) return -1
    if (footer.endOffset === endOffset) this.#savedEndOffset = endOffset
    return endOffset
  }

  #dropEntriesAfter(entry: number): void {
    const lastOffset = entry < 0 ? -1 : this.#offsets.relativeOffset(entry)
    this.#offsets.truncateToPosition(entry < 0 ? 0 : this.#offsets.position(entry) + 1)
    this.#timeIndex.truncateToOffset(lastOffset + 1)
    this.#savedOffsetEntries = this.#offsets.count
    this.#savedTimeEntries = this.#timeIndex.count
  }

  /**
   * Indexes the batches from `position` on, and returns the end offset. `abortedUntil` advances only if the scan finds
   * no new transaction marker.
   */
  #indexFrom(position: number): number {
    const scanner = this.#segment.scannerAt(position, SCAN_CHUNK_BYTES)
    const { batch } = scanner
    let endOffset = this.#segment.baseOffset
    let isMarkerUnknown = false
    while (this.#segment.advance(scanner)) {
      this.add(scanner.position, batch.sizeBytes, batch.lastOffset, batch.maxTimestamp)
      if (batch.isControl && batch.baseOffset >= this.#abortedUntil) isMarkerUnknown = true
      endOffset = batch.lastOffset + 1
    }
    if (!isMarkerUnknown) this.#abortedUntil = Math.max(this.#abortedUntil, endOffset)
    return endOffset
  }

  #updateMaxTimestamp(lastOffset: number, maxTimestamp: number): void {
    if (maxTimestamp <= this.#maxTimestampMs) return
    this.#maxTimestampMs = maxTimestamp
    this.#maxTimestampOffset = lastOffset
  }

  /** The position of the batch that a time index entry points to, or −1 if no batch matches the entry. */
  #positionOfTimeEntry(timeEntry: number): number {
    const relativeOffset = this.#timeIndex.relativeOffset(timeEntry)
    const lastOffset = this.#segment.baseOffset + relativeOffset
    const entry = this.#offsets.floorByOffset(relativeOffset)
    if (entry >= 0 && !this.#isEntryValid(entry)) return -1
    const scanner = this.#segment.scannerAt(entry < 0 ? 0 : this.#offsets.position(entry), LOOKUP_CHUNK_BYTES)
    const { batch } = scanner
    while (this.#segment.advance(scanner)) {
      if (batch.lastOffset < lastOffset) continue
      const isMatch = batch.lastOffset === lastOffset && batch.maxTimestamp === this.#timeIndex.timestamp(timeEntry)
      return isMatch ? scanner.position : -1
    }
    return -1
  }

  /** The last index entry at or before `offset`, or −1. Rebuilds the index if that entry does not match its batch. */
  #verifiedFloor(offset: number): number {
    const { baseOffset } = this.#segment
    const entry = this.#offsets.floorByOffset(offset - baseOffset)
    if (entry < 0 || this.#isEntryValid(entry)) return entry
    this.#onRebuilt(this.#segment.path, 'wrong')
    this.rebuild()
    return this.#offsets.floorByOffset(offset - baseOffset)
  }

  #isEntryValid(entry: number): boolean {
    const batch = this.#headerAt(this.#offsets.position(entry))
    return batch !== null && batch.lastOffset === this.#segment.baseOffset + this.#offsets.relativeOffset(entry)
  }

  #headerAt(position: number): StoredBatch | null {
    const bytes = Buffer.allocUnsafe(HEADER_BYTES)
    const count = this.#segment.handle.read(bytes, position)
    if (count < HEADER_BYTES || readBaseOffset(bytes, 0) < this.#segment.baseOffset) return null
    const batch = new StoredBatch()
    batch.read(bytes, 0)
    return batch.isPlausible && position + batch.sizeBytes <= this.#segment.sizeBytes ? batch : null
  }

  #readFooter(): ReturnType<typeof decodeTransactionIndex> {
    const bytes = this.#readFile('txnindex')
    const file = bytes === null ? null : decodeTransactionIndex(bytes)
    this.#footerEndOffset = file?.footer.endOffset ?? -1
    return file
  }

  /** Loads the offset and time indexes. Returns false if either file is missing. */
  #readEntries(): boolean {
    const offsetIndexBytes = this.#readFile('index')
    const timeIndexBytes = this.#readFile('timeindex')
    if (offsetIndexBytes === null || timeIndexBytes === null) return false
    this.#offsets.decode(offsetIndexBytes, this.#segment.sizeBytes)
    this.#timeIndex.decode(timeIndexBytes)
    this.#savedOffsetEntries = this.#offsets.count
    this.#savedTimeEntries = this.#timeIndex.count
    return true
  }

  #hasAllIndexFiles(): boolean {
    return INDEX_KINDS.every(kind => this.#segment.disk.exists(this.#segment.pathOf(kind)))
  }

  #readFile(kind: LogFileKind): Buffer | null {
    const { disk } = this.#segment
    const path = this.#segment.pathOf(kind)
    return disk.exists(path) ? readWhole(disk, path) : null
  }

  /** Writes `bytes` as the end of an index file, and truncates the file to `sizeBytes`. */
  #append(kind: LogFileKind, bytes: Buffer, sizeBytes: number): void {
    this.filesChanged()
    withFile(this.#segment.disk, this.#segment.pathOf(kind), { create: true }, file => {
      if (bytes.length > 0) file.write([bytes], sizeBytes - bytes.length)
      file.truncate(sizeBytes)
    })
  }
}
