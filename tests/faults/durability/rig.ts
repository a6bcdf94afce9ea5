// The options, verdicts and report that all durability tests (rigs) share.

import { median, quantile } from '../../../tools/quantile.ts'
import type { Cleanup } from './cleanup.ts'

export interface RigOptions {
  readonly seed: number
  /** Null selects the test's own default. */
  readonly cycles: number | null
  readonly cleanup: Cleanup
  readonly say: (line: string) => void
}

/**
 * `invalid`: the test ran without causing its intended fault, so it proves nothing. `skipped`: this machine lacks a
 * tool or permission.
 */
export type Verdict = 'passed' | 'failed' | 'invalid' | 'skipped'

export interface RigReport {
  readonly verdict: Verdict
  readonly lines: readonly string[]
}

export type Rig = (options: RigOptions) => Promise<RigReport>

export function seconds(sinceMs: number): string {
  return `${((performance.now() - sinceMs) / 1000).toFixed(1)} s`
}

/** Formats durations, such as 'median 310 ms, max 420 ms'. */
export function spread(valuesMs: readonly number[]): string {
  return `median ${median(valuesMs).toFixed(0)} ms, max ${quantile(valuesMs, 1).toFixed(0)} ms`
}
