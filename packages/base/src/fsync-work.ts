// Disk work that is written once, and whose caller decides whether its fsyncs block the event loop.
import { type Disk, DiskError, type DiskFile, withFile } from './disk.ts'

type FsyncCallback = (error: DiskError | null) => void

/** An fsync that has not started yet. Calling it runs it in the thread pool, and rejects with DiskError. */
export interface Fsync {
  (): Promise<void>
  /** Like the call, with a callback. Throws DiskError if the file cannot be opened. */
  readonly start: (done: FsyncCallback) => void
  /** Blocks until the fsync has completed. Throws DiskError. */
  readonly now: () => void
}

/** A `DiskWork` that waits only for fsyncs, so that `runBlocking` can run it too. */
export type FsyncWork<Result = void> = Generator<Fsync, Result, void>

/** The fsync of an open file. */
export function fsyncOf(file: Pick<DiskFile, 'sync' | 'syncNow'>): Fsync {
  const start = (done: FsyncCallback): void => file.sync(done)
  const run = (): Promise<void> =>
    new Promise((resolve, reject) => start(error => (error === null ? resolve() : reject(error))))
  return Object.assign(run, { start, now: () => file.syncNow() })
}

/** The fsync of a file that is opened only for it. */
export function fileFsync(disk: Disk, path: string): Fsync {
  return fsyncOf({
    sync(done) {
      const file = disk.open(path)
      file.sync(error => {
        file.close()
        done(error)
      })
    },
    syncNow: () => withFile(disk, path, {}, file => file.syncNow())
  })
}

export function directoryFsync(disk: Disk, path: string): Fsync {
  return fsyncOf({ sync: done => disk.syncDirectorySoon(path, done), syncNow: () => disk.syncDirectory(path) })
}

/**
 * Runs `work` to its end with blocking fsyncs, for startup, shutdown and rare events. To take over work that is waiting
 * for an fsync, pass that fsync as `pendingFsync`.
 */
export function runBlocking<Result>(work: Generator<Fsync | void, Result, void>, pendingFsync?: Fsync): Result {
  for (let fsync: Fsync | void = pendingFsync; ;) {
    const error = typeof fsync === 'function' ? errorOf(fsync) : null
    const step: IteratorResult<Fsync | void, Result> = error === null ? work.next() : work.throw(error)
    if (step.done === true) return step.value
    fsync = step.value
  }
}

function errorOf(fsync: Fsync): DiskError | null {
  try {
    fsync.now()
    return null
  } catch (error) {
    if (error instanceof DiskError) return error
    throw error
  }
}
