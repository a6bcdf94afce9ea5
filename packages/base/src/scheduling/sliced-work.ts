// Runs background work over thousands of partitions in slices of a few milliseconds, between client requests.
import type { Clock, Timer } from '../clock.ts'

/** The maximum length of one slice of background work. */
const BUDGET_MS = 5
/** The pause between slices, which limits background work to half of the time. */
const PAUSE_MS = 5

export interface SlicedWorkOptions {
  readonly clock: Clock
  /**
   * Called with the error of a step, after which the rest of that task is dropped. If it throws, the process crashes.
   */
  readonly onError: (error: unknown) => void
}

/** A queue of background tasks that run one at a time, with pauses for client requests. Each task is a generator. */
export class SlicedWork {
  readonly #options: SlicedWorkOptions
  readonly #queue = new Map<string, Generator<void, void>>()
  #timer: Timer | null = null

  constructor(options: SlicedWorkOptions) {
    this.#options = options
  }

  /** Queues `work` unless a task with the same `key` is unfinished. No step runs before this returns. */
  add(key: string, work: Generator<void, void>): void {
    if (this.#queue.has(key)) return
    this.#queue.set(key, work)
    if (this.#timer === null) this.#plan(0)
  }

  /** Drops the unfinished tasks. */
  stop(): void {
    this.#timer?.cancel()
    this.#timer = null
    this.#queue.clear()
  }

  #plan(delayMs: number): void {
    this.#timer = this.#options.clock.after(delayMs, () => {
      this.#timer = null
      this.#slice()
      if (this.#queue.size > 0 && this.#timer === null) this.#plan(PAUSE_MS)
    })
  }

  #slice(): void {
    const { clock } = this.#options
    const untilMs = clock.monotonicMs() + BUDGET_MS
    for (const [key, work] of this.#queue) {
      while (this.#step(work)) if (clock.monotonicMs() >= untilMs) return
      this.#queue.delete(key)
      if (clock.monotonicMs() >= untilMs) return
    }
  }

  /** True while there is more to do. */
  #step(work: Generator<void, void>): boolean {
    try {
      return work.next().done !== true
    } catch (error) {
      this.#options.onError(error)
      return false
    }
  }
}
