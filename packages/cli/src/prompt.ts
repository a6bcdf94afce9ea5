// Prompts on the terminal for a confirmation or a password.
import { createInterface } from 'node:readline/promises'
import { Writable } from 'node:stream'
import type { Call, Io } from './io.ts'
import { UsageError } from './usage-error.ts'

/**
 * Prompts on a terminal. Any input other than y or yes, including EOF, means no. Throws UsageError if stdin is not a
 * terminal.
 */
export async function confirm({ stdin, stderr }: Io, question: string): Promise<boolean> {
  if (stdin.isTTY !== true) {
    throw new UsageError(
      'this command requires confirmation, but standard input is not a terminal; add --yes to confirm'
    )
  }
  stderr.write(`${question} [y/N] `)
  const lines = createInterface({ input: stdin })
  try {
    for await (const line of lines) return /^y(es)?$/i.test(line.trim())
    return false
  } finally {
    lines.close()
  }
}

/** True with --yes, or if the user confirms. Otherwise reports that nothing was done, such as "nothing was deleted". */
export async function confirmChange(
  { io, options }: Call<{ readonly yes?: boolean }>,
  question: string,
  verb = 'changed'
): Promise<boolean> {
  if (options.yes || (await confirm(io, question))) return true
  io.stderr.line(`nothing was ${verb}`)
  return false
}

/**
 * Whether to ask a question that scripts must never get. A script may inherit a terminal, so any sign of one counts:
 * a redirected stream, --json, or the variable CI.
 */
export function isInteractive({ io, options }: Call<{ readonly yes?: boolean }>): boolean {
  const isTerminal = io.stdin.isTTY === true && io.stdout.isTty && io.stderr.isTty
  return isTerminal && !options.yes && !options.json && !io.env['CI']
}

/** Reads the first line of stdin; on a terminal, prompts without echo. Throws UsageError. */
export async function readPassword({ stdin, stderr }: Io, question: string): Promise<string> {
  const isTerminal = stdin.isTTY === true
  if (isTerminal) stderr.write(`${question}: `)
  const nullOutput = new Writable({ write: (_chunk, _encoding, done) => done() })
  const lines = createInterface({ input: stdin, output: nullOutput, terminal: isTerminal })
  try {
    for await (const line of lines) {
      if (isTerminal) stderr.write('\n')
      if (line !== '') return line
      break
    }
  } finally {
    lines.close()
  }
  throw new UsageError('the password is empty: pass it as the first line of standard input, or add --generate')
}
