// Schedules a microtask that a test's fake timers cannot capture.
const RESOLVED = Promise.resolve()

/** Like `queueMicrotask`, but unaffected by fake timers. An exception in `run` becomes an unhandled rejection. */
export function microtask(run: () => void): void {
  void RESOLVED.then(() => run())
}
