// Asks for confirmation on the terminal before something that cannot be undone.
import { createInterface } from 'node:readline/promises'
import type { Io } from './io.ts'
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
