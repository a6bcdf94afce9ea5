// Runs named tasks repeatedly on an injected clock, with one policy for their exceptions and rejections. The broker's
// README states the policy.
import { AssertionError } from '../assert.ts'
import type { Clock, Timer } from '../clock.ts'

export interface TaskSchedule {
  /** A constant in snake case, because it is the value of a metric's label. */
  readonly name: string
  /** The process must exit if a run fails, because data may be unsafe after half a run, or without further runs. */
  readonly isCritical: boolean
  /** The delay from the end of one run to the start of the next. A function is called before each delay. */
  readonly intervalMs: number | (() => number)
  /** Measures the interval from the start of a run instead. After a longer run, the next one follows at once. */
  readonly isFixedRate?: boolean
  /** The delay before the first run. Default: the interval. With `now`, the first run starts within `repeat`. */
  readonly firstDelayMs?: number | 'now'
}

export interface PeriodicTask {
  /** Replaces the delay before the next run. During a run, the delay begins when that run ends. */
  runAfter(delayMs: number): void
  /** Prevents further runs. It neither interrupts nor awaits the current one. */
  stop(): void
}

export type PacedTask = (run: () => Promise<unknown>) => void

export interface TaskFailure {
  readonly task: string
  readonly error: unknown
  /** The error is rethrown after this report, as an uncaught exception or an unhandled rejection. */
  readonly isFatal: boolean
}

export interface PeriodicTasksOptions {
  readonly clock: Pick<Clock, 'after' | 'afterAbout' | 'monotonicMs'>
  readonly onFailure: (failure: TaskFailure) => void
}

type Run = () => void | Promise<void>

export class PeriodicTasks {
  readonly #options: PeriodicTasksOptions

  constructor(options: PeriodicTasksOptions) {
    this.#options = options
  }

  /** Calls `run` on `schedule` until the task is stopped, but never while the promise of a previous call is pending. */
  repeat(schedule: TaskSchedule, run: Run): PeriodicTask {
    return new ScheduledTask(this.#options, schedule, run)
  }

  /**
   * For work that another task offers whenever there is some. The returned function starts its argument, unless an
   * earlier one is running or has ended within `intervalMs`.
   */
  paced(schedule: Pick<TaskSchedule, 'name' | 'isCritical'> & { readonly intervalMs: number }): PacedTask {
    const { clock } = this.#options
    let dueMs = Number.NEGATIVE_INFINITY
    return run => {
      if (clock.monotonicMs() < dueMs) return
      dueMs = Number.POSITIVE_INFINITY
      void run()
        .finally(() => (dueMs = clock.monotonicMs() + schedule.intervalMs))
        .catch((error: unknown) => reportFailure(this.#options, schedule, error))
    }
  }
}

/** Rethrows a fatal error. */
function reportFailure(
  { onFailure }: PeriodicTasksOptions,
  { name, isCritical }: Pick<TaskSchedule, 'name' | 'isCritical'>,
  error: unknown
): void {
  const isFatal = isCritical || error instanceof AssertionError
  onFailure({ task: name, error, isFatal })
  if (isFatal) throw error
}

class ScheduledTask implements PeriodicTask {
  readonly #options: PeriodicTasksOptions
  readonly #schedule: TaskSchedule
  readonly #run: Run
  /** Null during a run. */
  #timer: Timer | null = null
  #startedMs = 0
  /** The argument of a `runAfter` during the current run. */
  #requestedDelayMs: number | null = null
  #isStopped = false

  constructor(options: PeriodicTasksOptions, schedule: TaskSchedule, run: Run) {
    this.#options = options
    this.#schedule = schedule
    this.#run = run
    if (schedule.firstDelayMs === 'now') this.#startRun()
    else this.#setTimer(schedule.firstDelayMs ?? this.#intervalMs())
  }

  runAfter(delayMs: number): void {
    if (this.#timer === null) this.#requestedDelayMs = delayMs
    else this.#setTimer(delayMs)
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }

  #intervalMs(): number {
    const { intervalMs } = this.#schedule
    return typeof intervalMs === 'number' ? intervalMs : intervalMs()
  }

  #setTimer(delayMs: number, isExact = true): void {
    const { clock } = this.#options
    const run = (): void => this.#startRun()
    this.#timer?.cancel()
    if (!this.#isStopped) this.#timer = (isExact ? null : clock.afterAbout?.(delayMs, run)) ?? clock.after(delayMs, run)
  }

  #startRun(): void {
    this.#timer = null
    if (this.#schedule.isFixedRate === true) this.#startedMs = this.#options.clock.monotonicMs()
    let result: ReturnType<Run>
    try {
      result = this.#run()
    } catch (error) {
      return this.#onError(error)
    }
    if (!(result instanceof Promise)) return this.#endRun()
    void result.then(
      () => this.#endRun(),
      (error: unknown) => this.#onError(error)
    )
  }

  #onError(error: unknown): void {
    reportFailure(this.#options, this.#schedule, error)
    this.#endRun()
  }

  #endRun(): void {
    if (this.#isStopped) return
    const elapsedMs = this.#schedule.isFixedRate === true ? this.#options.clock.monotonicMs() - this.#startedMs : 0
    if (this.#requestedDelayMs !== null) this.#setTimer(this.#requestedDelayMs)
    else this.#setTimer(Math.max(0, this.#intervalMs() - elapsedMs), false)
    this.#requestedDelayMs = null
  }
}
