// Node's timers and clocks, unaffected by the fake timers of a test in the same process.
//
// Vitest, Jest, Sinon and node:test replace the globals and the exports of node:timers, so the originals are captured
// when this module loads. If fakes are installed even before that, they are recognized and bypassed.
import { performance } from 'node:perf_hooks'
import { scheduler } from 'node:timers/promises'
import type { Timer } from '../clock.ts'

const {
  setTimeout: capturedSetTimeout,
  clearTimeout: capturedClearTimeout,
  setImmediate: capturedSetImmediate
} = globalThis
/**
 * The prototype of `scheduler` is never faked: its methods call Node's internal timers, and node:test replaces `wait`
 * only on the instance.
 */
const SCHEDULER = Object.getPrototypeOf(scheduler) as typeof scheduler

/** Whether a function is not a fake. Sinon's fakes (Vitest, Jest) have a `clock`; node:test's are bound methods. */
function isOriginal(candidate: object & { readonly name: string }, name: string): boolean {
  return candidate.name === name && !('clock' in candidate)
}

function afterByTimeout(delayMs: number, run: () => void): Timer {
  const timer = capturedSetTimeout(run, delayMs)
  return { cancel: () => capturedClearTimeout(timer) }
}

function afterByScheduler(delayMs: number, run: () => void): Timer {
  const controller = new AbortController()
  const { signal } = controller
  const fire = (): void => {
    if (!signal.aborted) run()
  }
  SCHEDULER.wait.call(scheduler, delayMs, { signal }).then(fire, () => {})
  return { cancel: () => controller.abort() }
}

export const after = isOriginal(capturedSetTimeout, 'setTimeout') ? afterByTimeout : afterByScheduler

/** Like `setImmediate`, but unaffected by fake timers. */
export const inNextTurn: (run: () => void) => void = isOriginal(capturedSetImmediate, 'setImmediate')
  ? run => void capturedSetImmediate(run)
  : run => void nextTurn().then(run)

/** Resolves in the next event loop turn, after pending I/O. */
export function nextTurn(): Promise<void> {
  return SCHEDULER.yield.call(scheduler)
}

/**
 * Bun has no `now` on the prototype. The fallback lets this module load there, so that the user sees the error about an
 * unsupported runtime.
 */
const { now = performance.now } = Object.getPrototypeOf(performance) as Partial<typeof performance>
/** The real `performance.now`, even if a test replaces the global `performance` or spies on the method. */
export const monotonicMs: () => number = now.bind(performance)

/** The real `Date.now`. If the global is a fake, it is taken from a new VM context, which costs a millisecond. */
export const wallMs: () => number =
  isOriginal(Date, 'Date') && !('isMock' in Date) && !('mock' in Date.now)
    ? Date.now
    : (process.getBuiltinModule('node:vm').runInNewContext('Date.now') as () => number)
