// One segment of a log: a data file of record batches, with its indexes.
import { assert, type Disk, DiskError, type DiskFile, unlessHeld } from '@streambus/base'
import { HEADER_BYTES, readLastOffset, readMaxTimestamp } from '@streambus/protocol/records'
import type { SegmentExtent } from '../compaction-gaps.ts'
import { LogCorrupt } from '../errors.ts'
import { type LogFileKind, logFileName, pendingSegmentName } from '../file-names.ts'
import type { AbortedTransaction } from '../lookup/transaction-index.ts'
import { BatchScanner, LOOKUP_CHUNK_BYTES, SCAN_CHUNK_BYTES } from './batch-scanner.ts'
import type { OpenFiles } from './open-files.ts'
import { SealedLookup, UNKNOWN } from './sealed-lookup.ts'
import { type BorrowedFile, SegmentFile } from './segment-file.ts'
import { type IndexContext, SegmentIndexes } from './segment-indexes.ts'

const RESERVE_STEP_BYTES = 128 * 1024
const ZEROS = Buffer.alloc(RESERVE_STEP_BYTES)

/** The dependencies and settings that all segments of a log share. */
export interface SegmentContext extends IndexContext {
  readonly disk: Disk
  readonly directory: string
  readonly openFiles: OpenFiles
  /** Called when a segment's handle cannot be evicted until the file is fsynced. */
  readonly onSyncNeeded: () => void
}

export interface SegmentOptions {
  readonly baseOffset: number
  readonly sizeBytes: number
  /** One past the last offset, or −1 if it must be read from the batches. */
  readonly endOffset: number
  /** When the file was created. It determines the age of records that have no timestamps. */
  readonly createdMs: number
  /** Whether the file already existed. `createdMs` is then only an upper bound. Default: false. */
  readonly isReopened?: boolean
  /** Whether the data file has the temporary name of a pending roll. Default: false. */
  readonly isPending?: boolean
}

export interface BatchEnd {
  readonly position: number
  readonly offset: number
}

/**
 * One data file with its indexes: `<base offset>.log` holds whole batches back to back, byte-identical to what the
 * producer sent except for base offset and leader epoch. Only the last segment of a log is written to.
 */
export class Segment {
  /** The number of truncations so far. While it is unchanged, the data file has only been appended to. */
  truncationCount = 0
  readonly disk: Disk
  readonly baseOffset: number
  readonly createdMs: number
  readonly isReopened: boolean
  readonly cursors = new ReadCursors()
  sizeBytes: number
  endOffset: number
  /** When a batch without timestamps was last written. Equals `createdMs` if that is unknown. */
  writtenMs: number
  /** The wall-clock times of the first and last append; see `AppendTimes`. */
  firstAppendMs = -1
  lastAppendMs = -1
  /** Whether this is the active segment. Only an inactive segment may unload its indexes. */
  isActive = false
  readonly #context: SegmentContext
  readonly #file: SegmentFile
  readonly #indexes: SegmentIndexes
  readonly #sealedLookup = new SealedLookup(this)
  /** The position up to which the file is preallocated with zeros. */
  #reservedBytes = 0
  #firstTimestampMs = -1
  /** Stays true when the indexes are unloaded, because they keep the maximum timestamp. */
  #isMaxTimestampKnown: boolean
  /** True if the segment is inactive and known to have no aborted transactions. */
  #hasNoAborted = false

  constructor(context: SegmentContext, options: SegmentOptions) {
    const { disk, openFiles, onSyncNeeded } = context
    this.disk = disk
    this.#context = context
    this.baseOffset = options.baseOffset
    this.sizeBytes = options.sizeBytes
    this.endOffset = options.endOffset
    this.createdMs = options.createdMs
    this.isReopened = options.isReopened ?? false
    this.writtenMs = options.createdMs
    this.#isMaxTimestampKnown = options.sizeBytes === 0
    const pendingPath =
      options.isPending === true ? `${context.directory}/${pendingSegmentName(this.baseOffset)}` : null
    const path = pendingPath ?? this.pathOf('log')
    this.#file = new SegmentFile({
      disk,
      path,
      openFiles,
      onSyncNeeded,
      onEvicted: () => this.#unloadIndexes(),
      isSealed: () => !this.isActive
    })
    this.#indexes = new SegmentIndexes(this, context)
    if (options.sizeBytes === 0) this.#indexes.reset()
  }

  get path(): string {
    return this.#file.path
  }

  get isOpen(): boolean {
    return this.#file.isOpen
  }

  get indexSizeBytes(): number {
    return this.#indexes.sizeBytes
  }

  /** Size of the segment's index files at the last `measureIndexFiles`. */
  get indexFileBytes(): number {
    return this.#indexes.fileBytes
  }

  /** Measures the index files if they have changed. Returns true if that needed no I/O. Throws DiskError. */
  measureIndexFiles(): boolean {
    return this.#indexes.measureFiles()
  }

  /** The largest record timestamp, or −1 if no record has one. */
  get maxTimestampMs(): number {
    if (!this.#isMaxTimestampKnown) {
      this.#isMaxTimestampKnown = !this.isActive && this.#indexes.loadMaxTimestamp(this.endOffset)
    }
    if (!this.#isMaxTimestampKnown) this.load()
    return this.#indexes.maxTimestampMs
  }

  /** Timestamp of the first batch, for rolling by time; −1 when there is none. */
  get firstTimestampMs(): number {
    if (this.#firstTimestampMs < 0 && this.sizeBytes >= HEADER_BYTES) {
      const header = Buffer.allocUnsafe(HEADER_BYTES)
      this.handle.read(header, 0)
      this.#firstTimestampMs = readMaxTimestamp(header, 0)
    }
    return this.#firstTimestampMs
  }

  /** The open handle. Do not store it, because it may be evicted. Throws DiskError. */
  get handle(): DiskFile {
    return this.#file.handle
  }

  /** Throws DiskError unless the data file can be opened. */
  checkReadable(): void {
    this.#file.checkReadable()
  }

  /** Throws DiskError unless the data file can be opened for writing. */
  checkWritable(): void {
    this.#file.checkWritable()
  }

  pathOf(kind: LogFileKind): string {
    return `${this.#context.directory}/${logFileName(this.baseOffset, kind)}`
  }

  /**
   * Throws DiskError if the open data file is no longer at its path, which no write to it reveals. A copy in its place
   * lacks the batches that were appended since. A closed file needs no check, because it is opened by its path.
   */
  checkStored(): void {
    const { path } = this
    const storedBytes = this.isOpen ? this.disk.sizeOf(path) : this.sizeBytes
    if (storedBytes !== null && storedBytes >= this.sizeBytes) return
    const change = storedBytes === null ? 'deleted or renamed' : 'replaced or truncated'
    const message = `${path} was ${change} while the broker was using it`
    throw new DiskError({ code: 'ENOENT', operation: 'stat', path, message })
  }

  createFile(): void {
    this.#file.create()
  }

  /** Gives the data file of a pending roll its final name, unless it has it already. Throws DiskError. */
  takeFinalName(): void {
    if (!this.hasFinalName) this.#file.rename(this.pathOf('log'))
  }

  get hasFinalName(): boolean {
    return this.path === this.pathOf('log')
  }

  /** Like `handle.read`, but uses the tail cache. Throws DiskError. */
  read(target: Uint8Array, position: number): number {
    return this.#file.read(target, position)
  }

  /** Writes at the segment's end. After a DiskError, the file must be truncated to `sizeBytes`. */
  write(parts: readonly Uint8Array[]): void {
    this.#file.write(parts, this.sizeBytes)
  }

  /**
   * Preallocates the file with zeros, so that writing the next `bytes` needs no new space and does not change its size.
   * Handle a DiskError as for `write`.
   */
  reserve(bytes: number): void {
    const requiredBytes = this.sizeBytes + bytes
    const from = Math.max(this.sizeBytes, this.#reservedBytes)
    if (requiredBytes <= from) return
    const until = Math.ceil(requiredBytes / RESERVE_STEP_BYTES) * RESERVE_STEP_BYTES
    const zeroChunks = Array.from({ length: Math.ceil((until - from) / RESERVE_STEP_BYTES) }, () => ZEROS)
    zeroChunks[0] = ZEROS.subarray(0, until - from - (zeroChunks.length - 1) * RESERVE_STEP_BYTES)
    // Set this first, so that `dropReserve` also removes a partly written preallocation.
    this.#reservedBytes = until
    this.#file.write(zeroChunks, from)
  }

  /** Truncates the preallocated zeros, so that the file ends with its last batch. Does not fsync. */
  dropReserve(): void {
    if (this.#reservedBytes > this.sizeBytes) this.#file.truncate(this.sizeBytes)
    this.#reservedBytes = 0
  }

  /** Durably truncates the bytes of a failed write, so that they cannot mix with later writes after a crash. */
  discardFailedWrite(): void {
    this.#file.truncate(this.sizeBytes)
    this.#reservedBytes = 0
    this.#file.syncNow()
  }

  /**
   * Adds a written batch to the segment's size, end offset and indexes. `maxTimestampMs` may be −1. `areAbortsKnown` is
   * false for a marker whose transaction has not been replayed yet (see `setAborted`).
   */
  // oxlint-disable-next-line max-params -- runs once per produced batch, so it avoids allocating an options object
  publish(lastOffset: number, maxTimestampMs: number, batchBytes: number, areAbortsKnown: boolean): void {
    this.#indexes.add(this.sizeBytes, batchBytes, lastOffset, maxTimestampMs)
    if (areAbortsKnown) this.#indexes.extendAborted(this.endOffset, lastOffset + 1)
    if (this.sizeBytes === 0) this.#firstTimestampMs = maxTimestampMs
    this.sizeBytes += batchBytes
    this.endOffset = lastOffset + 1
  }

  /** Records a write that bypassed `write`, so that the segment counts as unsynced. */
  markUnsynced(): void {
    this.#file.markUnsynced()
  }

  sync(done: (error: DiskError | null) => void): void {
    this.#file.sync(done)
  }

  syncNow(): void {
    this.#file.syncNow()
  }

  get isSynced(): boolean {
    return this.#file.isSynced
  }

  get bytesSinceSync(): number {
    return this.#file.bytesSinceSync
  }

  /**
   * The position of the batch that contains `offset`, or of the next batch; −1 if there is none. Throws LogCorrupt,
   * DiskError.
   */
  positionOf(offset: number): number {
    if (offset <= this.baseOffset) return this.sizeBytes === 0 ? -1 : 0
    const cachedPosition = this.cursors.find(offset)
    if (cachedPosition >= 0) return cachedPosition < this.sizeBytes ? cachedPosition : -1
    const scanner = this.scannerAt(this.floorPosition(offset), LOOKUP_CHUNK_BYTES)
    while (this.advance(scanner)) if (scanner.batch.lastOffset >= offset) return scanner.position
    return -1
  }

  /**
   * Uses the index to shorten the search for the last whole batch below `untilOffset` in `bytes`, which were read at
   * the batch boundary `position`. Returns the number of bytes to skip, or 0 if no index entry matches its batch.
   */
  skippable(bytes: Buffer, position: number, untilOffset: number): number {
    if (!this.#indexes.isLoaded) return 0
    const indexEntry = this.#indexes.floorWithin(position + bytes.length - HEADER_BYTES, untilOffset - 1)
    const skippedBytes = indexEntry === null ? 0 : indexEntry.position - position
    if (indexEntry === null || skippedBytes <= 0) return 0
    return readLastOffset(bytes, skippedBytes) === indexEntry.lastOffset ? skippedBytes : 0
  }

  /** Returns a scanner from `position` that reads large chunks, for long scans. */
  scan(position = 0): BatchScanner {
    return this.scannerAt(position, SCAN_CHUNK_BYTES)
  }

  /** Keeps the data file readable for a streamed read. The caller must call `endBorrow` on the result. */
  borrow(): BorrowedFile {
    return this.#file.borrow()
  }

  /**
   * Finds where a read from the batch boundary `position` ends: after the last whole batch that is below `untilOffset`
   * and within the byte position `limit`, or at `position` if no batch fits. Null if the indexes are unusable.
   */
  findEnd(position: number, limit: number, untilOffset: number): BatchEnd | null {
    if (limit >= this.sizeBytes && this.endOffset >= 0 && this.endOffset <= untilOffset) {
      return { position: this.sizeBytes, offset: this.endOffset }
    }
    const indexedPosition = this.#floorWithin(limit - HEADER_BYTES, untilOffset - 1)
    return indexedPosition === UNKNOWN ? null : this.scanToEnd(Math.max(position, indexedPosition), limit, untilOffset)
  }

  /** Like `findEnd`, but scans the batch headers from `position` instead of using the index. */
  scanToEnd(position: number, limit: number, untilOffset: number): BatchEnd {
    const scanner = this.scanNear(position)
    let end: BatchEnd = { position, offset: -1 }
    while (this.advance(scanner)) {
      const { batch } = scanner
      const nextPosition = scanner.position + batch.sizeBytes
      if (end.offset < 0) end = { position, offset: batch.baseOffset }
      if (nextPosition > limit || batch.lastOffset >= untilOffset) break
      end = { position: nextPosition, offset: batch.lastOffset + 1 }
    }
    return end
  }

  /** A scan that begins at most one index interval before the batch that contains `offset`. */
  scanBefore(offset: number): BatchScanner {
    if (offset <= this.baseOffset) return this.scanNear(0)
    const cachedPosition = this.cursors.find(offset)
    return this.scanNear(cachedPosition >= 0 ? Math.min(cachedPosition, this.sizeBytes) : this.floorPosition(offset))
  }

  /** Like `scan`, but starts with small reads, for a batch that is probably close to `position`. */
  scanNear(position: number): BatchScanner {
    const { handle, sizeBytes: until } = this
    return new BatchScanner(handle, { from: position, until, chunkBytes: LOOKUP_CHUNK_BYTES, growTo: SCAN_CHUNK_BYTES })
  }

  /** Advances a scanner to the next batch. Returns false at the end. Throws LogCorrupt if the bytes are invalid. */
  advance(scanner: BatchScanner): boolean {
    const step = scanner.next()
    if (step !== 'bad') return step === 'batch'
    const reason = 'the bytes are not a record batch'
    throw new LogCorrupt({ path: this.path, position: scanner.position, reason, quarantined: null })
  }

  /** Where to start looking for the first record with a timestamp ≥ `timestamp`. */
  positionForTimestamp(timestamp: number): number {
    if (this.#isSealed) {
      const position = this.#sealedLookup.positionForTimestamp(timestamp)
      if (position !== UNKNOWN) return position
    }
    this.load()
    return this.#indexes.positionForTimestamp(timestamp)
  }

  /** The largest indexed timestamp below `offset`, or −1. It is not verified against the batches. */
  indexedMaximum(offset: number): number {
    this.load()
    return this.#indexes.maximumBefore(offset)
  }

  /**
   * Reads the indexes, finds `endOffset` and the maximum timestamp. Rebuilds what is missing or wrong. Throws
   * LogCorrupt.
   */
  load(): void {
    if (this.#indexes.isLoaded) return
    this.endOffset = this.#indexes.load(this.isActive ? -1 : this.endOffset)
    this.#isMaxTimestampKnown = true
  }

  /** The segment's size and end offset as recorded in its `.txnindex` footer, or null without a valid footer. */
  footerExtent(): SegmentExtent | null {
    return this.#indexes.footerExtent()
  }

  /** The aborted transactions whose markers are in this segment; null when the log must be replayed to find them. */
  get aborted(): readonly AbortedTransaction[] | null {
    if (this.#hasNoAborted) return []
    const savedTransactions = this.#isSealed ? this.#indexes.readSavedAborted(this.endOffset) : null
    if (savedTransactions !== null) {
      this.#hasNoAborted = savedTransactions.length === 0
      return savedTransactions
    }
    this.load()
    return this.#indexes.abortedUntil < this.endOffset ? null : this.#indexes.aborted
  }

  addAborted(transaction: AbortedTransaction): void {
    this.#indexes.addAborted(transaction)
  }

  /** Sets the aborted transactions that a replay of the log found. */
  setAborted(aborted: AbortedTransaction[]): void {
    this.#indexes.setAborted(aborted, this.endOffset)
  }

  /**
   * Prepares a recovery scan by loading the index entries below `offset`. Returns the position from which the caller
   * must pass each batch to `publish`.
   */
  beginReplay(offset: number): number {
    const start = this.#indexes.resume(offset)
    this.sizeBytes = start.position
    this.endOffset = start.baseOffset
    this.#firstTimestampMs = -1
    this.#isMaxTimestampKnown = true
    return start.position
  }

  /** Completes a recovery scan. Call it after the file was truncated to its valid batches. */
  endReplay(): void {
    // Delete an index footer that covers truncated batches, or it would look valid once the log has grown again.
    if (this.#indexes.footerEndOffset > this.endOffset) this.#deleteTransactionIndex()
    if (this.#indexes.abortedUntil > this.endOffset) this.#indexes.rebuild()
  }

  /** Truncates the file at a batch boundary, without an fsync. */
  truncateTo(position: number): void {
    this.truncationCount++
    this.#hasNoAborted = false
    this.#deleteTransactionIndex()
    this.#file.truncate(position)
    this.#reservedBytes = 0
    this.cursors.clear()
    this.sizeBytes = position
    this.endOffset = this.#indexes.rebuild()
    assert(position > 0 || this.endOffset === this.baseOffset, 'a segment is cut between two batches')
  }

  /** Writes the indexes without an fsync, and skips held ones: an incomplete index is rebuilt. Throws DiskError. */
  saveIndexes(isFinal: boolean): void {
    unlessHeld(() => this.#indexes.save(this.endOffset, isFinal))
  }

  /** Makes the segment inactive and unloads its indexes, which must already be saved. */
  seal(): void {
    this.isActive = false
    this.#unloadIndexes()
  }

  /** Closes the file and unloads the indexes. Both are reopened on demand. */
  release(): void {
    this.#file.close()
    this.#unloadIndexes()
  }

  closeFile(): void {
    this.#file.close()
  }

  /** The position of the last indexed batch that a search for `offset` can begin at. */
  floorPosition(offset: number): number {
    if (this.#isSealed) {
      const position = this.#sealedLookup.floorPosition(offset)
      if (position !== UNKNOWN) return position
    }
    this.load()
    return this.#indexes.floorPosition(offset)
  }

  #floorWithin(positionMax: number, offsetMax: number): number {
    if (this.#isSealed) return this.#sealedLookup.floorWithin(positionMax, offsetMax)
    const indexEntry = this.#indexes.floorWithin(positionMax, offsetMax)
    if (indexEntry === null) return 0
    const scanner = this.scannerAt(indexEntry.position, HEADER_BYTES)
    return scanner.next() === 'batch' && scanner.batch.lastOffset === indexEntry.lastOffset
      ? indexEntry.position
      : UNKNOWN
  }

  /** Whether the segment is inactive with unloaded indexes, so that lookups use the index files. */
  get #isSealed(): boolean {
    return !this.isActive && !this.#indexes.isLoaded
  }

  #unloadIndexes(): void {
    if (!this.isActive && this.sizeBytes > 0) this.#indexes.unload()
  }

  #deleteTransactionIndex(): void {
    const path = this.pathOf('txnindex')
    if (!this.disk.exists(path)) return
    this.#indexes.filesChanged()
    this.disk.unlink(path)
    this.disk.syncDirectory(this.#context.directory)
  }

  scannerAt(position: number, chunkBytes: number): BatchScanner {
    return new BatchScanner(this.handle, { from: position, until: this.sizeBytes, chunkBytes })
  }
}

const CURSOR_SLOTS = 8

/**
 * Caches where the last eight reads of a segment ended, so that a sequential consumer needs no index lookup. It
 * allocates nothing until the first read.
 */
class ReadCursors {
  #pairs: Float64Array | null = null
  #nextSlot = 0

  remember(offset: number, position: number): void {
    if (this.#pairs === null) this.#pairs = new Float64Array(CURSOR_SLOTS * 2).fill(-1)
    this.#pairs[this.#nextSlot] = offset
    this.#pairs[this.#nextSlot + 1] = position
    this.#nextSlot = (this.#nextSlot + 2) % (CURSOR_SLOTS * 2)
  }

  /** The position where the batch with this first offset begins, or −1. */
  find(offset: number): number {
    const pairs = this.#pairs
    if (pairs === null) return -1
    for (let i = 0; i < CURSOR_SLOTS * 2; i += 2) if (pairs[i] === offset) return pairs[i + 1] as number
    return -1
  }

  clear(): void {
    this.#pairs = null
  }
}
