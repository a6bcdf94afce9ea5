// What all storage benchmarks share: sizes, results, temporary directories and checks.
import fs from 'node:fs'
import { type Figures, record } from '../figures.ts'
import { type Latency } from '../latency.ts'
import { temporaryDirectory } from '../temporary-directory.ts'
import type { StorageSizes } from './sizes.ts'

/** The argument of every storage benchmark. */
export interface Context {
  readonly sizes: StorageSizes
  readonly figures: Figures
  readonly progress: (line: string) => void
}

export type StorageBench = (context: Context) => Promise<void>

/** Identifies a row of the results. Each row is compared with the row of the same name for the system 'bare'. */
export interface FigureKey {
  readonly name: string
  readonly system: string
}

/** Calls `run` with a temporary directory, and removes the directory afterwards, even on failure. */
export async function inDirectory<T>(name: string, run: (directory: string) => T | Promise<T>): Promise<T> {
  const directory = temporaryDirectory(name)
  try {
    return await run(directory)
  } finally {
    fs.rmSync(directory, { recursive: true, force: true })
  }
}

export function recordSample(
  figures: Figures,
  { name, system }: FigureKey,
  sample: { unit: string; value: number }
): void {
  record(figures, { name, system, unit: sample.unit }, sample.value)
}

/** Records the p50 and p99 in microseconds. */
export function recordLatency(figures: Figures, { name, system }: FigureKey, latency: Latency): void {
  recordSample(figures, { name: `${name}, p50`, system }, { unit: 'µs', value: latency.p50Ms * 1e3 })
  recordSample(figures, { name: `${name}, p99`, system }, { unit: 'µs', value: latency.p99Ms * 1e3 })
}

export function check(isTrue: boolean, what: string): asserts isTrue {
  if (!isTrue) throw new Error(`what was moved is not what is there: ${what}`)
}
