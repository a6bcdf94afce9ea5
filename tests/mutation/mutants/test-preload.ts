// Instruments a vitest worker, or a process that a test has started, as the variables set by test-stage.ts say.
import { appendFileSync } from 'node:fs'
import { mutantSwitch } from './hook.ts'

/** One line of the file MUTANT_LOG. Without an id, it marks the start of a test file. */
export interface LogEntry {
  readonly file: string
  readonly id?: string
}

/** Written at once, because the process may be killed. */
function log(id?: string): void {
  const { MUTANT_LOG = '', MUTANT_TEST_FILE: file } = process.env
  appendFileSync(MUTANT_LOG, `${JSON.stringify({ file, id })}\n`)
}

export function beginTestFile(file: string): void {
  process.env['MUTANT_TEST_FILE'] = file
  process.env['NODE_OPTIONS'] = `--import=${import.meta.url}`
  mutantSwitch.infected.clear()
  log()
}

mutantSwitch.select(process.env['MUTANT_ID'] || null)
mutantSwitch.onInfected = log
