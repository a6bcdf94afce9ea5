// Runs the simulation of a cluster for tests, in a process of its own.
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'

/** The seeds that catch planted bugs take minutes. `test:long planted` runs them all, and a plain test run a few. */
export const RUNS_ALL_SEEDS = process.env['ALL_SEEDS'] === '1'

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
