// Runs the disk work of many logs in the thread pool, a few at a time.
import { type Clock, DiskError, type Fsync, type FsyncWork, runBlocking } from '@streambus/base'

/** Leaves half of libuv's thread pool to group commits, which would otherwise wait behind hundreds of fsyncs. */
const RUNNING_TASKS_MAX = 8

/** Starts tasks in the order in which they were added. Each log directory has one, so a hung disk delays no other. */
export class FsyncQueue {
  readonly #waitingTasks = new Set<FsyncTask>()
  readonly #runningTasks = new Set<FsyncTask>()
  #isStarting = false

  add(task: FsyncTask): void {
    this.#waitingTasks.add(task)
    this.#startTasks()
  }

  /** Frees the place of a task that has ended. */
  remove(task: FsyncTask): void {
    this.#waitingTasks.delete(task)
    if (this.#runningTasks.delete(task)) this.#startTasks()
  }

  #startTasks(): void {
    // A task that fails in its first step calls `remove` from within this loop.
    if (this.#isStarting) return
    this.#isStarting = true
    for (const task of this.#waitingTasks) {
      if (this.#runningTasks.size >= RUNNING_TASKS_MAX) break
      this.#waitingTasks.delete(task)
      this.#runningTasks.add(task)
      task.resume(null)
    }
    this.#isStarting = false
  }
}

export interface FsyncTaskOptions {
  readonly clock: Clock
  readonly queue: FsyncQueue
  /** Receives the work's error, or null. It is not called after `finishNow` or `cancel`. */
  readonly onEnd: (error: DiskError | null) => void
  /** Receives the error of an fsync that was still in flight at `finishNow` or `cancel`. */
  readonly onLateError: (error: DiskError) => void
}

/** Disk work that runs in the background, unless its owner needs the result at once. */
export class FsyncTask {
  readonly #work: FsyncWork
  readonly #options: FsyncTaskOptions
  #pendingFsync: Fsync | undefined
  #startedMs = -1
  #hasEnded = false

  /** The work begins when the task is added to its queue and has its turn. */
  constructor(work: FsyncWork, options: FsyncTaskOptions) {
    this.#work = work
    this.#options = options
  }

  /** How long the fsync in flight has been running, or 0 if there is none. */
  syncRunningMs(nowMonotonicMs: number): number {
    return this.#pendingFsync === undefined ? 0 : Math.max(0, nowMonotonicMs - this.#startedMs)
  }

  /** Runs the work up to its next fsync, and starts that. `error` is the result of the previous one. */
  resume(error: DiskError | null): void {
    // A file or directory that cannot be opened any more was renamed by `finishNow`, or removed after `cancel`.
    if (this.#hasEnded && error !== null && error.operation !== 'open') this.#options.onLateError(error)
    if (this.#hasEnded) return
    this.#pendingFsync = undefined
    let step: IteratorResult<Fsync, void>
    try {
      step = error === null ? this.#work.next() : this.#work.throw(error)
    } catch (workError) {
      if (!(workError instanceof DiskError)) throw workError
      return this.#end(workError)
    }
    if (step.done === true) this.#end(null)
    else this.#start(step.value)
  }

  /** Does the rest of the work with blocking fsyncs. Throws DiskError. */
  finishNow(): void {
    this.cancel()
    runBlocking(this.#work, this.#pendingFsync)
  }

  /** Abandons the work, as a crash would. */
  cancel(): void {
    this.#hasEnded = true
    this.#options.queue.remove(this)
  }

  #start(fsync: Fsync): void {
    this.#pendingFsync = fsync
    this.#startedMs = this.#options.clock.monotonicMs()
    try {
      fsync.start(error => this.resume(error))
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      this.resume(error)
    }
  }

  #end(error: DiskError | null): void {
    this.cancel()
    this.#options.onEnd(error)
  }
}
