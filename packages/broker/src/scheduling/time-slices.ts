// Splits long work, such as opening thousands of partitions, over several turns of the event loop.
import type { Clock, DiskWork } from '@streambus/base'

/** Long enough for the usual topic to be there within the turn that began it. */
const BUDGET_MS = 20
/** Of a turn, for steps between syncs. */
const STEP_MS = 5
/** So many syncs run side by side: half of the threads stay for producers. */
const SYNCS_MAX = 8

/**
 * Does `work` at once, as far as `budgetMs` go, and the rest in further turns of the event loop with everything else in
 * between. A turn is over with the step that passes the budget. Null when all of it is done; else resolves when it is.
 * Throws and rejects what a step throws.
 */
export function runSliced(clock: Clock, work: Iterator<void, void>, budgetMs = BUDGET_MS): Promise<void> | null {
  if (isDoneInOneTurn(clock, work, budgetMs)) return null
  return new Promise((resolve, reject) => {
    const turn = (): void => {
      try {
        if (isDoneInOneTurn(clock, work, budgetMs)) resolve()
        else clock.after(0, turn)
      } catch (error) {
        reject(error)
      }
    }
    clock.after(0, turn)
  })
}

/**
 * For work that has its own pace: to be asked between steps. Null while the turn has time left, else a promise for the
 * next one.
 */
export function turnKeeper(clock: Clock, budgetMs: number): () => Promise<void> | null {
  let untilMs = clock.monotonicMs() + budgetMs
  return () => {
    if (clock.monotonicMs() < untilMs) return null
    return new Promise(resolve => {
      clock.after(0, () => {
        untilMs = clock.monotonicMs() + budgetMs
        resolve()
      })
    })
  }
}

/**
 * All works take a step, in turns of the event loop, and then all wait for the disk, some of them side by side; and so
 * on. Rejects with what a work throws.
 */
export async function inStep(clock: Clock, works: Iterable<DiskWork>): Promise<void> {
  const pause = turnKeeper(clock, STEP_MS)
  let left: Waiting[] = Array.from(works, work => ({ work, wait: () => Promise.resolve(), error: null }))
  while (left.length > 0) {
    const waiting: Waiting[] = []
    for (const { work, error } of left) {
      const step = error === null ? work.next() : work.throw(error)
      if (step.done !== true) waiting.push({ work, wait: step.value, error: null })
      const next = pause()
      if (next !== null) await next
    }
    const queue = waiting.values()
    const lane = async (): Promise<void> => {
      for (const each of queue) await each.wait().catch((error: unknown) => (each.error = error))
    }
    await Promise.all(Array.from({ length: SYNCS_MAX }, lane))
    left = waiting
  }
}

interface Waiting {
  readonly work: DiskWork
  readonly wait: () => Promise<void>
  /** What the wait ended with; null: all is well. */
  error: unknown
}

/** The same for work that has a result. Rejects what a step throws, also in the first turn. */
export async function slicedResult<T>(clock: Clock, work: Generator<void, T>, budgetMs = BUDGET_MS): Promise<T> {
  const results: T[] = []
  function* kept(): Generator<void, void> {
    results.push(yield* work)
  }
  await runSliced(clock, kept(), budgetMs)
  return results[0] as T
}

/**
 * The result at once when this turn is enough, as it nearly always is, else in further turns. Work that does not yield
 * costs no look at the clock.
 */
export function resultSoon<T>(clock: Clock, work: Generator<void, T>, budgetMs = BUDGET_MS): T | Promise<T> {
  let step = work.next()
  if (step.done === true) return step.value
  const untilMs = clock.monotonicMs() + budgetMs
  while (clock.monotonicMs() < untilMs) {
    step = work.next()
    if (step.done === true) return step.value
  }
  return new Promise((resolve, reject) => {
    clock.after(0, () => void slicedResult(clock, work, budgetMs).then(resolve, reject))
  })
}

function isDoneInOneTurn(clock: Clock, work: Iterator<void, void>, budgetMs: number): boolean {
  const untilMs = clock.monotonicMs() + budgetMs
  while (work.next().done !== true) if (clock.monotonicMs() >= untilMs) return false
  return true
}
