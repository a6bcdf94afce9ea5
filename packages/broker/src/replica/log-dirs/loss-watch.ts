// Detects a failed disk that no append reveals: writes to an open file succeed even after the file was deleted.
import { type Disk, DiskError } from '@streambus/base'
import type { Log } from '@streambus/storage-log'
import type { Worklist } from '../active-replicas.ts'
import type { Replica } from '../replica.ts'
import type { DirectoryState } from './directory-state.ts'

/** Each log costs one `stat` on the event loop. The remaining logs are the first of the next check. */
const LOGS_PER_CHECK_MAX = 500
/** The errors of a failed or missing file system. Others, such as EMFILE, ENOSPC and EACCES, leave the data intact. */
const FAILURE_CODES: ReadonlySet<string> = new Set([
  'EIO',
  'ENODEV',
  'ENOENT',
  'ENOTCONN',
  'ENOTDIR',
  'ENXIO',
  'EROFS',
  'ESTALE'
])

export interface LossWatchOptions {
  readonly disk: Disk
  /** The metadata directory, and the log directory that contains it. */
  readonly home: { readonly directory: string; readonly logDirectory: string }
  /** Null until the metadata log is open. */
  readonly metadataLog: () => Pick<Log, 'activeSegment'> | null
  readonly createWorklist: () => Worklist<Replica>
  /** The error of the health check's latest test write in a log directory, or null. */
  readonly testWriteError: (path: string) => DiskError | null
}

export class LossWatch {
  readonly #options: LossWatchOptions
  /** The identity that each directory had at its first check, by path. */
  readonly #identities = new Map<string, string>()
  #changedReplicas: Worklist<Replica> | null = null

  constructor(options: LossWatchOptions) {
    this.#options = options
  }

  /** The error for which the broker must exit, or null. Skips stalled disks, on which `stat` may block. */
  findFailure(logDirs: Iterable<DirectoryState>): DiskError | null {
    for (const { path, isStalled } of logDirs) {
      const failure = isStalled ? null : failureOf(() => this.#checkLogDir(path))
      if (failure !== null) return failure
    }
    this.#changedReplicas ??= this.#options.createWorklist()
    let count = 0
    for (const replica of this.#changedReplicas) {
      if (replica.directory.isStalled) continue
      this.#changedReplicas.settle(replica)
      const failure = replica.isClosed ? null : failureOf(() => replica.log.activeSegment.checkStored())
      if (failure !== null || ++count === LOGS_PER_CHECK_MAX) return failure
    }
    return null
  }

  #checkLogDir(path: string): void {
    const { home, metadataLog, testWriteError } = this.#options
    this.#checkIdentity(path)
    if (path === home.logDirectory) {
      const log = metadataLog()
      log?.activeSegment.checkStored()
      // The metadata log is preallocated, so its size does not tell it from a copy.
      if (log !== null || this.#options.disk.exists(home.directory)) this.#checkIdentity(home.directory)
    }
    const error = testWriteError(path)
    if (error !== null) throw error
  }

  /** Only for a directory with an open file. Some file systems reuse or change the inode numbers of the others. */
  #checkIdentity(path: string): void {
    const identity = this.#options.disk.identityOf?.(path)
    if (identity === undefined) return
    if (identity === null) throw lossError(path, 'deleted or renamed')
    if (identity !== (this.#identities.get(path) ?? identity)) throw lossError(path, 'replaced')
    this.#identities.set(path, identity)
  }
}

function failureOf(check: () => void): DiskError | null {
  try {
    check()
    return null
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    return FAILURE_CODES.has(error.code) ? error : null
  }
}

function lossError(path: string, change: string): DiskError {
  const message = `${path} was ${change} while the broker was using it`
  return new DiskError({ code: 'ENOENT', operation: 'stat', path, message })
}
