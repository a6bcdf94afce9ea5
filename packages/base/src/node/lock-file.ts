// Takes an exclusive lock on a file, which the kernel releases when the process exits.
import fs from 'node:fs'
import type { DatabaseSync } from 'node:sqlite'
import { DiskError } from '../disk.ts'

/** Long enough to settle a race between two starting processes. A running broker holds the lock indefinitely. */
const LOCK_TIMEOUT_MS = 150
/** SQLITE_BUSY, in the low byte of an extended result code. */
const SQLITE_BUSY = 5

/**
 * Creates and exclusively locks a file. Node has no flock, but its built-in SQLite locks files with fcntl (LockFileEx
 * on Windows), which works across containers and NFS until the process exits. The file stays empty and is never
 * deleted, or two processes could lock the old and the new file. Nothing else in this process may open it, because
 * POSIX drops the lock when any descriptor is closed. Blocks for 0.15 s if the lock is held. Throws DiskError; ELOCKED
 * names the holder if it is visible.
 */
export function lockFile(path: string): { release(): void } {
  createEmpty(path)
  // SQLite's own error would not reveal a permission problem.
  fs.accessSync(path, fs.constants.R_OK | fs.constants.W_OK)
  migrateLegacyLock(path)
  const database = openDatabase(path, { timeout: LOCK_TIMEOUT_MS })
  try {
    // Without an in-memory journal, even an empty transaction creates a journal file.
    database.exec('PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE')
    return { release: () => database.isOpen && database.close() }
  } catch (error) {
    database.close()
    throw isBusy(error) ? lockHeldError(path, describeHolder(path)) : lockFailedError(path, error)
  }
}

/** Describes the process that holds the lock, or returns null. Does not write or block. */
export function lockHolder(path: string): string | null {
  if (!fs.existsSync(path)) return null
  if (fs.statSync(path).size > 0) return legacyHolder(path)
  const database = openDatabase(path, { readOnly: true })
  try {
    database.exec('SELECT 1 FROM sqlite_schema')
    return null
  } catch (error) {
    if (isBusy(error)) return describeHolder(path)
    throw lockFailedError(path, error)
  } finally {
    database.close()
  }
}

/** Never opens an existing file, because closing it would drop a lock that this process holds. */
function createEmpty(path: string): void {
  if (fs.existsSync(path)) return
  try {
    fs.closeSync(fs.openSync(path, 'wx', 0o644))
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
  }
}

/**
 * Empties a lock file from an early 0.1.0 build, which locked by writing its process id and start time into the file.
 * Throws if that process is still running.
 */
function migrateLegacyLock(path: string): void {
  if (fs.statSync(path).size === 0) return
  const holder = legacyHolder(path)
  if (holder !== null) throw lockHeldError(path, holder)
  fs.truncateSync(path)
}

function openDatabase(path: string, options: { readonly timeout?: number; readonly readOnly?: boolean }): DatabaseSync {
  // Loaded lazily, because most threads that use the disk never take a lock.
  const sqlite = process.getBuiltinModule('node:sqlite')
  if (sqlite === undefined) {
    throw new Error(
      `this Node.js build lacks node:sqlite, which is needed to lock ${path}: use an official build from nodejs.org`
    )
  }
  try {
    return new sqlite.DatabaseSync(path, options)
  } catch (error) {
    throw lockFailedError(path, error)
  }
}

function isBusy(error: unknown): boolean {
  return ((error as { readonly errcode?: number }).errcode ?? 0) % 256 === SQLITE_BUSY
}

function lockHeldError(path: string, holder: string): DiskError {
  const message = `${path} is held by ${holder}: another broker uses this directory; stop it or choose another log.dirs`
  return new DiskError({ code: 'ELOCKED', operation: 'lock', path, message })
}

function lockFailedError(path: string, cause: unknown): DiskError {
  const reason = cause instanceof Error ? cause.message : String(cause)
  const message = `${path} cannot be locked: ${reason}. log.dirs must be on a writable file system with locks`
  return new DiskError({ code: 'ENOLCK', operation: 'lock', path, cause, message })
}

/** Describes the process that holds a lock. On Linux, /proc/locks lists those in this PID namespace. */
function describeHolder(path: string): string {
  if (process.platform !== 'linux') return 'another process'
  const { ino } = fs.statSync(path)
  const lines = readText('/proc/locks').split('\n')
  // A line reads `1: POSIX ADVISORY WRITE 1234 08:01:5678 0 EOF`. A waiter has `->` after the number.
  const fields = lines.map(line => line.split(/\s+/)).find(each => each[1] !== '->' && each[5]?.endsWith(`:${ino}`))
  const pid = Number(fields?.[4] ?? 0)
  return pid > 0 ? `process ${pid}` : 'a process that cannot be seen from here (another container or host)'
}

/** Describes the process named in a legacy lock file; null if it has exited. */
function legacyHolder(path: string): string | null {
  const [pid = '', startTime = ''] = readText(path).trim().split(' ')
  return /^[1-9]\d*$/.test(pid) && isAlive(Number(pid)) && processStartTime(pid) === startTime ? `process ${pid}` : null
}

/**
 * A process's start time in clock ticks, from field 22 of /proc/PID/stat; empty without /proc. A zombie counts as
 * exited, because it keeps its PID but no files.
 */
function processStartTime(pid: string): string {
  const stat = readText(`/proc/${pid}/stat`)
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  return fields[0] === 'Z' || fields[0] === 'X' ? 'ended' : (fields[19] ?? '')
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}

function readText(path: string): string {
  try {
    return fs.readFileSync(path, 'latin1')
  } catch {
    return ''
  }
}
