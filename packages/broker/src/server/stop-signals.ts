// Handles shutdown signals: the first starts a graceful shutdown, and a second exits immediately.
import type { Clock } from '@streambus/base'

/** One Ctrl-C under npm arrives twice: from the terminal and, milliseconds later, from npm. */
const DUPLICATE_SIGNAL_MS = 500

/** Windows delivers only SIGINT (Ctrl-C), SIGBREAK (Ctrl-Break) and SIGHUP (the console window is closed). */
const SIGNALS = ['SIGTERM', 'SIGINT', 'SIGQUIT', 'SIGHUP', 'SIGBREAK'] as const

/** The part of `process` that delivers signals. */
export interface SignalSource {
  on(signal: (typeof SIGNALS)[number], listener: () => void): unknown
}

/**
 * The first signal aborts the returned AbortSignal, and a second calls `forceExit`. SIGHUP never forces an exit: when a
 * terminal or an SSH session closes, both the kernel and the shell send it.
 */
export function stopSignals(source: SignalSource, clock: Clock, forceExit: () => void): AbortSignal {
  const controller = new AbortController()
  let firstSignalMs = -1
  for (const signal of SIGNALS) {
    source.on(signal, () => {
      const nowMs = clock.monotonicMs()
      if (firstSignalMs >= 0) {
        if (signal !== 'SIGHUP' && nowMs - firstSignalMs > DUPLICATE_SIGNAL_MS) forceExit()
        return
      }
      firstSignalMs = nowMs
      controller.abort()
    })
  }
  return controller.signal
}

/**
 * Exits immediately. `process.exit` waits for the thread pool, which is forever if an fsync hangs on a dead device.
 * Replacing the process image with execve does not wait.
 */
export function halt(code: number): never {
  if (process.platform !== 'win32') process.execve?.(process.execPath, ['node', '-e', `process.exit(${code})`], {})
  process.exit(code)
}
