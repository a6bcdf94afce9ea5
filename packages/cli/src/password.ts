// Reads passwords without echo.
import { createInterface } from 'node:readline/promises'
import { Writable } from 'node:stream'
import type { Io } from './io.ts'
import { UsageError } from './usage-error.ts'

/** Reads the first line of stdin; on a terminal, prompts without echo. Throws UsageError. */
export async function readPassword({ stdin, stderr }: Io, question: string): Promise<string> {
  const isTerminal = stdin.isTTY === true
  if (isTerminal) stderr.write(`${question}: `)
  const silent = new Writable({ write: (_chunk, _encoding, done) => done() })
  const lines = createInterface({ input: stdin, output: silent, terminal: isTerminal })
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
