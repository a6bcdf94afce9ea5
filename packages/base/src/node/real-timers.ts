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
/** The scheduler's methods call Node's internal timers. node:test replaces `wait` only on the instance. */
const SCHEDULER = Object.getPrototypeOf(scheduler) as typeof scheduler

/** Sinon's fakes, which Vitest and Jest use, refer to their clock. Those of node:test are bound methods. */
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

/** Bun has `now` only on the instance, and must load this module to reach the unsupported-runtime error. */
const { now = performance.now } = Object.getPrototypeOf(performance) as Partial<typeof performance>
/** Fake timers replace the global `performance`, and spies shadow the method on the instance. */
export const monotonicMs: () => number = now.bind(performance)

/** A new context has its own Date, which costs a millisecond and is needed only if the global one is a fake. */
export const wallMs: () => number =
  isOriginal(Date, 'Date') && !('isMock' in Date) && !('mock' in Date.now)
    ? Date.now
    : (process.getBuiltinModule('node:vm').runInNewContext('Date.now') as () => number)
