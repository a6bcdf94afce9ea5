// A simulated disk whose fsyncs take simulated time.
import {
  type Disk,
  type DiskFile,
  type DiskSpace,
  type HeldFileWait,
  type OpenOptions,
  retryWhileHeld
} from '@streambus/base'
import { MemoryDisk } from '@streambus/testkit'
import type { ProcessClock } from './process-clock.ts'
import type { Timeline } from './timeline.ts'

/** How long the real disk waits for a held file by default. */
const WORKER_WAIT_MS = 1_000

export type ShareMode = Parameters<MemoryDisk['hold']>[1]

/** A virus scanner that holds every file for `holdMs`, from the moment when the process closes it after a write. */
export interface Scanner {
  readonly share: ShareMode
  readonly holdMs: number
}

interface Hold {
  readonly path: string
  readonly share: ShareMode
  readonly untilMs: number
  release: () => void
}

export class TimedDisk extends MemoryDisk {
  readonly #timeline: Timeline
  readonly #fsyncMs: () => number
  #scheduled = 0
  #holds: Hold[] = []
  #mayWait: HeldFileWait = () => false
  #onWritten: ((path: string) => void) | null = null
  #isInWorker = false
  /** The time on the timeline until which the process has waited for held files. */
  #waitedUntilMs = 0
  /** The number of operations that have failed on a held file. */
  heldFailures = 0
  /** Called for each file that is opened, as a virus scanner would be. */
  onOpened: ((path: string) => void) | null = null
  scanner: Scanner | null = null
  /** Reports so little free space that a broker rejects producers. */
  isNearlyFull = false
  /** The additional duration of each fsync whose path contains `path`. */
  slowFiles: { readonly path: string; readonly fsyncMs: number } | null = null
  /** Receives the duration of each blocking fsync, for which the caller's process must stand still. */
  onBlocked: ((ms: number) => void) | null = null

  /** `fsyncMs` draws the duration of each fsync. */
  constructor(timeline: Timeline, fsyncMs: () => number, platform?: MemoryDisk['platform']) {
    super({ syncs: 'manual', platform })
    this.#timeline = timeline
    this.#fsyncMs = fsyncMs
  }

  override space(path: string): DiskSpace {
    return { ...super.space(path), ...(this.isNearlyFull && { availableBytes: 100 * 2 ** 20 }) }
  }

  override open(path: string, options?: OpenOptions): DiskFile {
    const file = this.#retry(() => super.open(path, options))
    this.onOpened?.(path)
    if (this.platform === 'win32') this.#watchWrites(path, file, options)
    const truncate = file.truncate.bind(file)
    file.truncate = sizeBytes => this.#retry(() => truncate(sizeBytes))
    const syncNow = file.syncNow.bind(file)
    file.syncNow = () => {
      this.#block(path)
      syncNow()
    }
    return file
  }

  override rename(from: string, to: string): void {
    this.#retry(() => super.rename(from, to))
  }

  override unlink(path: string): void {
    this.#retry(() => super.unlink(path))
  }

  override removeDirectory(path: string): void {
    this.#retry(() => super.removeDirectory(path))
  }

  override throwIfHeld(path: string): void {
    this.#retry(() => super.throwIfHeld(path))
  }

  withHeldFileWait(mayWait: HeldFileWait, onWritten?: (path: string) => void): Disk {
    this.#onWritten = onWritten ?? null
    this.#mayWait = mayWait
    return this
  }

  /** Like `hold`, but ends by itself, even while the process blocks to wait for that. Returns false if it failed. */
  holdFor(path: string, share: ShareMode, durationMs: number): boolean {
    const release = this.hold(path, share)
    if (release === null) return false
    const { nowMs } = this.#timeline
    // A process that has just waited for another file is ahead of the timeline.
    const untilMs = Math.max(nowMs, this.#waitedUntilMs) + durationMs
    this.#holds.push({ path, share, untilMs, release })
    this.#timeline.after(untilMs - nowMs, () => this.releaseHolds(this.#timeline.nowMs))
    return true
  }

  /** Ends the holds that last until `untilMs` at most. */
  releaseHolds(untilMs = Number.POSITIVE_INFINITY): void {
    for (const hold of this.#holds) if (hold.untilMs <= untilMs) hold.release()
    this.#holds = this.#holds.filter(hold => hold.untilMs > untilMs)
  }

  /** Lets an oracle read the files that are held exclusively. */
  forOracle<T>(read: () => T): T {
    const { onOpened } = this
    const exclusiveHolds = this.#holds.filter(({ share }) => share === 'none')
    for (const { release } of exclusiveHolds) release()
    this.onOpened = null
    try {
      return read()
    } finally {
      this.onOpened = onOpened
      for (const hold of exclusiveHolds) hold.release = this.hold(hold.path, hold.share) ?? hold.release
    }
  }

  override crash(options?: Parameters<MemoryDisk['crash']>[0]): void {
    this.releaseHolds()
    super.crash(options)
  }

  #watchWrites(path: string, file: DiskFile, { create }: OpenOptions = {}): void {
    // The broker does not see what its worker threads write.
    const onWritten = this.#isInWorker ? null : this.#onWritten
    if (create === true) onWritten?.(path)
    const [write, close] = [file.write.bind(file), file.close.bind(file)]
    let isWritten = false
    file.write = (...args) => {
      isWritten = true
      return write(...args)
    }
    file.close = () => {
      close()
      if (!isWritten) return
      onWritten?.(path)
      if (this.scanner !== null) this.holdFor(path, this.scanner.share, this.scanner.holdMs)
    }
  }

  #retry<T>(run: () => T): T {
    if (this.#holds.length === 0) return run()
    const mayWait: HeldFileWait = (...args) => {
      if (this.#isInWorker && this.#outlastInWorker(args[0].path)) return true
      if (this.onBlocked !== null && this.#mayWait(...args)) return true
      this.heldFailures++
      return false
    }
    return retryWhileHeld(run, mayWait, ms => {
      if (this.#isInWorker) return
      this.onBlocked?.(ms)
      this.#waitedUntilMs = Math.max(this.#waitedUntilMs, this.#timeline.nowMs) + ms
      this.releaseHolds(this.#waitedUntilMs)
    })
  }

  /** A worker's work takes no simulated time, so its wait ends the brief holds of a file. False if there are none. */
  #outlastInWorker(path: string): boolean {
    const untilMs = Math.max(this.#timeline.nowMs, this.#waitedUntilMs) + WORKER_WAIT_MS
    const brief = this.#holds.filter(hold => hold.path === path && hold.untilMs <= untilMs)
    for (const { release } of brief) release()
    this.#holds = this.#holds.filter(hold => !brief.includes(hold))
    return brief.length > 0
  }

  override syncDirectory(path: string): void {
    this.#block(path)
    super.syncDirectory(path)
  }

  override enqueueSync(path: string, end: () => void): void {
    const { boot } = this
    const delayMs = this.#extraMs(path)
    if (delayMs === 0) super.enqueueSync(path, end)
    else this.#timeline.after(delayMs, () => boot === this.boot && super.enqueueSync(path, end))
  }

  /** Runs `work` as a worker thread would: its blocking calls do not block the process. */
  inWorker<T>(work: () => T): T {
    const { onBlocked } = this
    this.onBlocked = null
    this.#isInWorker = true
    try {
      return work()
    } finally {
      this.#isInWorker = false
      this.onBlocked = onBlocked
    }
  }

  #block(path: string): void {
    this.onBlocked?.(this.#fsyncMs() + this.#extraMs(path))
  }

  #extraMs(path: string): number {
    return this.slowFiles !== null && path.includes(this.slowFiles.path) ? this.slowFiles.fsyncMs : 0
  }

  /** Called after each event. If `owner` is paused, it sees the completions when it resumes. */
  scheduleSyncs(owner?: ProcessClock): void {
    if (this.#scheduled >= this.pendingSyncs) return
    const { boot } = this
    const complete = (): void => {
      if (boot !== this.boot) return
      this.#scheduled--
      this.completeSyncs(1)
    }
    for (; this.#scheduled < this.pendingSyncs; this.#scheduled++) {
      this.#timeline.after(this.#fsyncMs(), owner === undefined ? complete : () => owner.turn(complete))
    }
  }

  /** Called when the process exits, or after its pending fsyncs were completed directly. */
  forgetScheduledSyncs(): void {
    this.#scheduled = 0
  }
}
