// Runs the simulation of a cluster for tests, in a process of its own.
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'

/** Returns the output, or throws it on failure. Runs outside Vitest, whose dynamic imports take real time. */
export function runSimulation(...flags: readonly string[]): string {
  const main = fileURLToPath(new URL('main.ts', import.meta.url))
  const { status, stdout, stderr } = spawnSync(process.execPath, [main, ...flags], {
    encoding: 'utf8',
    maxBuffer: 2 ** 28
  })
  if (status !== 0) throw new Error(stdout + stderr)
  return stdout
}
