// Runs Prometheus' own tools for tests, and tells whether `promtool` and `amtool` are installed.
import { spawnSync } from 'node:child_process'

/** Tests that need a missing tool are reported as skipped. */
export const hasPromtool = isInstalled('promtool')
export const hasAmtool = isInstalled('amtool')

function isInstalled(command: string): boolean {
  return spawnSync(command, ['--version']).status === 0
}

/** Returns a command's stdout and stderr, and its exit code. */
export function run(
  command: string,
  args: readonly string[]
): { readonly output: string; readonly status: number | null } {
  const { stdout, stderr, status } = spawnSync(command, args, { encoding: 'utf8', maxBuffer: 2 ** 26 })
  return { output: `${stdout}${stderr}`, status }
}
