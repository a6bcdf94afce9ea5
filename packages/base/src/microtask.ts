// Schedules a microtask that a test's fake timers cannot capture.
const RESOLVED = Promise.resolve()

/** As `queueMicrotask`, except that an exception of `run` becomes an unhandled rejection. */
export function microtask(run: () => void): void {
  void RESOLVED.then(() => run())
}
