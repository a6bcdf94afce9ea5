// Rejects producers while the reserve file of a full disk (the ballast) is released, and restores it when space is
// free.

import type { DiskSpace } from '@streambus/base'
import { BALLAST_BYTES, type LogDirectory } from '@streambus/storage-log'
import type { DirectoryState, MonitorContext } from './directory-state.ts'
import { tryDisk } from './disk-failure.ts'

/** The reserve file is restored once this multiple of its size is free, which leaves space for producers too. */
const RECOVERY_FACTOR = 2
/** The backoff after a failed allocation, which a disk quota can cause even if the file system has free space. */
const RETRY_MS = 5_000

export interface BallastReporter {
  /** Called with the reason when a full disk rejects producers, and with null when the reserve file is restored. */
  fullRejection(path: string, rejection: string | null): void
}

interface WatchedDirectory {
  readonly directory: LogDirectory
  readonly state: DirectoryState
  /** The directory's file system; null if unknown. */
  readonly device: string | null
  retryMs: number
}

/**
 * The space that a released reserve file frees is only for deletions, checkpoints and the next startup. Directories on
 * one file system share their free space, so they all reject producers while any reserve file there is released.
 */
export class BallastWatch {
  readonly #context: MonitorContext<BallastReporter>
  readonly #directories: readonly WatchedDirectory[]
  #isRunning = false

  constructor(context: MonitorContext<BallastReporter>, states: ReadonlyMap<LogDirectory, DirectoryState>) {
    this.#context = context
    this.#directories = [...states].map(([directory, state]) => {
      directory.ballast.onReleased(() => this.#updateRejections())
      return { directory, state, device: this.#diskSpaceOf(directory)?.device ?? null, retryMs: 0 }
    })
  }

  /** Called only after broker startup, because startup may need the space that the reserve files would take. */
  start(): void {
    this.#isRunning = true
    this.check()
  }

  stop(): void {
    this.#isRunning = false
  }

  /** Called about once a second. */
  check(): void {
    if (!this.#isRunning) return
    for (const entry of this.#directories) {
      const { directory, state, retryMs } = entry
      if (directory.ballast.isAllocated || state.isStalled || this.#context.clock.monotonicMs() < retryMs) continue
      const availableBytes = this.#diskSpaceOf(directory)?.availableBytes ?? 0
      if (availableBytes >= RECOVERY_FACTOR * BALLAST_BYTES) this.#restoreBallast(entry)
    }
    this.#updateRejections()
  }

  #restoreBallast(entry: WatchedDirectory): void {
    // A disk error is ignored here, because the partition logs in this directory report a failing disk.
    if (tryDisk(() => entry.directory.ballast.allocate()) === true) return
    entry.retryMs = this.#context.clock.monotonicMs() + RETRY_MS
  }

  #updateRejections(): void {
    if (!this.#isRunning) return
    for (const { state, directory, device } of this.#directories) {
      const isFull = this.#directories.some(
        other => !other.directory.ballast.isAllocated && (other.directory === directory || other.device === device)
      )
      if (isFull === state.isFull) continue
      const rejection = isFull ? rejectionMessage(directory) : null
      state.setFull(rejection)
      this.#context.reporter.fullRejection(directory.path, rejection)
    }
  }

  #diskSpaceOf({ path }: LogDirectory): DiskSpace | null {
    return tryDisk(() => this.#context.disk.space(path))
  }
}

function rejectionMessage({ path }: LogDirectory): string {
  const reason = `${path}: the disk is full, and the space reserved for deletions is in use`
  const remedy = `free ${RECOVERY_FACTOR * BALLAST_BYTES} bytes, delete records or topics, or shorten retention`
  return `${reason}: writes are rejected, reads continue; ${remedy}`
}
