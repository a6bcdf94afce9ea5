// Connects a backup or a restore to the terminal: the progress line, Ctrl-C, error messages and exit codes.

import { UnreachableError } from '@streambus/admin/monitoring'
import { BackupUsageError, CorruptBackupError, StoreUnreachableError, type TaskHost } from '@streambus/backup'
import { CorruptDataError, InterruptedError } from '../errors.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { Progress } from '../output/progress.ts'
import { UsageError } from '../usage-error.ts'

export function taskHost(call: Call<{ readonly progress?: boolean }>): TaskHost {
  return { clock: call.io.clock, withProgress: run => withProgress(call, run) }
}

/** After Ctrl-C, `onBytes` throws InterruptedError. */
async function withProgress<T>(
  { io, options }: Call<{ readonly progress?: boolean }>,
  run: (onBytes: (bytes: number) => void) => Promise<T>
): Promise<T> {
  let bytes = 0
  let isInterrupted = false
  const removeInterruptHandler = io.onInterrupt(() => {
    isInterrupted = true
  })
  const isShown = options.progress === true || io.stderr.isTty
  const progress = new Progress({ clock: io.clock, sink: io.stderr, isShown, amount: () => ({ bytes }) })
  try {
    return await run(addedBytes => {
      if (isInterrupted) throw new InterruptedError('interrupted before the copy was complete')
      bytes += addedBytes
    })
  } finally {
    progress.stop()
    removeInterruptHandler()
  }
}

export function exitCodeFor(corruptions: readonly string[]): number {
  return corruptions.length > 0 ? ExitCode.damaged : ExitCode.ok
}

/** Converts an error of the backup package to the CLI error that has its exit code. */
export function rethrowAsCliError(cause: unknown): never {
  if (cause instanceof BackupUsageError) throw new UsageError(cause.message, { cause })
  if (cause instanceof CorruptBackupError) throw new CorruptDataError(cause.message, { cause })
  if (cause instanceof StoreUnreachableError) throw new UnreachableError(cause.message, { cause })
  throw cause
}
