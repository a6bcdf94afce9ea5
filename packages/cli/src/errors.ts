// Reports any error of a command as one paragraph or a JSON object, and chooses the exit code.
import { BrokerError, WireError } from '@streambus/wire-client'
import { DamagedError } from './damaged-error.ts'
import { ExitCode } from './exit-codes.ts'
import { InterruptedError } from './interrupted-error.ts'
import type { Io } from './io.ts'
import { wrapText } from './output/wrap.ts'
import { OutputError } from './output-error.ts'
import { UnreachableError } from './unreachable-error.ts'
import { UsageError } from './usage-error.ts'

interface Report {
  readonly exitCode: number
  readonly code: string
  readonly message: string
}

/** What went wrong, for people and for scripts. */
function describeError(error: unknown): Report {
  if (error instanceof UsageError) return { exitCode: ExitCode.usage, code: 'USAGE', message: error.message }
  if (error instanceof WireError) {
    const exitCode = error.failure === 'unsupported' ? ExitCode.failure : ExitCode.unreachable
    return { exitCode, code: error.failure, message: error.message }
  }
  if (error instanceof BrokerError) {
    return { exitCode: ExitCode.failure, code: error.errorName, message: withWayOut(error.message) }
  }
  if (error instanceof UnreachableError) {
    return { exitCode: ExitCode.unreachable, code: 'UNREACHABLE', message: error.message }
  }
  if (error instanceof InterruptedError) {
    return { exitCode: ExitCode.interrupted, code: 'INTERRUPTED', message: error.message }
  }
  if (error instanceof DamagedError) return { exitCode: ExitCode.damaged, code: 'DAMAGED', message: error.message }
  if (error instanceof OutputError) {
    return { exitCode: ExitCode.output, code: 'OUTPUT', message: error.message }
  }
  const { code, message } = error as NodeJS.ErrnoException
  return { exitCode: ExitCode.failure, code: code ?? 'FAILURE', message: message ?? String(error) }
}

/** What to do about errors that everybody meets in the first week. */
const WAYS_OUT: readonly (readonly [RegExp, string])[] = [
  [/^topic \S+ does not exist \(/, '`streambus topic list` shows those that do'],
  [/\(TOPIC_ALREADY_EXISTS\)$/, 'with --if-not-exists that is no error']
]

function withWayOut(message: string): string {
  const wayOut = WAYS_OUT.find(([about]) => about.test(message))?.[1]
  return wayOut === undefined ? message : `${message}; ${wayOut}`
}

/** Prints one paragraph on stderr (one JSON object with --json) and returns the exit code. */
export function reportError(io: Io, error: unknown, options: { json: boolean; verbose: boolean }): number {
  const { exitCode, code, message } = describeError(error)
  if (options.json) io.stderr.line(JSON.stringify({ error: { code, message, exitCode } }))
  else for (const line of wrapText(`streambus: ${message}`, io.stderr.size.columns)) io.stderr.line(line)
  if (options.verbose && error instanceof Error && error.stack !== undefined) io.stderr.line(error.stack)
  return exitCode
}
