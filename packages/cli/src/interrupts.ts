// Handles SIGINT and SIGTERM: the first stops a command gracefully, and the second exits immediately.
import type { Clock } from '@streambus/base'
import { ExitCode } from './exit-codes.ts'

const SIGNALS = ['SIGINT', 'SIGTERM'] as const
/** One Ctrl-C under npm or npx arrives twice: from the terminal and, milliseconds later, from npm. */
const DUPLICATE_SIGNAL_MS = 500

/** The part of `process` that is used. */
export interface SignalSource {
  on(signal: (typeof SIGNALS)[number], listener: () => void): unknown
  off(signal: (typeof SIGNALS)[number], listener: () => void): unknown
  exit(code: number): void
}

/**
 * Calls `run` on the first SIGINT or SIGTERM, and exits on the second. Returns a function that removes the handlers.
 */
export function onInterrupt(run: () => void, { source, clock }: { source: SignalSource; clock: Clock }): () => void {
  let firstSignalMs: number | null = null
  const onSignal = (): void => {
    const nowMs = clock.monotonicMs()
    if (firstSignalMs === null) {
      firstSignalMs = nowMs
      run()
    } else if (nowMs - firstSignalMs > DUPLICATE_SIGNAL_MS) source.exit(ExitCode.interrupted)
  }
  for (const signal of SIGNALS) source.on(signal, onSignal)
  return () => {
    for (const signal of SIGNALS) source.off(signal, onSignal)
  }
}
