// The real disk of this machine, accessed through Node's file system functions.
import fs from 'node:fs'
import { basename, dirname, join, resolve, sep } from 'node:path'
import { type Disk, DiskError, type DiskFile, type HeldFileWait, type OpenOptions } from '../disk.ts'
import { retryWhileHeld } from '../held-files.ts'
import { byPlatform } from '../platform-text.ts'
import { diskSpace } from './disk-space.ts'
import { lockFile } from './lock-file.ts'

const isWindows = (): boolean => process.platform === 'win32'

/** On Windows only: the files that this thread has open. */
const openFiles = new Set<NodeFile>()

/** How long an operation of `nodeDisk` waits for a held file, which outlasts a virus scanner. */
const HELD_FILE_WAIT_MS = 1_000
/** libuv's codes for access denied and for a sharing violation. */
const IN_USE_CODES = ['EPERM', 'EACCES', 'EBUSY']
/** The errors that a held file causes on Windows, by operation. A failed write or fsync is never one of them. */
const IN_USE_CODES_BY_OPERATION: Readonly<Record<string, readonly string[]>> = {
  open: IN_USE_CODES,
  rename: IN_USE_CODES,
  unlink: IN_USE_CODES,
  // The directory still lists a file that is deleted but open.
  rmdir: [...IN_USE_CODES, 'ENOTEMPTY'],
  // libuv has no code for a file that another program has mapped into memory.
  ftruncate: ['EBUSY', 'UNKNOWN']
}

/** `subject` names the files in the message of a held file's error. */
function toDiskError(error: unknown, operation: string, path: string, subject = path): DiskError {
  const code = codeOf(error)
  const mayBeInUse = isWindows() && IN_USE_CODES_BY_OPERATION[operation]?.includes(code) === true
  const denial = code === 'EPERM' || code === 'EACCES' ? ', or this user lacks the permission' : ''
  const message = mayBeInUse
    ? messageOf(`${operation} ${subject}`, code, `another program has a file open${denial}`)
    : messageOf(`${operation} ${path}`, code)
  return new DiskError({ code, operation, path, cause: error, message, mayBeInUse })
}

function codeOf(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? 'EUNKNOWN'
}

function messageOf(operationText: string, code: string, reason = explainErrorCode(code)): string {
  return reason === null ? `${operationText}: ${code}` : `${operationText}: ${code}: ${reason}`
}

/** Explains the error codes that an operator can act on. */
function explainErrorCode(code: string): string | null {
  if (code === 'ENOSPC') return 'the disk is full'
  if (code === 'EDQUOT') return `the disk quota of ${userName()} is exceeded`
  if (code === 'EROFS') return 'the file system is read-only'
  if (code !== 'EACCES' && code !== 'EPERM') return null
  return `permission denied for ${userName()}: check the ${byPlatform('owner and mode', 'permissions')}`
}

function attempt<T>(operation: string, path: string, run: () => T): T {
  try {
    return run()
  } catch (error) {
    // A DiskError already has a more specific message.
    throw error instanceof DiskError ? error : toDiskError(error, operation, path)
  }
}

/** Explains why mkdir failed although the parent directory exists. */
function mkdirFailureReason(path: string, code: string): string | null {
  if (code === 'ENOENT') return 'its parent exists, but a directory cannot be created in it'
  if (code === 'EACCES') return `${userName()} may not write to ${dirname(path)}`
  if (code !== 'EEXIST') return null
  const isLink = fs.lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true
  return isLink ? `it is a link to ${fs.readlinkSync(path)}, which does not exist` : 'it exists, but is not a directory'
}

function userName(): string {
  return process.getuid === undefined ? 'this user' : `user ${process.getuid()}`
}

/**
 * Creates missing directories one at a time, so that an error names the one that failed. Node's recursive mkdir loops
 * forever if a file system returns ENOENT inside an existing directory, as procfs does.
 */
function makeDirectories(path: string): void {
  if (isDirectory(path)) return
  const parent = dirname(path)
  if (parent !== path) makeDirectories(parent)
  try {
    fs.mkdirSync(path)
  } catch (error) {
    // Another process or thread created the directory first.
    if (isDirectory(path)) return
    const code = codeOf(error)
    const message = messageOf(`mkdir ${path}`, code, mkdirFailureReason(path, code) ?? explainErrorCode(code))
    throw new DiskError({ code, operation: 'mkdir', path, cause: error, message })
  }
}

function isDirectory(path: string): boolean {
  try {
    return fs.statSync(path).isDirectory()
  } catch {
    return false
  }
}

/** Repeats an operation while it fails on a held file. */
type Retry = <T>(run: () => T) => T

/** What a file needs of its disk's handling of held files. */
interface HeldFileHooks {
  readonly retry: Retry
  readonly onWritten: ((path: string) => void) | undefined
}

class NodeFile implements DiskFile {
  readonly path: string
  readonly fullPath: string
  readonly #fd: number
  readonly #hooks: HeldFileHooks
  #isWritten = false

  constructor(path: string, fd: number, hooks: HeldFileHooks) {
    this.#hooks = hooks
    this.path = path
    this.fullPath = isWindows() ? resolve(path) : path
    this.#fd = fd
    if (isWindows()) openFiles.add(this)
  }

  write(parts: readonly Uint8Array[], position: number): void {
    this.#isWritten = true
    try {
      if (parts.length === 1) this.#writeOne(parts[0] as Uint8Array, position)
      else this.#writeMany(parts, position)
    } catch (error) {
      throw toDiskError(error, 'write', this.path)
    }
  }

  #writeOne(part: Uint8Array, position: number): void {
    let bytesWritten = fs.writeSync(this.#fd, part, 0, part.length, position)
    // A nearly full disk does a short write first, and returns ENOSPC on the next call.
    while (bytesWritten < part.length)
      bytesWritten += fs.writeSync(this.#fd, part, bytesWritten, part.length - bytesWritten, position + bytesWritten)
  }

  #writeMany(parts: readonly Uint8Array[], position: number): void {
    let total = 0
    for (const part of parts) total += part.length
    let bytesWritten = fs.writevSync(this.#fd, parts, position)
    if (bytesWritten === total) return
    for (const part of parts) {
      if (bytesWritten >= part.length) bytesWritten -= part.length
      else {
        this.#writeOne(part.subarray(bytesWritten), position + bytesWritten)
        bytesWritten = 0
      }
      position += part.length
    }
  }

  read(target: Uint8Array, position: number): number {
    try {
      let bytesRead = fs.readSync(this.#fd, target, 0, target.length, position)
      while (bytesRead < target.length) {
        const count = fs.readSync(this.#fd, target, bytesRead, target.length - bytesRead, position + bytesRead)
        if (count === 0) break
        bytesRead += count
      }
      return bytesRead
    } catch (error) {
      throw toDiskError(error, 'read', this.path)
    }
  }

  sync(done: (error: DiskError | null) => void): void {
    fs.fdatasync(this.#fd, error => done(error === null ? null : toDiskError(error, 'fdatasync', this.path)))
  }

  syncNow(): void {
    attempt('fdatasync', this.path, () => fs.fdatasyncSync(this.#fd))
  }

  truncate(sizeBytes: number): void {
    this.#isWritten = true
    this.#hooks.retry(() => attempt('ftruncate', this.path, () => fs.ftruncateSync(this.#fd, sizeBytes)))
  }

  sizeBytes(): number {
    return attempt('fstat', this.path, () => fs.fstatSync(this.#fd).size)
  }

  close(): void {
    openFiles.delete(this)
    attempt('close', this.path, () => fs.closeSync(this.#fd))
    if (this.#isWritten) this.#hooks.onWritten?.(this.path)
  }
}

/** Larger files are freed in the thread pool: ext4 takes 200 ms to free a gigabyte (measured). */
const SYNC_FREE_BYTES_MAX = 1024 * 1024

/**
 * Keeps a file open while `run` unlinks or replaces it. Closing it in the thread pool then frees its blocks without
 * blocking the event loop.
 */
function freeInBackground(path: string, run: () => void): void {
  // On Windows, keeping the file open would make a rename fail.
  if (isWindows()) return run()
  let fd: number
  try {
    fd = fs.openSync(path, 'r')
  } catch {
    // The path is missing or cannot be opened, so any blocks are freed synchronously.
    return run()
  }
  let isLarge = false
  try {
    isLarge = fs.fstatSync(fd).size > SYNC_FREE_BYTES_MAX
    run()
  } finally {
    if (isLarge) fs.close(fd, () => {})
    else fs.closeSync(fd)
  }
}

/** True if Windows rejects the rename because of a file that this thread has open, so that a retry cannot succeed. */
function isBlockedByOwnHandle(from: string, to: string): boolean {
  if (openFiles.size === 0) return false
  const sourcePrefix = resolve(from) + sep
  const target = resolve(to)
  return [...openFiles].some(({ fullPath }) => fullPath === target || fullPath.startsWith(sourcePrefix))
}

function removeFiles(directory: string): void {
  for (const entry of fs.readdirSync(directory, { withFileTypes: true })) {
    const path = `${directory}/${entry.name}`
    if (entry.isDirectory()) removeFiles(path)
    else freeInBackground(path, () => fs.unlinkSync(path))
  }
}

/** The errors of file systems that cannot fsync a directory: shared folders of virtual machines, old CIFS. */
const NO_DIRECTORY_SYNC: ReadonlySet<string> = new Set(['EINVAL', 'EBADF', 'ENOTSUP', 'EOPNOTSUPP'])
/** The equivalent errors on Windows, where libuv reports ERROR_INVALID_FUNCTION as EISDIR. */
const NO_DIRECTORY_SYNC_ON_WINDOWS: ReadonlySet<string> = new Set(['EPERM', 'EISDIR'])

function lacksDirectorySync(error: unknown): boolean {
  const code = codeOf(error)
  if (isWindows()) return NO_DIRECTORY_SYNC.has(code) || NO_DIRECTORY_SYNC_ON_WINDOWS.has(code)
  return NO_DIRECTORY_SYNC.has(code) && (error as NodeJS.ErrnoException).syscall !== 'open'
}

/** FlushFileBuffers needs a handle with write access; POSIX cannot open a directory for writing. */
const syncFlags = (): string => (isWindows() ? 'r+' : 'r')

/** Fsyncs a directory. Returns false if the file system does not support that. */
function syncDirectory(path: string): boolean {
  let fd: number | undefined
  try {
    fd = fs.openSync(path, syncFlags())
    fs.fsyncSync(fd)
    return true
  } catch (error) {
    if (lacksDirectorySync(error)) return false
    throw error
  } finally {
    if (fd !== undefined) fs.closeSync(fd)
  }
}

function syncDirectorySoon(path: string, done: (error: DiskError | null) => void): void {
  const end = (error: unknown, operation: string): void =>
    done(error === null || lacksDirectorySync(error) ? null : toDiskError(error, operation, path))
  fs.open(path, syncFlags(), (openError, fd) => {
    if (openError !== null) return end(openError, 'open')
    fs.fsync(fd, error => {
      fs.closeSync(fd)
      end(error, 'fsync')
    })
  })
}

/** False if the file system cannot fsync this directory, so that a power loss may undo creations and renames. */
export function supportsDirectoryFsync(directory: string): boolean {
  try {
    return syncDirectory(directory)
  } catch {
    return true
  }
}

function openFile(path: string, options: OpenOptions, hooks: HeldFileHooks): DiskFile {
  const { O_RDONLY, O_RDWR, O_CREAT } = fs.constants
  const flags = options.readOnly ? O_RDONLY : options.create ? O_RDWR | O_CREAT : O_RDWR
  return attempt('open', path, () => new NodeFile(path, fs.openSync(path, flags, 0o644), hooks))
}

function rename(from: string, to: string): void {
  try {
    freeInBackground(to, () => fs.renameSync(from, to))
  } catch (error) {
    throw toDiskError(error, 'rename', from, `${from} to ${to}`)
  }
}

function unlink(path: string): void {
  attempt('unlink', path, () => freeInBackground(path, () => fs.unlinkSync(path)))
}

function removeDirectory(path: string): void {
  attempt('rmdir', path, () => {
    if (fs.existsSync(path)) removeFiles(path)
    fs.rmSync(path, { recursive: true, force: true })
  })
}

/** Renames a file to its own name, which changes nothing, but needs the same access as a deletion. */
function throwIfHeld(path: string): void {
  if (!isWindows()) return
  try {
    fs.renameSync(path, path)
  } catch (error) {
    if (codeOf(error) === 'EBUSY') throw toDiskError(error, 'rename', path)
  }
}

/** The operations that fail on a held file, with retries for as long as `mayWait` allows. */
function waitingOperations(
  mayWait: HeldFileWait,
  onWritten?: HeldFileHooks['onWritten']
): Pick<Required<Disk>, 'open' | 'rename' | 'unlink' | 'removeDirectory' | 'throwIfHeld'> {
  const retry: Retry = run => retryWhileHeld(run, mayWait, sleepSync)
  const hooks = { retry, onWritten }
  return {
    open(path, options = {}) {
      const file = retry(() => openFile(path, options, hooks))
      if (options.create === true) onWritten?.(path)
      return file
    },
    rename: (from, to) => (isBlockedByOwnHandle(from, to) ? rename(from, to) : retry(() => rename(from, to))),
    unlink: path => retry(() => unlink(path)),
    removeDirectory: path => retry(() => removeDirectory(path)),
    throwIfHeld: path => retry(() => throwIfHeld(path))
  }
}

export const nodeDisk: Disk = {
  ...waitingOperations((_error, _delayMs, waitedMs) => waitedMs < HELD_FILE_WAIT_MS),
  withHeldFileWait(mayWait, onWritten) {
    return isWindows() ? { ...this, ...waitingOperations(mayWait, onWritten) } : this
  },
  exists: path => fs.existsSync(path),
  sizeOf: path => attempt('stat', path, () => fs.statSync(path, { throwIfNoEntry: false })?.size ?? null),
  modifiedMsOf(path) {
    const { mtimeMs } = attempt('stat', path, () => fs.statSync(path))
    // Some archives and images give all files a time such as 1970 or 1980.
    return mtimeMs < Date.UTC(2020, 0) ? undefined : Math.ceil(mtimeMs)
  },
  identityOf: directory => attempt('stat', directory, () => identityOf(directory)),
  list: directory =>
    attempt('readdir', directory, () =>
      fs
        .readdirSync(directory, { withFileTypes: true })
        .map(entry => ({ name: entry.name, isDirectory: entry.isDirectory() }))
        .sort((a, b) => (a.name < b.name ? -1 : 1))
    ),
  makeDirectory(path) {
    makeDirectories(path)
  },
  syncDirectory(path) {
    attempt('fsync', path, () => void syncDirectory(path))
  },
  syncDirectorySoon,
  space: directory => attempt('statfs', directory, () => diskSpace(directory)),
  lock: path => attempt('lock', path, () => lockFile(path))
}

function sleepSync(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)
}

export interface Place {
  /** The absolute path, with symlinks resolved as far as it exists. */
  readonly path: string
  /** Device and inode, which are equal even across bind mounts; null if the directory does not exist. */
  readonly identity: string | null
}

/** Resolves a path, so that two paths to the same directory can be recognized. */
export function placeOf(path: string): Place {
  return { path: realPath(resolve(path)), identity: identityOf(path) }
}

function identityOf(path: string): string | null {
  const stat = fs.statSync(path, { throwIfNoEntry: false, bigint: true })
  return stat === undefined ? null : `${stat.dev}:${stat.ino}`
}

function realPath(path: string): string {
  try {
    return fs.realpathSync.native(path)
  } catch {
    const parent = dirname(path)
    return parent === path ? path : join(realPath(parent), basename(path))
  }
}
