// Interface for files and directories, so that tests can replace the real disk.
import { dirname } from 'node:path'

/**
 * The disk as a parameter. Small writes and reads are synchronous on purpose: a 16 KB write into the page
 * cache costs 4 µs on the event loop and 18 µs through the thread pool.
 * Only `sync` waits for the device, so only `sync` is asynchronous.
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
   * fdatasync. Covers every write that returned before the call. `done` gets the error, or null. Never called
   * re-entrantly.
   */
  sync(done: (error: DiskError | null) => void): void
  /** fdatasync that blocks the loop: start, stop and roll only. */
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
  /** Null where the filesystem makes them as needed, or does not tell. */
  readonly inodes: { readonly total: number; readonly free: number } | null
}

export interface Disk {
  open(path: string, options?: OpenOptions): DiskFile
  exists(path: string): boolean
  /** The size of a file; null if it does not exist. */
  sizeOf(path: string): number | null
  /** Entries sorted by name. */
  list(directory: string): readonly DirectoryEntry[]
  /** Recursive; fine when it exists. */
  makeDirectory(path: string): void
  /** On Windows it fails if `to` is open, or if `from` is a directory with an open file: see `mayBeInUse`. */
  rename(from: string, to: string): void
  /** The name is gone when it returns; the space of a large file may be free only a little later. */
  unlink(path: string): void
  /** Recursive; fine when it is missing. */
  removeDirectory(path: string): void
  /** Without it a created, renamed or unlinked name may be lost by a power cut. Nothing where there is no such sync. */
  syncDirectory(path: string): void
  /**
   * The same off the event loop, for every name that was changed before the call. `done` gets the error, or null. Never
   * called re-entrantly.
   */
  syncDirectorySoon(path: string, done: (error: DiskError | null) => void): void
  space(directory: string): DiskSpace
  /**
   * Exclusive lock for this process, by a file in the directory that nothing else opens. Held until `release`, while
   * the caller keeps what is returned. Throws DiskError with code ELOCKED and says who holds it.
   */
  lock(path: string): { release(): void }
}

/** `code` is the operating system's: ENOSPC, EIO, ENOENT, … or ELOCKED. */
export class DiskError extends Error {
  override readonly name = 'DiskError'
  readonly code: string
  readonly operation: string
  readonly path: string
  /** Set by the disk, because on POSIX the same codes mean a missing permission or a mount point. */
  mayBeInUse = false

  constructor(options: { code: string; operation: string; path: string; cause?: unknown; message?: string }) {
    super(options.message ?? `${options.operation} ${options.path}: ${options.code}`, { cause: options.cause })
    this.code = options.code
    this.operation = options.operation
    this.path = options.path
  }
}

/** True if Windows may have rejected a rename because a file is open. Never true on other platforms. */
export function mayBeInUse(error: unknown): boolean {
  return error instanceof DiskError && error.mayBeInUse
}

/** Reads a whole small file. */
export function readWhole(disk: Disk, path: string): Buffer {
  const file = disk.open(path, { readOnly: true })
  try {
    const bytes = Buffer.alloc(file.sizeBytes())
    const count = file.read(bytes, 0)
    return bytes.subarray(0, count)
  } finally {
    file.close()
  }
}

/**
 * Replaces a file as a whole: temp file, fsync, rename, fsync of the directory. After a crash the old or the new
 * content is there, never a mix.
 */
export function replaceWhole(disk: Disk, path: string, bytes: Uint8Array): void {
  const temporary = `${path}.tmp`
  if (disk.exists(temporary)) disk.unlink(temporary)
  const file = disk.open(temporary, { create: true })
  try {
    file.write([bytes], 0)
    file.syncNow()
  } finally {
    file.close()
  }
  disk.rename(temporary, path)
  disk.syncDirectory(parentOf(path))
}

/**
 * Changes of the disk that wait for it in between, as what is yielded says. Whoever has many of them lets all take a
 * step, and then all wait: file systems hold back changes of names while they sync.
 */
export type DiskWork = Generator<() => Promise<void>, void, void>

/** `sync` of a file as a promise. Rejects with DiskError. */
export function synced(file: DiskFile): Promise<void> {
  return settled(done => file.sync(done))
}

/** Everything that was written to a file so far is durable when it resolves. Rejects with DiskError. */
export async function syncedFile(disk: Disk, path: string): Promise<void> {
  const file = disk.open(path)
  try {
    await synced(file)
  } finally {
    file.close()
  }
}

/** `syncDirectorySoon` as a promise. Rejects with DiskError. */
export function syncedDirectory(disk: Disk, path: string): Promise<void> {
  return settled(done => disk.syncDirectorySoon(path, done))
}

function settled(begin: (done: (error: DiskError | null) => void) => void): Promise<void> {
  return new Promise((resolve, reject) => begin(error => (error === null ? resolve() : reject(error))))
}

/** The directory that a path is in; '.' for a bare name. */
export function parentOf(path: string): string {
  return dirname(path)
}

/** With all levels above it that are missing. A power cut leaves it there when this returns. */
export function makeDurableDirectory(disk: Disk, path: string): void {
  if (disk.exists(path)) return
  const parent = parentOf(path)
  // '.' and a root, such as `/`, `C:\` or `\\host\share\`, are their own parents.
  if (parentOf(parent) !== parent) makeDurableDirectory(disk, parent)
  disk.makeDirectory(path)
  disk.syncDirectory(parent)
}
