// Time slicing: splits long work, such as opening thousands of partitions, over several turns of the event loop. Use
// `runSliced` and its variants when a caller waits for the work, and `BackgroundTasks` for background tasks.
import type { Clock, Timer } from '../clock.ts'

/**
 * Work in steps. A step may yield a function that starts a wait, such as the fsync of a `DiskWork`. The work resumes
 * when the wait ends, and a failed wait throws at its `yield`.
 */
export type SteppedWork = Generator<void | (() => Promise<void>), void, void>

const NO_WAIT = (): Promise<void> => Promise.resolve()

/** The time budget per event loop turn, which suffices to create a typical topic in one turn. */
const BUDGET_MS = 20
/** The budget of periodic work. One turn can use it twice, if it ends a phase and begins the next one. */
export const PERIODIC_SLICE_MS = 2
/** The time per event loop turn that `runInLockstep` may spend on the synchronous work between fsyncs. */
const STEP_MS = 5
/** The limit on concurrent fsyncs, which leaves half of libuv's thread pool available for Produce requests. */
const CONCURRENT_FSYNCS_MAX = 8

/**
 * Runs `work` synchronously for `budgetMs`, and the rest in later turns of the event loop. A turn ends with the step
 * that exceeds the budget. Returns null if the work is already complete. Throws or rejects with a step's error.
 */
export function runSliced(clock: Clock, work: Iterator<void, void>, budgetMs = BUDGET_MS): Promise<void> | null {
  if (isDoneInOneTurn(clock, work, budgetMs)) return null
  return new Promise((resolve, reject) => {
    const runSlice = (): void => {
      try {
        if (isDoneInOneTurn(clock, work, budgetMs)) resolve()
        else clock.after(0, runSlice)
      } catch (error) {
        reject(error)
      }
    }
    clock.after(0, runSlice)
  })
}

/**
 * Returns a function to call between the steps of asynchronous work. That function returns null while the time budget
 * lasts, and then a promise for the next event loop turn.
 */
export function timeSlicer(clock: Clock, budgetMs: number): () => Promise<void> | null {
  let deadlineMs = clock.monotonicMs() + budgetMs
  return () => {
    if (clock.monotonicMs() < deadlineMs) return null
    return new Promise(resolve => {
      clock.after(0, () => {
        deadlineMs = clock.monotonicMs() + budgetMs
        resolve()
      })
    })
  }
}

/**
 * Runs all `tasks` in rounds: each task runs up to its next fsync, and then those fsyncs run concurrently. A long round
 * is spread over several event loop turns. Rejects if any task fails.
 */
export async function runInLockstep(clock: Clock, tasks: Iterable<SteppedWork>): Promise<void> {
  const pause = timeSlicer(clock, STEP_MS)
  let unfinishedWork: PendingSync[] = Array.from(tasks, work => ({ work, wait: NO_WAIT, error: null }))
  while (unfinishedWork.length > 0) {
    const pendingSyncs: PendingSync[] = []
    for (const { work, error } of unfinishedWork) {
      const step = error === null ? work.next() : work.throw(error)
      if (step.done !== true) pendingSyncs.push({ work, wait: step.value ?? NO_WAIT, error: null })
      const nextTurn = pause()
      if (nextTurn !== null) await nextTurn
    }
    const queue = pendingSyncs.values()
    const runSyncs = async (): Promise<void> => {
      for (const each of queue) await each.wait().catch((error: unknown) => (each.error = error))
    }
    await Promise.all(Array.from({ length: CONCURRENT_FSYNCS_MAX }, runSyncs))
    unfinishedWork = pendingSyncs
  }
}

/** Returns a function that queues a task for `runInLockstep`, so that tasks added one by one share its fsync limit. */
export function lockstepQueue(clock: Clock): (task: SteppedWork) => void {
  const tasks: SteppedWork[] = []
  const drain = async (): Promise<void> => {
    while (tasks.length > 0) {
      const running = tasks.slice(0, CONCURRENT_FSYNCS_MAX)
      await runInLockstep(clock, running)
      tasks.splice(0, running.length)
    }
  }
  return task => {
    if (tasks.push(task) === 1) void drain()
  }
}

interface PendingSync {
  readonly work: SteppedWork
  readonly wait: () => Promise<void>
  /** The error of the fsync, or null. */
  error: unknown
}

/** `runSliced` for work with a result. Never throws synchronously. */
export async function slicedResult<T>(clock: Clock, work: Generator<void, T>, budgetMs = BUDGET_MS): Promise<T> {
  const results: T[] = []
  function* captureResult(): Generator<void, void> {
    results.push(yield* work)
  }
  await runSliced(clock, captureResult(), budgetMs)
  return results[0] as T
}

/**
 * Returns the result synchronously if one turn suffices, as it usually does, and otherwise a promise. Work that does
 * not yield never reads the clock.
 */
export function slicedResultOrSync<T>(clock: Clock, work: Generator<void, T>, budgetMs = BUDGET_MS): T | Promise<T> {
  let step = work.next()
  if (step.done === true) return step.value
  const deadlineMs = clock.monotonicMs() + budgetMs
  while (clock.monotonicMs() < deadlineMs) {
    step = work.next()
    if (step.done === true) return step.value
  }
  return new Promise((resolve, reject) => {
    clock.after(0, () => void slicedResult(clock, work, budgetMs).then(resolve, reject))
  })
}

function isDoneInOneTurn(clock: Clock, work: Iterator<void, void>, budgetMs: number): boolean {
  const deadlineMs = clock.monotonicMs() + budgetMs
  while (work.next().done !== true) if (clock.monotonicMs() >= deadlineMs) return false
  return true
}

/** The pause between slices, which limits background work to half of the time. */
const BACKGROUND_PAUSE_MS = PERIODIC_SLICE_MS

export interface BackgroundTasksOptions {
  readonly clock: Clock
  /**
   * Called with the error of a step, after which the rest of that task is dropped. If it throws, the process crashes.
   */
  readonly onError: (error: unknown) => void
}

interface Task {
  readonly work: SteppedWork
  isWaiting: boolean
  /** The error of the last wait, or null. */
  error: unknown
}

/** A queue of background tasks that run in order, with pauses for client requests. A waiting task lets others run. */
export class BackgroundTasks {
  readonly #options: BackgroundTasksOptions
  readonly #queue = new Map<string, Task>()
  #timer: Timer | null = null

  constructor(options: BackgroundTasksOptions) {
    this.#options = options
  }

  /** Queues `work` unless a task with the same `key` is unfinished. No step runs before this returns. */
  add(key: string, work: SteppedWork): void {
    if (this.#queue.has(key)) return
    this.#queue.set(key, { work, isWaiting: false, error: null })
    if (this.#timer === null) this.#schedule(0)
  }

  /** Drops the unfinished tasks. */
  stop(): void {
    this.#timer?.cancel()
    this.#timer = null
    this.#queue.clear()
  }

  #schedule(delayMs: number): void {
    this.#timer = this.#options.clock.after(delayMs, () => {
      this.#timer = null
      this.#runSlice()
      const hasSteps = [...this.#queue.values()].some(({ isWaiting }) => !isWaiting)
      if (hasSteps && this.#timer === null) this.#schedule(BACKGROUND_PAUSE_MS)
    })
  }

  #runSlice(): void {
    const { clock } = this.#options
    const deadlineMs = clock.monotonicMs() + PERIODIC_SLICE_MS
    for (const [key, task] of this.#queue) {
      while (!task.isWaiting && this.#runStep(task)) if (clock.monotonicMs() >= deadlineMs) return
      if (task.isWaiting) continue
      this.#queue.delete(key)
      if (clock.monotonicMs() >= deadlineMs) return
    }
  }

  #resumeAfter(task: Task, wait: Promise<void>): void {
    const resume = (error: unknown): void => {
      task.isWaiting = false
      task.error = error
      if (this.#queue.size > 0 && this.#timer === null) this.#schedule(0)
    }
    task.isWaiting = true
    wait.then(() => resume(null), resume)
  }

  /** Runs one step of a task. Returns true if the task has more steps. */
  #runStep(task: Task): boolean {
    const { work, error: waitError } = task
    task.error = null
    try {
      const step = waitError === null ? work.next() : work.throw(waitError)
      if (typeof step.value === 'function') this.#resumeAfter(task, step.value())
      return step.done !== true
    } catch (error) {
      this.#options.onError(error)
      return false
    }
  }
}
