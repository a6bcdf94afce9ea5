/** What programs rely on, a line each: exports, commands, exit codes, metrics, wire formats, settings, routes, JSON. */
import fs from 'node:fs'
import path from 'node:path'
import { ExitCode } from '@streambus/cli'
import { catalogue, type Definition } from '@streambus/metrics'
import { commandLines } from './command-line.ts'
import { exportLines } from './entry-points.ts'
import { runningLines } from './running-broker.ts'
import { wireLines } from './wire-formats.ts'

export const ROOT: string = path.join(import.meta.dirname, '../../..')

/** Sorted, without repetitions. */
export async function surface(): Promise<readonly string[]> {
  const lines = [
    ...exportLines(ROOT),
    ...commandLines(fs.readFileSync(path.join(ROOT, 'docs/CLI.md'), 'utf8')),
    ...Object.entries(ExitCode).map(([name, code]) => `exit code ${code} ${name}`),
    ...Object.values<Definition>(catalogue).map(
      ({ name, type, labels }) => `metric ${name} ${type} {${labels.join(',')}}`
    ),
    ...wireLines(),
    ...(await runningLines())
  ]
  return [...new Set(lines)].sort()
}
