// Wraps the disk to count its errors and measure slow operations.
import {
  type Clock,
  type DirectoryEntry,
  type Disk,
  DiskError,
  type DiskFile,
  type DiskSpace,
  type OpenOptions
} from '@streambus/base'
import type { BrokerMetrics, Gauge, Histogram } from '@streambus/metrics'
import type { Log } from '../logs/log.ts'
import type { RepeatedLines } from '../logs/repeated-lines.ts'
import { SLOW_STORAGE_MS, slowStorage } from './storage.ts'

const TIMED = ['open', 'rename', 'unlink', 'sync', 'sync_directory'] as const
type Timed = (typeof TIMED)[number]

/** Errors that callers expect when they test for a file or a lock. They are not counted. */
const EXPECTED: ReadonlySet<string> = new Set(['ENOENT', 'EEXIST', 'ELOCKED'])

export interface MeasuredDiskOptions {
  readonly clock: Clock
  /** Called with the duration of each timed operation. */
  readonly onTimed?: (op: string, ms: number, path: string) => void
}

/**
 * A Disk that counts errors and times the operations that can block the event loop. Reads and writes are not timed
 * here, because the partition logs time them per batch. Results and errors pass through unchanged.
 */
export class MeasuredDisk implements Disk {
  readonly #disk: Disk
  readonly #gauge: DiskGauge

  constructor(disk: Disk, metrics: BrokerMetrics, options: MeasuredDiskOptions) {
    this.#disk = disk
    this.#gauge = new DiskGauge(metrics, options)
  }

  open(path: string, options?: OpenOptions): DiskFile {
    return new MeasuredFile(
      this.#gauge.timed('open', path, () => this.#disk.open(path, options)),
      this.#gauge
    )
  }

  exists(path: string): boolean {
    return this.#gauge.watched(() => this.#disk.exists(path))
  }

  sizeOf(path: string): number | null {
    return this.#gauge.watched(() => this.#disk.sizeOf(path))
  }

  list(directory: string): readonly DirectoryEntry[] {
    return this.#gauge.watched(() => this.#disk.list(directory))
  }

  makeDirectory(path: string): void {
    this.#gauge.watched(() => this.#disk.makeDirectory(path))
  }

  rename(from: string, to: string): void {
    this.#gauge.timed('rename', to, () => this.#disk.rename(from, to))
  }

  unlink(path: string): void {
    this.#gauge.timed('unlink', path, () => this.#disk.unlink(path))
  }

  removeDirectory(path: string): void {
    this.#gauge.watched(() => this.#disk.removeDirectory(path))
  }

  syncDirectory(path: string): void {
    this.#gauge.timed('sync_directory', path, () => this.#disk.syncDirectory(path))
  }

  syncDirectorySoon(path: string, done: (error: DiskError | null) => void): void {
    const ended = this.#gauge.syncBegun(done)
    this.#gauge.watched(() => this.#disk.syncDirectorySoon(path, ended))
  }

  space(directory: string): DiskSpace {
    return this.#gauge.watched(() => this.#disk.space(directory))
  }

  lock(path: string): { release(): void } {
    return this.#gauge.watched(() => this.#disk.lock(path))
  }
}

/** Wraps `disk` so that it is measured and slow operations are logged, unless metrics are disabled. */
export function measuredDisk(
  disk: Disk,
  parts: {
    readonly metrics: BrokerMetrics
    readonly clock: Clock
    readonly log: Log
    readonly repeated: RepeatedLines
  }
): Disk {
  const { metrics, clock, log, repeated } = parts
  if (!metrics.isEnabled) return disk
  const slow = slowStorage(log.named('disk'), repeated)
  return new MeasuredDisk(disk, metrics, {
    clock,
    onTimed: (op, ms, path) => void (ms > SLOW_STORAGE_MS && slow(op, ms, path))
  })
}

class DiskGauge {
  readonly #metrics: BrokerMetrics
  readonly #clock: Clock
  readonly #onTimed: (op: string, ms: number, path: string) => void
  readonly #times: Record<Timed, Histogram>
  /** The number of asynchronous fsyncs in flight. */
  readonly #syncs: Gauge

  constructor(metrics: BrokerMetrics, { clock, onTimed = () => {} }: MeasuredDiskOptions) {
    this.#metrics = metrics
    this.#clock = clock
    this.#onTimed = onTimed
    const { storageIo, storageErrors, storageInFlight } = metrics.cells
    this.#syncs = storageInFlight.child('sync')
    this.#times = Object.fromEntries(TIMED.map(op => [op, storageIo.child(op)])) as Record<Timed, Histogram>
    // The series start at zero, so that Prometheus sees the first event as an increase.
    storageErrors.child('write', 'ENOSPC')
    for (const op of ['read', 'write', 'fdatasync']) storageErrors.child(op, 'EIO')
  }

  timed<T>(op: Timed, path: string, run: () => T): T {
    const startedMs = this.#clock.monotonicMs()
    const result = this.watched(run)
    const tookMs = this.#clock.monotonicMs() - startedMs
    this.#times[op].observe(tookMs / 1000)
    this.#onTimed(op, tookMs, path)
    return result
  }

  /** Counts an asynchronous fsync as in flight, and returns the callback to use instead of `done`. */
  syncBegun(done: (error: DiskError | null) => void): (error: DiskError | null) => void {
    this.#syncs.value++
    return error => {
      this.#syncs.value--
      if (error !== null) this.failed(error)
      done(error)
    }
  }

  watched<T>(run: () => T): T {
    try {
      return run()
    } catch (error) {
      this.failed(error)
      throw error
    }
  }

  failed(error: unknown): void {
    if (!(error instanceof DiskError) || EXPECTED.has(error.code)) return
    this.#metrics.cells.storageErrors.child(error.operation, error.code).add(1)
  }
}

class MeasuredFile implements DiskFile {
  readonly path: string
  readonly #file: DiskFile
  readonly #gauge: DiskGauge

  constructor(file: DiskFile, gauge: DiskGauge) {
    this.path = file.path
    this.#file = file
    this.#gauge = gauge
  }

  // This is the hot path of every batch, so it allocates no closure.
  write(parts: readonly Uint8Array[], position: number): void {
    try {
      this.#file.write(parts, position)
    } catch (error) {
      this.#gauge.failed(error)
      throw error
    }
  }

  read(target: Uint8Array, position: number): number {
    try {
      return this.#file.read(target, position)
    } catch (error) {
      this.#gauge.failed(error)
      throw error
    }
  }

  sync(done: (error: DiskError | null) => void): void {
    this.#file.sync(this.#gauge.syncBegun(done))
  }

  syncNow(): void {
    this.#gauge.timed('sync', this.path, () => this.#file.syncNow())
  }

  truncate(sizeBytes: number): void {
    this.#gauge.watched(() => this.#file.truncate(sizeBytes))
  }

  sizeBytes(): number {
    return this.#gauge.watched(() => this.#file.sizeBytes())
  }

  close(): void {
    this.#gauge.watched(() => this.#file.close())
  }
}
