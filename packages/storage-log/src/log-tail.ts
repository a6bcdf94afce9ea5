// The tail of a log: appends batches, and handles disk errors during writes.
import { basename } from 'node:path'
import { type Clock, DiskError } from '@streambus/base'
import {
  type BatchSummary,
  HEADER_BYTES,
  isControl as isControlBatch,
  stampOffsetAndEpoch
} from '@streambus/protocol/records'
import { BackgroundSwap } from './compaction/background-swap.ts'
import type { LogConfig } from './config.ts'
import { AppendError, isDiskFull, isOutOfDescriptors, isResourceExhausted, isTransient } from './errors.ts'
import { Flusher, UnsyncedWrites } from './flush/flusher.ts'
import { fillerFor, restOfFiller, runEnd } from './leader-batches.ts'
import type { LogLayout } from './log-layout.ts'
import type { AppendOptions, AppendOrigin, AppendResult, ReportingLogOptions } from './log-options.ts'
import type { LogReporter } from './log-reporter.ts'
import { LogRolls } from './log-rolls.ts'
import { markerIn } from './producer/producer-replay.ts'
import type { TransactionMarker } from './producer/producer-state.ts'
import { isRollRequired, MAX_RELATIVE_OFFSET, RollPolicy } from './roll-policy.ts'
import { StoredBatch } from './segment/stored-batch.ts'

/** Receives a transaction's first offset (−1 if unknown) and the offset of its marker. */
export type MarkerListener = (firstOffset: number, markerOffset: number) => void

/** The write path of a log. All file changes go through `guarded`, so that no disk error is missed. */
export class LogTail {
  readonly flusher: Flusher
  readonly rolls: LogRolls
  readonly swap: BackgroundSwap
  readonly #directory: string
  readonly #clock: Clock
  readonly #reporter: LogReporter
  readonly #onFatal: (error: DiskError) => void
  readonly #releaseReserve: () => boolean
  readonly #layout: LogLayout
  readonly #rollPolicy: RollPolicy
  readonly #unsyncedWrites = new UnsyncedWrites()
  #config: LogConfig
  #endOffset: number
  #state: 'open' | 'failed' | 'closed' = 'open'

  constructor(options: ReportingLogOptions, layout: LogLayout, durableEndOffset: number) {
    this.#directory = options.directory
    this.#config = options.config
    this.#clock = options.clock
    this.#reporter = options.reporter
    this.#onFatal = options.onFatal
    this.#releaseReserve = options.makeRoom ?? (() => false)
    this.#rollPolicy = new RollPolicy(options.config, options.jitterShare ?? 0, options.clock.skips)
    this.#layout = layout
    this.#endOffset = layout.active.endOffset
    const name = basename(options.directory)
    // If the log is empty even after the journal replay, its files were removed, so its journal entries are stale.
    if (layout.segments.sizeBytes === 0) options.journal?.invalidate([name])
    this.flusher = new Flusher({
      name,
      journal: options.journal ?? null,
      source: { logEndOffset: () => layout.lastOnDisk.endOffset, activeSegment: () => layout.lastOnDisk },
      clock: options.clock,
      reporter: options.reporter,
      durableEndOffset,
      onFatal: error => this.fail(error)
    })
    const queue = options.fsyncQueue ?? null
    this.swap = new BackgroundSwap({ clock: options.clock, queue, onFatal: error => this.fail(error) })
    this.rolls = new LogRolls(layout, {
      clock: options.clock,
      queue,
      releaseReserve: this.#releaseReserve,
      onDurable: () => {
        this.flusher.rolled()
        // Requests during the roll could not cover the new segment.
        if (queue !== null) this.flusher.request('append')
      },
      onFatal: error => this.fail(error)
    })
    if (durableEndOffset < this.#endOffset) this.flusher.wrote(options.clock.monotonicMs())
  }

  /** The offset of the next record. */
  get endOffset(): number {
    return this.#endOffset
  }

  get config(): LogConfig {
    return this.#config
  }

  get isOpen(): boolean {
    return this.#state === 'open'
  }

  get isFailed(): boolean {
    return this.#state === 'failed'
  }

  updateConfig(config: LogConfig): void {
    this.#config = config
    this.#rollPolicy.updateConfig(config)
  }

  /** Implements `Log.append`. */
  // oxlint-disable-next-line max-params -- runs once per produced batch, so it avoids allocating an options object
  append(bytes: Buffer, start: number, end: number, batch: BatchSummary, options: AppendOptions): AppendResult {
    const { origin } = options
    if (this.#state !== 'open') throw this.#notWritableError()
    checkBatchSize(end - start, origin, this.#config)
    const isControl = isControlBatch(bytes, start)
    if (batch.producerId >= 0 && !isControl && origin === 'client') {
      const { producers } = this.#layout
      const originalLastOffset = producers.check(batch)
      if (originalLastOffset >= 0) {
        const duplicateResult = appendResult('duplicate', originalLastOffset, batch)
        return producers.isCached(batch) ? duplicateResult : { ...duplicateResult, baseOffset: -1 }
      }
    }
    if (batch.isTransactional && !isControl && options.admission !== undefined) {
      this.#layout.producers.checkVerificationGuard(batch, options.admission)
    }
    const marker = isControl && batch.producerId >= 0 ? markerIn(bytes, start, batch) : null
    if (marker !== null) this.#layout.producers.checkMarker(marker)
    const nowMs = this.#clock.wallMs()
    const baseOffset = this.#endOffset
    this.#retryFailedRoll(origin)
    if (this.#isRollDue(batch, end - start, nowMs)) this.#beforeAppend(() => this.roll(nowMs), origin)
    const { leaderEpoch } = options
    this.#layout.epochs.recordBatch(leaderEpoch, baseOffset)
    stampOffsetAndEpoch(bytes, start, baseOffset, options.leaderEpoch)
    const { active } = this.#layout
    if (active.sizeBytes === 0) active.firstAppendMs = nowMs
    const startedMs = this.#clock.monotonicMs()
    this.#write(bytes, start, end, origin)
    const writtenMs = this.#clock.monotonicMs()

    const lastOffset = baseOffset + batch.lastOffsetDelta
    if (batch.maxTimestamp < 0) active.writtenMs = nowMs
    active.lastAppendMs = nowMs
    this.#registerBatch(batch, lastOffset, end - start)
    if (marker !== null) this.#applyMarker(marker, nowMs)
    else if (batch.producerId >= 0 && !isControl) this.#layout.producers.apply(batch, lastOffset, nowMs)
    this.flusher.wrote(writtenMs)
    if (this.#unsyncedWrites.add(batch.recordCount, end - start, writtenMs, this.#config)) this.requestCountedSync()
    this.#reporter.appended(batch.recordCount, end - start, writtenMs - startedMs)
    return appendResult('appended', lastOffset, batch)
  }

  /** Implements `Log.appendAsFollower`. */
  appendAsFollower(bytes: Buffer, leaderEpoch: number, onMarker: MarkerListener): void {
    if (this.#state !== 'open') throw this.#notWritableError()
    const firstBatch = new StoredBatch()
    const fillerLimits = { endOffset: this.#endOffset, leaderEpoch, latestEpoch: this.#layout.epochs.latestEpoch }
    const remainingFiller = restOfFiller(bytes, fillerLimits)
    if (remainingFiller !== null) this.#appendBatches(remainingFiller, 0, remainingFiller.length, onMarker)
    for (let position = remainingFiller === null ? 0 : HEADER_BYTES; position < bytes.length;) {
      const { active, epochs } = this.#layout
      const bytesMax = this.#config.segmentBytes - active.sizeBytes
      const offsetMax = active.baseOffset + MAX_RELATIVE_OFFSET
      const { latestEpoch } = epochs
      const limits = { endOffset: this.#endOffset, leaderEpoch, latestEpoch, bytesMax, offsetMax }
      const end = runEnd(bytes, position, firstBatch, limits)
      const { baseOffset } = firstBatch
      while (this.#endOffset < baseOffset) {
        const emptyBatch = fillerFor(this.#endOffset, baseOffset, firstBatch.leaderEpoch)
        this.#appendBatches(emptyBatch, 0, emptyBatch.length, onMarker)
      }
      this.#appendBatches(bytes, position, end, onMarker)
      position = end
    }
  }

  /** Appends the batches in `bytes[start, end)` with one write. Their offsets must be consecutive from the log end. */
  #appendBatches(bytes: Buffer, start: number, end: number, onMarker: MarkerListener): void {
    const nowMs = this.#clock.wallMs()
    const batch = new StoredBatch()
    batch.read(bytes, start)
    this.#retryFailedRoll('client')
    if (this.#isRollDue(batch, end - start, nowMs)) this.#beforeAppend(() => this.roll(nowMs), 'client')
    const startedMs = this.#clock.monotonicMs()
    this.#write(bytes, start, end, 'client')
    this.#layout.active.lastAppendMs = -1
    const writtenMs = this.#clock.monotonicMs()
    let recordCount = 0
    for (let position = start; position < end; position += batch.sizeBytes) {
      batch.read(bytes, position)
      this.#layout.epochs.recordBatch(batch.leaderEpoch, batch.baseOffset)
      const marker = batch.isControl && batch.producerId >= 0 ? markerIn(bytes, position, batch) : null
      if (marker !== null)
        onMarker(this.#layout.producers.get(batch.producerId)?.txnFirstOffset ?? -1, batch.baseOffset)
      this.#registerBatch(batch, batch.lastOffset, batch.sizeBytes)
      if (marker !== null) this.#applyMarker(marker, nowMs)
      else if (batch.producerId >= 0 && !batch.isControl) this.#layout.producers.apply(batch, batch.lastOffset, nowMs)
      recordCount += batch.recordCount
    }
    this.flusher.wrote(writtenMs)
    if (this.#unsyncedWrites.add(recordCount, end - start, writtenMs, this.#config)) this.requestCountedSync()
    this.#reporter.appended(recordCount, end - start, writtenMs - startedMs)
  }

  /** Implements `Log.reserve`. */
  reserve(bytes: number): boolean {
    if (!this.isOpen) return false
    const { active } = this.#layout
    try {
      if (active.sizeBytes > 0 && active.sizeBytes + bytes > this.#config.segmentBytes) this.roll(this.#clock.wallMs())
      this.#layout.active.reserve(bytes)
      return true
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      this.#handleWriteError(error)
      return this.#tryReleaseReserve(error) && this.reserve(bytes)
    }
  }

  /** Requests an fsync if `flush.ms` has elapsed. */
  flushIfDue(nowMs: number): void {
    if (this.#unsyncedWrites.isDue(nowMs, this.#config)) this.requestCountedSync()
  }

  requestCountedSync(): void {
    this.#unsyncedWrites.reset()
    this.flusher.request('limit')
  }

  /** Fsyncs the active segment so that its descriptor can be closed. An fsync of the journal is not enough. */
  syncForEviction(): void {
    // A pending roll fsyncs the old segment, and then requests an fsync of the new one.
    if (this.#layout.lastOnDisk !== this.#layout.active) return
    if (this.flusher.durableEndOffset < this.#endOffset) return this.requestCountedSync()
    this.#layout.active.sync(error => {
      if (error !== null) this.fail(error)
    })
  }

  /** Rolls the active segment if `segment.ms` has elapsed. Returns true if it rolled. */
  maybeRoll(nowMs: number): boolean {
    if (!this.isOpen || this.rolls.isBacklogged) return false
    if (!this.#rollPolicy.isRollTimeElapsed(this.#layout.active, -1, nowMs)) return false
    this.withReserve(() => this.roll(nowMs))
    return true
  }

  roll(nowMs: number): void {
    this.flusher.onActivity?.()
    // A new segment in a replaced directory would hide the loss of the earlier ones.
    this.guarded(() => this.#layout.active.checkStored())
    this.guarded(() => this.rolls.roll(nowMs))
    this.#reporter.rolled()
  }

  /** Completes the pending rolls with blocking fsyncs, before a change that needs all segments on disk. */
  completeRolls(): void {
    if (this.isOpen) this.withReserve(() => this.rolls.completeNow())
  }

  /** Rejects an append while a roll cannot be completed, because its records could not become durable. */
  #retryFailedRoll(origin: AppendOrigin): void {
    if (this.rolls.hasFailed) this.#beforeAppend(() => this.guarded(() => this.rolls.retryNow()), origin)
  }

  /** Updates the end offset and the flusher after a truncation. */
  truncated(): void {
    this.#endOffset = this.#layout.active.endOffset
    this.flusher.truncatedTo(this.#endOffset)
  }

  /** Stops all further writes and fsyncs. */
  close(): void {
    this.flusher.stop()
    this.rolls.stop()
    this.swap.stop()
    if (this.isOpen) this.#state = 'closed'
  }

  /**
   * Like `guarded`, but if the disk is full, frees the reserved disk space and retries once. Use it for changes that
   * help to free space.
   */
  withReserve<T>(change: () => T): T {
    try {
      return this.guarded(change)
    } catch (error) {
      if (!this.#tryReleaseReserve(error)) throw error
      return this.guarded(change)
    }
  }

  /** Runs a file change. A disk error is fatal unless it is transient, and the change may then be repeated. */
  guarded<T>(change: () => T): T {
    try {
      return change()
    } catch (error) {
      if (error instanceof DiskError && !isTransient(error)) this.fail(error)
      throw error
    }
  }

  #registerBatch(batch: { readonly maxTimestamp: number }, lastOffset: number, sizeBytes: number): void {
    this.#layout.active.publish(lastOffset, batch.maxTimestamp, sizeBytes, true)
    this.#endOffset = lastOffset + 1
  }

  #write(bytes: Buffer, start: number, end: number, origin: AppendOrigin): void {
    try {
      this.#layout.active.write([start === 0 && end === bytes.length ? bytes : bytes.subarray(start, end)])
    } catch (error) {
      const appendError = this.#handleWriteError(error)
      if (origin === 'client' || !this.#tryReleaseReserve(error)) throw appendError
      this.#write(bytes, start, end, 'client')
    }
  }

  /** Frees the reserved space after a disk-full error, and returns whether it did. Never used for producers' writes. */
  #tryReleaseReserve(error: unknown): boolean {
    return isDiskFull(error) && this.#releaseReserve()
  }

  /** A transient error rejects only this batch. Any other disk error is fatal to the process. */
  #handleWriteError(error: unknown): Error {
    if (!(error instanceof DiskError)) return error as Error
    if (!isTransient(error)) this.fail(error)
    // Only a write leaves bytes to truncate. If the file could not be opened, there is no handle to do it with either.
    else if (error.operation === 'write') this.#discardFailedWrite()
    return this.#storageError(error)
  }

  /** This cannot be postponed, because the bytes of the failed write would mix with those of the next append. */
  #discardFailedWrite(): void {
    try {
      this.#layout.active.discardFailedWrite()
    } catch (error) {
      if (error instanceof DiskError) this.fail(error)
      throw error
    }
  }

  /** Whether the batch needs a new segment. The first call after a restart reads the segment, and so can fail. */
  #isRollDue(batch: { lastOffsetDelta: number; maxTimestamp: number }, sizeBytes: number, nowMs: number): boolean {
    const { active } = this.#layout
    if (this.rolls.isBacklogged && !isRollRequired(active, batch, sizeBytes)) return false
    if (this.#rollPolicy.isMostlyDirty(active, this.#layout.segments.sizeBytes)) return true
    try {
      return this.#rollPolicy.isDueBefore(active, batch, sizeBytes, nowMs)
    } catch (error) {
      throw error instanceof DiskError ? this.#storageError(error) : error
    }
  }

  #storageError(error: DiskError): AppendError {
    if (isOutOfDescriptors(error)) this.#reporter.outOfDescriptors?.(error)
    else if (isResourceExhausted(error)) this.#reporter.diskFull(error.path)
    const hint = isResourceExhausted(error) ? '; free space (or descriptors) and retry' : ''
    return new AppendError('KAFKA_STORAGE_ERROR', `${error.message}${hint}`, error)
  }

  #applyMarker(marker: TransactionMarker, nowMs: number): void {
    const abortedTransaction = this.#layout.producers.applyMarker(marker, this.#endOffset - 1, nowMs)
    if (abortedTransaction !== null) this.#layout.active.addAborted(abortedTransaction)
  }

  #beforeAppend(change: () => void, origin: AppendOrigin): void {
    try {
      change()
    } catch (error) {
      if (origin !== 'client' && this.#tryReleaseReserve(error)) return this.#beforeAppend(change, 'client')
      throw error instanceof DiskError ? this.#storageError(error) : error
    }
  }

  /** Marks the log as failed, so that no further write is acknowledged, and calls `onFatal`. */
  fail(error: DiskError): void {
    if (this.#state === 'failed') return
    this.#state = 'failed'
    this.flusher.stop()
    this.rolls.stop()
    this.swap.stop()
    this.#onFatal(error)
  }

  #notWritableError(): AppendError {
    return new AppendError('KAFKA_STORAGE_ERROR', `${this.#directory}: the log is ${this.#state}`)
  }
}

/** Throws AppendError if the batch is too large for the log. */
function checkBatchSize(sizeBytes: number, origin: AppendOrigin, config: LogConfig): void {
  const { maxMessageBytes, segmentBytes } = config
  if (sizeBytes > maxMessageBytes && (origin === 'client' || origin === 'coordinator')) {
    const message = `a batch of ${sizeBytes} bytes is larger than max.message.bytes (${maxMessageBytes})`
    throw new AppendError('MESSAGE_TOO_LARGE', message)
  }
  // Raft batches are exempt: Raft limits their size itself, and cannot withdraw a proposed entry.
  if (sizeBytes > segmentBytes && origin !== 'raft') {
    const message = `a batch of ${sizeBytes} bytes is larger than segment.bytes (${segmentBytes})`
    throw new AppendError('RECORD_LIST_TOO_LARGE', message)
  }
}

function appendResult(kind: AppendResult['kind'], lastOffset: number, batch: BatchSummary): AppendResult {
  const { logAppendTimeMs } = batch
  return { kind, baseOffset: lastOffset - batch.lastOffsetDelta, lastOffset, logAppendTimeMs }
}
