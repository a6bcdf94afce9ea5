// Partitions to append to, either as real logs or as bare files for comparison.
import fs from 'node:fs'
import path from 'node:path'
import { type Log, SILENT_LOG_REPORTER } from '@streambus/storage-log'
import { check } from './context.ts'
import { append, type LoadBatch, openLog, verifyLog } from './logs.ts'

/** When to fsync: after each append (`synced`), as the named setting requires, or when the kernel decides (`os`). */
export type FlushPolicy = 'synced' | 'flush.ms' | 'flush.messages' | 'os'

export interface TargetOptions {
  readonly directory: string
  readonly partitions: number
  readonly batch: LoadBatch
  /** `flushMs` and `flushMessages` have the same meaning as in LogConfig. */
  readonly flushMs: number
  readonly flushMessages: number
}

export interface AppendTarget {
  readonly syncs: number
  /** Called whenever a partition's count of durable batches increases. */
  onDurable: (partition: number, batches: number) => void
  append(partition: number): void
  requestSync(partition: number): void
  /** Fsyncs data that is older than `flush.ms`. The caller must call this frequently. */
  flushIfDue(): void
  /** Closes all files. Throws unless each partition has exactly the given number of batches. */
  finish(batches: readonly number[]): void
}

/** One log per partition. */
export class LogTarget implements AppendTarget {
  onDurable: (partition: number, batches: number) => void = () => {}
  syncs = 0
  readonly #logs: Log[]
  readonly #batch: LoadBatch

  constructor(options: TargetOptions) {
    const { batch, directory, partitions, flushMs, flushMessages } = options
    const reporter = { ...SILENT_LOG_REPORTER, flushed: () => void this.syncs++ }
    this.#batch = batch
    this.#logs = Array.from({ length: partitions }, (_, partition) => {
      const log = openLog(path.join(directory, `append-${partition}`), { reporter, config: { flushMs, flushMessages } })
      log.assignEpoch(0) // done up front, as by a leader, so that its fsyncs are not measured
      log.onDurable(offset => this.onDurable(partition, offset / batch.recordCount))
      return log
    })
  }

  append(partition: number): void {
    append(this.#logs[partition] as Log, this.#batch)
  }

  requestSync(partition: number): void {
    this.#logs[partition]?.requestSync()
  }

  flushIfDue(): void {
    for (const log of this.#logs) log.flushIfDue()
  }

  finish(batches: readonly number[]): void {
    for (const [partition, log] of this.#logs.entries()) {
      verifyLog(log, batches[partition] ?? 0)
      log.closeUnclean()
    }
  }
}

/** The baseline: one plain file per partition, with group commit and at most one fdatasync per file in flight. */
export class BareTarget implements AppendTarget {
  onDurable: (partition: number, batches: number) => void = () => {}
  syncs = 0
  readonly #files: BareFile[]
  readonly #options: TargetOptions

  constructor(options: TargetOptions) {
    this.#options = options
    this.#files = Array.from({ length: options.partitions }, (_, partition) => {
      const fd = fs.openSync(path.join(options.directory, `bare-${partition}`), 'w')
      return new BareFile(fd, options.batch, batches => {
        this.syncs++
        this.onDurable(partition, batches)
      })
    })
  }

  append(partition: number): void {
    const file = this.#files[partition] as BareFile
    file.append()
    if (file.unsyncedBatches * this.#options.batch.recordCount >= this.#options.flushMessages) file.requestSync()
  }

  requestSync(partition: number): void {
    this.#files[partition]?.requestSync()
  }

  flushIfDue(): void {
    const nowMs = performance.now()
    for (const file of this.#files) if (nowMs - file.unsyncedSinceMs >= this.#options.flushMs) file.requestSync()
  }

  finish(batches: readonly number[]): void {
    for (const [partition, file] of this.#files.entries()) file.finish(batches[partition] ?? 0)
  }
}

class BareFile {
  /** The number of batches appended since the last fsync request. */
  unsyncedBatches = 0
  unsyncedSinceMs = Number.POSITIVE_INFINITY
  readonly #fd: number
  readonly #bytes: Buffer
  readonly #onDurable: (batches: number) => void
  #batches = 0
  #isSyncing = false
  #isSyncRequested = false
  #isFinished = false

  constructor(fd: number, batch: LoadBatch, onDurable: (batches: number) => void) {
    this.#fd = fd
    this.#bytes = batch.bytes
    this.#onDurable = onDurable
  }

  append(): void {
    fs.writeSync(this.#fd, this.#bytes, 0, this.#bytes.length, this.#batches * this.#bytes.length)
    this.#batches++
    if (this.unsyncedBatches++ === 0) this.unsyncedSinceMs = performance.now()
  }

  requestSync(): void {
    this.unsyncedBatches = 0
    this.unsyncedSinceMs = Number.POSITIVE_INFINITY
    if (this.#isSyncing) this.#isSyncRequested = true
    else this.#startSync()
  }

  finish(batches: number): void {
    const { size } = fs.fstatSync(this.#fd)
    // The file descriptor must stay open while an fsync is in flight.
    this.#isFinished = true
    if (!this.#isSyncing) fs.closeSync(this.#fd)
    check(size === batches * this.#bytes.length, `a bare file has ${size} bytes after ${batches} batches`)
  }

  #startSync(): void {
    const covered = this.#batches
    this.#isSyncing = true
    this.#isSyncRequested = false
    fs.fdatasync(this.#fd, error => {
      if (error !== null) throw error
      this.#isSyncing = false
      if (this.#isFinished) return fs.closeSync(this.#fd)
      if (this.#isSyncRequested) this.#startSync()
      this.#onDurable(covered)
    })
  }
}
