// Runs a cluster and its clients in a child process, which can enter a network namespace, and whose exit stops them.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import type { Cleanup } from '../../faults/durability/cleanup.ts'

const SETUP_SECONDS_MAX = 300

/** `args` begin with the script. `seconds` is how long it runs after its setup. */
export async function runChild(
  args: readonly string[],
  { logFile, seconds }: { readonly logFile: string; readonly seconds: number },
  cleanup: Cleanup
): Promise<void> {
  const log = fs.openSync(logFile, 'w')
  const child = spawn(process.execPath, args, {
    stdio: ['ignore', log, log],
    timeout: (seconds + SETUP_SECONDS_MAX) * 1_000
  })
  fs.closeSync(log)
  const exited = once(child, 'exit')
  cleanup.add(logFile, async () => {
    if (child.kill()) await exited
  })
  await exited
}
