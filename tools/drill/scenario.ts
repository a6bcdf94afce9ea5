// Defines an alert drill: the alerts it makes fire, the options it needs and the steps it runs.
/** One way to make alerts fire on purpose. */
export interface Scenario {
  readonly name: string
  /** The alerts that must fire, given the shipped thresholds. */
  readonly alerts: readonly string[]
  /** One sentence that describes what the drill does to the broker. */
  readonly does: string
  /** The required command-line options. */
  readonly needs: readonly ('pid' | 'fill')[]
  /** How long until the last of the alerts fires: the windows of its expression, its `for`, and a little more. */
  readonly minutes: number
  /** Injects the fault until `stage.signal` is aborted, then undoes it. Rejects with the reason if it cannot run. */
  run(stage: DrillContext): Promise<void>
}

/** The broker that a scenario runs against, with the drill's abort signal and output. */
export interface DrillContext {
  /** Comma-separated 'host:port' addresses of brokers. */
  readonly bootstrap: string
  /** 'http://host:port' of the broker's admin port. Null if it has none. */
  readonly adminUrl: string | null
  /** The PID of the broker, which must run on this machine. */
  readonly pid: number | null
  /** A directory on the filesystem of a log directory. */
  readonly fill: string | null
  readonly signal: AbortSignal
  say(text: string): void
}

/** A user-facing reason why a scenario cannot run. */
export class DrillError extends Error {
  override readonly name = 'DrillError'
}

/** Resolves after `ms`, or at once when the signal is aborted. Never rejects. */
export function pause(ms: number, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve()
  const { promise, resolve } = Promise.withResolvers<void>()
  const timer = setTimeout(resolve, ms)
  signal.addEventListener(
    'abort',
    () => {
      clearTimeout(timer)
      resolve()
    },
    { once: true }
  )
  return promise
}

export function untilAborted(signal: AbortSignal): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>()
  if (signal.aborted) resolve()
  else signal.addEventListener('abort', () => resolve(), { once: true })
  return promise
}
