// The file handle of a segment: opened on demand, closed to free descriptors, and kept open for streamed reads.
import { assert, type Disk, DiskError, type DiskFile, type OpenOptions } from '@streambus/base'
import { isOutOfDescriptors, LogCorrupt, RecordsGone } from '../errors.ts'
import type { OpenFile, OpenFiles } from './open-files.ts'
import { NOT_CACHED } from './tail-cache.ts'

export interface SegmentFileOptions {
  readonly disk: Disk
  readonly path: string
  readonly openFiles: OpenFiles
  /** Called after the handle was evicted, so that the owner can free its caches too. */
  readonly onEvicted: () => void
  /** Called when the handle cannot be evicted until the file is fsynced. */
  readonly onSyncNeeded: () => void
  /** Whether the file is only read, so that it needs no write permission. Default: false. */
  readonly isSealed?: () => boolean
}

type SyncCallback = (error: DiskError | null) => void

/** The errors of opening a read-only file for writing. Windows and immutable files give EPERM. */
const READ_ONLY_CODES = ['EACCES', 'EPERM']

/** A data file kept open for a streamed read. It stays readable even if the segment is deleted or replaced. */
export interface BorrowedFile {
  /** Whether the file is open only for streamed reads in progress, as after the segment was deleted or replaced. */
  readonly isHeldByBorrowers: boolean
  /** Fills `target`. Throws LogCorrupt, DiskError, or RecordsGone when these bytes were truncated. */
  readBorrowed(target: Buffer, position: number): void
  /** Releases the file when the streamed read ends. Call it exactly once. */
  endBorrow(): void
}

/** The handle of one data file. It is opened on demand, and closed when `OpenFiles` evicts it. */
export class SegmentFile implements OpenFile, BorrowedFile {
  newer: OpenFile | null = null
  older: OpenFile | null = null
  path: string
  readonly #options: SegmentFileOptions
  #handle: DiskFile | null = null
  /** Why `#handle` is read-only, or null if it is writable. */
  #writeError: DiskError | null = null
  /** The number of writes so far. `#syncedWrites` counts those that a completed fsync covers. */
  #writes = 0
  #syncedWrites = 0
  #bytesSinceSync = 0
  /** The address of this file's newest entry in the tail cache. */
  #cachedTail = NOT_CACHED
  /** The callers that wait for the fsync after the one in flight. Null if none is in flight. */
  #nextSync: SyncCallback[] | null = null
  #isClosePending = false
  #borrowerCount = 0
  #isHeldByBorrowers = false
  /** The lowest position to which the file was truncated during streamed reads. They must not read past it. */
  #borrowLimitBytes = Number.POSITIVE_INFINITY

  constructor(options: SegmentFileOptions) {
    this.path = options.path
    this.#options = options
  }

  get isOpen(): boolean {
    return this.#handle !== null
  }

  /** The open handle. Do not store it, because it may be evicted. Throws DiskError. */
  get handle(): DiskFile {
    const { openFiles } = this.#options
    if (this.#handle !== null) openFiles.used(this)
    else {
      this.#handle = this.#open()
      openFiles.opened(this)
    }
    return this.#handle
  }

  #open(): DiskFile {
    try {
      return this.#openWith({})
    } catch (error) {
      const mayBeReadOnly = error instanceof DiskError && (error.mayBeInUse || READ_ONLY_CODES.includes(error.code))
      if (!mayBeReadOnly || this.#options.isSealed?.() !== true) throw error
      const handle = this.#openWith({ readOnly: true })
      this.#writeError = error
      return handle
    }
  }

  #openWith(options: OpenOptions): DiskFile {
    const { disk, openFiles } = this.#options
    try {
      return disk.open(this.path, options)
    } catch (error) {
      if (!isOutOfDescriptors(error) || !openFiles.makeRoom()) throw error
      return disk.open(this.path, options)
    }
  }

  /** Throws DiskError unless the file can be opened. Does not keep it open. */
  checkReadable(): void {
    if (this.#handle === null) this.#openWith({ readOnly: true }).close()
  }

  /** Opens the file, and throws DiskError if it is read-only. */
  checkWritable(): void {
    // The program that allowed only reads may have closed the file since.
    if (this.#writeError?.mayBeInUse === true) this.#close()
    void this.handle
    if (this.#writeError !== null) throw this.#writeError
  }

  /** Whether a completed fsync covers all writes. */
  get isSynced(): boolean {
    return this.#syncedWrites === this.#writes
  }

  /** The bytes written since the last fsync began. */
  get bytesSinceSync(): number {
    return this.#bytesSinceSync
  }

  get isHeldByBorrowers(): boolean {
    return this.#isHeldByBorrowers
  }

  borrow(): BorrowedFile {
    this.#borrowerCount++
    return this
  }

  readBorrowed(target: Buffer, position: number): void {
    if (position + target.length > this.#borrowLimitBytes) throw new RecordsGone(this.path, position)
    const count = this.handle.read(target, position)
    if (count === target.length) return
    const reason = `the file ends ${target.length - count} bytes too early`
    throw new LogCorrupt({ path: this.path, position: position + count, reason, quarantined: null })
  }

  endBorrow(): void {
    this.#borrowerCount--
    if (this.#borrowerCount > 0) return
    this.#borrowLimitBytes = Number.POSITIVE_INFINITY
    if (this.#isHeldByBorrowers) this.close()
  }

  create(): void {
    assert(this.#handle === null, 'a file is created once')
    this.#handle = this.#options.disk.open(this.path, { create: true })
    this.#options.openFiles.opened(this)
  }

  /** Renames the file, which must have no fsync in flight. Throws DiskError. */
  rename(path: string): void {
    const { disk } = this.#options
    disk.rename(this.path, path)
    this.path = path
    const oldHandle = this.#handle
    if (oldHandle === null) return
    try {
      // Errors name the path with which a handle was opened.
      this.#handle = disk.open(path)
    } catch (error) {
      if (error instanceof DiskError) return
      throw error
    }
    oldHandle.close()
  }

  /**
   * Like `handle.read`, but uses the tail cache. An fsynced file is always read from the disk, so that the cache of an
   * idle broker does not hide a disk fault.
   */
  read(target: Uint8Array, position: number): number {
    const { tailCache } = this.#options.openFiles
    const isCached = !this.isSynced && tailCache?.read(this.#cachedTail, target, position) === true
    return isCached ? target.length : this.handle.read(target, position)
  }

  /** Writes at `position`. After a DiskError, the file's contents from `position` on are undefined. */
  write(parts: readonly Uint8Array[], position: number): void {
    const { handle } = this
    const cachedTail = this.#cachedTail
    this.markUnsynced()
    handle.write(parts, position)
    for (const { length } of parts) this.#bytesSinceSync += length
    this.#cachedTail = this.#options.openFiles.tailCache?.add(cachedTail, parts, position) ?? NOT_CACHED
  }

  truncate(sizeBytes: number): void {
    const { handle } = this
    this.markUnsynced()
    if (this.#borrowerCount > 0) this.#borrowLimitBytes = Math.min(this.#borrowLimitBytes, sizeBytes)
    handle.truncate(sizeBytes)
  }

  /** Records a change to the file, which then counts as unsynced and has no cached tail. */
  markUnsynced(): void {
    this.#writes++
    this.#cachedTail = NOT_CACHED
  }

  /**
   * One fsync runs at a time, because Linux reports a failed writeback to only one of several concurrent fsyncs. The
   * others would succeed although the data is lost.
   */
  sync(done: SyncCallback): void {
    if (this.#nextSync === null) this.#startSync([done])
    else this.#nextSync.push(done)
  }

  #startSync(callbacks: readonly SyncCallback[]): void {
    const { handle } = this
    const covered = this.#writes
    const next: SyncCallback[] = []
    this.#bytesSinceSync = 0
    this.#nextSync = next
    handle.sync(error => {
      this.#nextSync = null
      if (error === null) this.#syncedWrites = Math.max(this.#syncedWrites, covered)
      const needsAnother = error === null && next.length > 0 && !this.isSynced
      if (needsAnother) this.#startSync(next)
      if (this.#isClosePending) this.close()
      for (const done of needsAnother ? callbacks : [...callbacks, ...next]) done(error)
    })
  }

  syncNow(): void {
    this.handle.syncNow()
    this.#syncedWrites = this.#writes
    this.#bytesSinceSync = 0
  }

  tryEvict(): boolean {
    if (this.#nextSync !== null || this.#isHeldByBorrowers) return false
    if (!this.isSynced) {
      this.#options.onSyncNeeded()
      return false
    }
    this.#close()
    this.#options.onEvicted()
    return true
  }

  /**
   * Closes the file, or keeps it open until the streamed reads in progress end. They could not reopen it, because its
   * path may then belong to another file.
   */
  close(): void {
    this.#isHeldByBorrowers = this.#borrowerCount > 0
    if (!this.#isHeldByBorrowers) return this.#close()
    try {
      void this.handle
    } catch (error) {
      // Ignore a failed open here. The streamed reads in progress fail at their next chunk.
      if (!(error instanceof DiskError)) throw error
      this.#isHeldByBorrowers = false
      this.#borrowLimitBytes = 0
    }
  }

  /** Closes the descriptor once no fsync is in flight, because its number could be reused for another file. */
  #close(): void {
    this.#isClosePending = this.#nextSync !== null
    if (this.#handle === null || this.#isClosePending) return
    this.#handle.close()
    this.#handle = null
    this.#writeError = null
    this.#options.openFiles.closed(this)
  }
}
