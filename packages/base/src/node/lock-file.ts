// Takes an exclusive lock on a file, which the kernel releases when the process exits.
import fs from 'node:fs'
import type { DatabaseSync } from 'node:sqlite'
import { DiskError } from '../disk.ts'
import { kernelHolder, namedHolder } from './lock-holder.ts'

/** For racers to step back from each other; a holder keeps it for hours, so longer would not help. */
const PATIENCE_MS = 150
/** SQLITE_BUSY; the upper bits say more. */
const BUSY = 5

/**
 * Takes the exclusive lock of a file, creating it. Node has no flock, but the SQLite inside it locks its files with
 * fcntl (LockFileEx on Windows): the kernel keeps the lock, across containers and over NFS, until the process
 * exits. The file stays empty, for the transaction never writes, and stays when it is released: removing it would
 * let two in, one with the old file and one with the new.
 *
 * Nothing in this process may open the file by other means: closing any descriptor of it drops the lock (POSIX).
 * Blocks 0.15 s when somebody holds it. Throws DiskError; ELOCKED names the holder where it can be seen.
 */
export function lockFile(path: string): { release(): void } {
  createEmpty(path)
  // SQLite has no word for why.
  fs.accessSync(path, fs.constants.R_OK | fs.constants.W_OK)
  takeFromEarlierVersion(path)
  const database = openDatabase(path, { timeout: PATIENCE_MS })
  try {
    // The journal of a transaction, even of one that writes nothing, would be a file beside it.
    database.exec('PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE')
    return { release: () => database.isOpen && database.close() }
  } catch (error) {
    database.close()
    throw isBusy(error) ? heldBy(path, kernelHolder(path)) : notLockable(path, error)
  }
}

/** Who holds the lock of a file, in words; null when nobody does. Writes nothing, and waits for nobody. */
export function lockHolder(path: string): string | null {
  if (!fs.existsSync(path)) return null
  if (fs.statSync(path).size > 0) return namedHolder(path)
  const database = openDatabase(path, { readOnly: true })
  try {
    database.exec('SELECT 1 FROM sqlite_schema')
    return null
  } catch (error) {
    if (isBusy(error)) return kernelHolder(path)
    throw notLockable(path, error)
  } finally {
    database.close()
  }
}

/** Not when it exists: it may be locked by this process. */
function createEmpty(path: string): void {
  if (fs.existsSync(path)) return
  try {
    fs.closeSync(fs.openSync(path, 'wx', 0o644))
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
  }
}

/** In early 0.1.0 builds the file itself was the lock, with the holder's process id and start time in it. */
function takeFromEarlierVersion(path: string): void {
  if (fs.statSync(path).size === 0) return
  const holder = namedHolder(path)
  if (holder !== null) throw heldBy(path, holder)
  fs.truncateSync(path)
}

function openDatabase(path: string, options: { readonly timeout?: number; readonly readOnly?: boolean }): DatabaseSync {
  // Loaded by who locks, not by every thread that reads a file.
  const sqlite = quietly(() => process.getBuiltinModule('node:sqlite'))
  if (sqlite === undefined) {
    throw new Error(
      `this Node.js build lacks node:sqlite, which is needed to lock ${path}: use an official build from nodejs.org`
    )
  }
  try {
    return new sqlite.DatabaseSync(path, options)
  } catch (error) {
    throw notLockable(path, error)
  }
}

/** Node 22 warns, once, that the module is experimental: nothing that the user of a broker could act on. */
function quietly<T>(load: () => T): T {
  const { emitWarning } = process
  process.emitWarning = () => {}
  try {
    return load()
  } finally {
    process.emitWarning = emitWarning
  }
}

function isBusy(error: unknown): boolean {
  return ((error as { readonly errcode?: number }).errcode ?? 0) % 256 === BUSY
}

function heldBy(path: string, holder: string): DiskError {
  const message = `${path} is held by ${holder}: another broker uses this directory; stop it or choose another log.dirs`
  return new DiskError({ code: 'ELOCKED', operation: 'lock', path, message })
}

function notLockable(path: string, cause: unknown): DiskError {
  const reason = cause instanceof Error ? cause.message : String(cause)
  const message = `${path} cannot be locked: ${reason}. log.dirs must be on a writable file system with locks`
  return new DiskError({ code: 'ENOLCK', operation: 'lock', path, cause, message })
}
