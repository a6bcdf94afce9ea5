// The error for a broker that is stopped during startup, and the checks that throw it.
/** Startup was cancelled before clients could connect. */
export class StartCancelled extends Error {
  override readonly name = 'StartCancelled'

  constructor() {
    super('the broker was stopped during startup')
  }
}

export function throwIfAborted(cancelled: AbortSignal | null): void {
  if (cancelled?.aborted === true) throw new StartCancelled()
}

/** Wraps `steps` with a cancellation check after each step. */
export function* stepsUnless(cancelled: AbortSignal | null, steps: Iterable<void>): Generator<void, void> {
  for (const _ of steps) {
    throwIfAborted(cancelled)
    yield
  }
}
