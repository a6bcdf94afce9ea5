// Interface for files and directories, so that tests can replace the real disk.
import { dirname } from 'node:path'

/**
 * An open file. Reads and writes are synchronous on purpose: a 16 KB write into the page cache takes 4 µs on the event
 * loop and 18 µs through the thread pool. Only `sync` waits for the device, so only `sync` is asynchronous.
 */
export interface DiskFile {
  readonly path: string
  /**
   * Writes all `parts` one after the other at `position`, looping over short writes. Throws DiskError; then the bytes
   * from `position` on are unknown.
   */
  write(parts: readonly Uint8Array[], position: number): void
  /** Fills `target` from `position`; the count of bytes read is smaller only at the end of the file. */
  read(target: Uint8Array, position: number): number
  /**
   * fdatasync. Covers every write that returned before the call. `done` gets the error, or null, and is never called
   * before `sync` returns.
   */
  sync(done: (error: DiskError | null) => void): void
  /** A blocking fdatasync, only for startup, shutdown and rare events. */
  syncNow(): void
  truncate(sizeBytes: number): void
  sizeBytes(): number
  close(): void
}

export interface OpenOptions {
  /** Create the file when it is missing. Default false: a missing file is ENOENT. */
  readonly create?: boolean
  readonly readOnly?: boolean
}

export interface DirectoryEntry {
  readonly name: string
  readonly isDirectory: boolean
}

export interface DiskSpace {
  /** Identifies the filesystem, so that two directories on one device are not counted twice. */
  readonly device: string
  readonly totalBytes: number
  readonly availableBytes: number
  /** Null if the file system allocates inodes dynamically or does not report them. */
  readonly inodes: { readonly total: number; readonly free: number } | null
}

export interface Disk {
  open(path: string, options?: OpenOptions): DiskFile
  exists(path: string): boolean
  /** The size of a file; null if it does not exist. */
  sizeOf(path: string): number | null
  /** The wall time of a file's last write. Absent or undefined if the disk cannot tell. */
  modifiedMsOf?(path: string): number | undefined
  /**
   * A value that changes if another directory takes the place of this one; null if it does not exist. Absent or
   * undefined if the disk cannot tell.
   */
  identityOf?(directory: string): string | null | undefined
  /** Entries sorted by name. */
  list(directory: string): readonly DirectoryEntry[]
  /** Like `mkdir -p`. */
  makeDirectory(path: string): void
  /** On Windows it fails if `to` is open, or if `from` is a directory with an open file: see `mayBeInUse`. */
  rename(from: string, to: string): void
  /** Removes the name immediately. The space of a large file may be freed asynchronously. */
  unlink(path: string): void
  /** Like `rm -rf`. */
  removeDirectory(path: string): void
  /** Fsyncs a directory, so that creations, renames and unlinks survive a power loss. A no-op where unsupported. */
  syncDirectory(path: string): void
  /** Asynchronous `syncDirectory`, covering all changes before the call. `done` is never called synchronously. */
  syncDirectorySoon(path: string, done: (error: DiskError | null) => void): void
  space(directory: string): DiskSpace
  /**
   * Takes an exclusive lock on a file that nothing else may open. It is held until `release`, provided the caller keeps
   * the returned object. Throws DiskError with code ELOCKED, naming the process that holds it.
   */
  lock(path: string): { release(): void }
  /**
   * Throws DiskError if another program keeps the file from being renamed or deleted, so that a change of several files
   * need not stop halfway. Ignores a missing file. Absent if files cannot be held.
   */
  throwIfHeld?(path: string): void
  /**
   * Returns this disk with another limit on how long an operation waits for a held file. Absent if none waits. If files
   * can be held, `onWritten` gets each file that is created, or closed after a write: a virus scanner opens it then.
   */
  withHeldFileWait?(mayWait: HeldFileWait, onWritten?: (path: string) => void): Disk
}

/** Decides whether an operation that has waited `waitedMs` for a held file blocks for another `delayMs`. */
export type HeldFileWait = (error: DiskError, delayMs: number, waitedMs: number) => boolean

/** `code` is the operating system's: ENOSPC, EIO, ENOENT, … or ELOCKED. */
export class DiskError extends Error {
  override readonly name = 'DiskError'
  readonly code: string
  readonly operation: string
  readonly path: string
  /**
   * True on Windows if the operation may have failed because a file is open. It can then be repeated once that
   * file is closed. On POSIX the same error codes mean a missing permission or a mount point.
   */
  mayBeInUse: boolean

  constructor(options: {
    code: string
    operation: string
    path: string
    cause?: unknown
    message?: string
    mayBeInUse?: boolean
  }) {
    super(options.message ?? `${options.operation} ${options.path}: ${options.code}`, { cause: options.cause })
    this.code = options.code
    this.operation = options.operation
    this.path = options.path
    this.mayBeInUse = options.mayBeInUse ?? false
  }
}

/** True if Windows may have rejected an operation because a file is open. Never true on other platforms. */
export function mayBeInUse(error: unknown): boolean {
  return error instanceof DiskError && error.mayBeInUse
}

/** Opens a file, passes it to the synchronous function `use`, and closes it even if `use` throws. */
export function withFile<T>(disk: Disk, path: string, options: OpenOptions, use: (file: DiskFile) => T): T {
  const file = disk.open(path, options)
  try {
    return use(file)
  } finally {
    file.close()
  }
}

/** Reads a whole small file. */
export function readWhole(disk: Disk, path: string): Buffer {
  return withFile(disk, path, { readOnly: true }, file => {
    const bytes = Buffer.alloc(file.sizeBytes())
    const count = file.read(bytes, 0)
    return bytes.subarray(0, count)
  })
}

/** Replaces a file atomically: write a temporary file, fsync it, rename it, and fsync the directory. */
export function replaceWhole(disk: Disk, path: string, bytes: Uint8Array): void {
  const temporaryPath = `${path}.tmp`
  if (disk.exists(temporaryPath)) disk.unlink(temporaryPath)
  withFile(disk, temporaryPath, { create: true }, file => {
    file.write([bytes], 0)
    file.syncNow()
  })
  disk.rename(temporaryPath, path)
  disk.syncDirectory(parentOf(path))
}

/**
 * A generator of disk operations that yields each fsync for its caller to run. The caller can then run the fsyncs of
 * many generators together, which is faster because file systems block directory changes during an fsync.
 */
export type DiskWork = Generator<() => Promise<void>, void, void>

/** Fsyncs an open file. Rejects with DiskError. */
export function synced(file: DiskFile): Promise<void> {
  return toPromise(done => file.sync(done))
}

/** Opens and fsyncs a file. Rejects with DiskError. */
export async function syncedFile(disk: Disk, path: string): Promise<void> {
  const file = disk.open(path)
  try {
    await synced(file)
  } finally {
    file.close()
  }
}

/** Fsyncs a directory asynchronously. Rejects with DiskError. */
export function syncedDirectory(disk: Disk, path: string): Promise<void> {
  return toPromise(done => disk.syncDirectorySoon(path, done))
}

function toPromise(begin: (done: (error: DiskError | null) => void) => void): Promise<void> {
  return new Promise((resolve, reject) => begin(error => (error === null ? resolve() : reject(error))))
}

/** The directory that a path is in; '.' for a bare name. */
export function parentOf(path: string): string {
  return dirname(path)
}

/** Creates a directory and its missing parents, with the fsyncs that make them survive a power loss. */
export function makeDurableDirectory(disk: Disk, path: string): void {
  if (disk.exists(path)) return
  const parent = parentOf(path)
  // '.' and a root, such as `/`, `C:\` or `\\host\share\`, are their own parents.
  if (parentOf(parent) !== parent) makeDurableDirectory(disk, parent)
  disk.makeDirectory(path)
  disk.syncDirectory(parent)
}
