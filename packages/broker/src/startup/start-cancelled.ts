// The error for a broker that is told to stop while it is still starting, and the checks that throw it.
/** A start that is told to stop before clients could connect. */
export class StartCancelled extends Error {
  override readonly name = 'StartCancelled'

  constructor() {
    super('the broker was told to stop before it was ready')
  }
}

/** Throws StartCancelled instead of going on. */
export function throwIfAborted(cancelled: AbortSignal | null): void {
  if (cancelled?.aborted === true) throw new StartCancelled()
}

/** The same steps; each may be the last one. */
export function* stepsUnless(cancelled: AbortSignal | null, steps: Iterable<void>): Generator<void, void> {
  for (const _ of steps) {
    throwIfAborted(cancelled)
    yield
  }
}
