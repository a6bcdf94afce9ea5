// The result of one `doctor` check (ok, warning, failed or skipped), and helpers to create it.
import type { Cause, Threshold } from '@streambus/diagnosis'

/** The outcome of a check. 'skipped' means that its data is unavailable, or that it does not apply. */
export type State = 'ok' | 'warning' | 'failed' | 'skipped'

/** One line of the report. */
export interface CheckResult {
  readonly check: string
  readonly state: State
  /** The observed values and their expected range. */
  readonly found: string
  /** The remedy; empty if no action is needed. */
  readonly wayOut: string
  /** The cause, if this is an incident of the diagnosis. */
  readonly cause?: string
  /** When the incident began, as a sentence. */
  readonly began?: string
  /** The related events that preceded the incident, each with its time. They are not proven to be its cause. */
  readonly changedBefore?: readonly string[]
  /** The titles of the findings that this problem explains. */
  readonly consequences?: readonly string[]
  /** The cause, if this is a hint of the diagnosis: a mistake that has done no harm yet. Its state is ok. */
  readonly hint?: string
  /** Another row reports the same problem, or contradicts this one. Only the JSON report has this row. */
  readonly isRedundant?: boolean
}

/** What a check looks for, in the terms of the diagnosis. */
export interface Problem {
  readonly causes: readonly Cause[]
  /** Default: the broker of the admin port. */
  readonly broker?: number | undefined
}

/** A result as a check returns it. */
export interface CheckRow extends CheckResult {
  readonly problem?: Problem
}

/** Marks the results of a check for a problem that the diagnosis also finds. */
export function about(causes: readonly Cause[], results: readonly CheckResult[], broker?: number): CheckRow[] {
  return results.map(result => ({ ...result, problem: { causes, broker } }))
}

export function ok(check: string, found: string): CheckResult {
  return { check, state: 'ok', found, wayOut: '' }
}

export function warning(check: string, found: string, wayOut: string): CheckResult {
  return { check, state: 'warning', found, wayOut }
}

export function failed(check: string, found: string, wayOut: string): CheckResult {
  return { check, state: 'failed', found, wayOut }
}

export function skipped(check: string, reason: string, wayOut = ''): CheckResult {
  return { check, state: 'skipped', found: reason, wayOut }
}

/** The result of a check that needs metrics when none are available. */
export function withoutMetrics(check: string): CheckResult {
  return skipped(check, 'requires metrics from the admin port, which are unavailable')
}

/** The state of a value for which higher is worse. Thresholds are inclusive. */
export function stateAbove(value: number, threshold: Threshold): State {
  if (value >= (threshold.critical ?? Infinity)) return 'failed'
  return value >= threshold.warning ? 'warning' : 'ok'
}

/** A finding with a computed state. The remedy is omitted if the state is ok. */
export function resultWithState(
  check: string,
  state: State,
  { found, wayOut }: Pick<CheckResult, 'found' | 'wayOut'>
): CheckResult {
  return { check, state, found, wayOut: state === 'ok' ? '' : wayOut }
}
