// Compares a config with its desired value, and decides whether the edit can delete records.

import { DELETION_PROTECTION, KEEP_JOBS_SETTING } from '@streambus/protocol'
import type { ConfigChange, Configs } from '../requests/configs.ts'

export interface ConfigEdit extends ConfigChange {
  /** The current effective value; null if it is unknown. */
  readonly before: string | null
}

const RETENTION_SETTING = /^(log\.)?retention\.(ms|bytes)$/

/** Returns null if `value` is already in effect. With `needsOverride`, an inherited value does not count. */
export function diffConfig(current: Configs, name: string, value: string, needsOverride: boolean): ConfigEdit | null {
  const { value: before = null, isOwn = false } = current.get(name) ?? {}
  const isEffective = before !== null && normalizeValue(before) === normalizeValue(value)
  return isEffective && (isOwn || !needsOverride) ? null : { name, before, value }
}

/** Brokers return `compact,delete` for `compact, delete`, `true` for `TRUE` and `0.5` for `0.50`. */
function normalizeValue(value: string): string {
  const text = value.trim().replace(/\s*,\s*/g, ',')
  if (/^[+-]?\d+$/.test(text)) return String(BigInt(text))
  if (/^[+-]?\d*\.?\d+(e[+-]?\d+)?$/i.test(text)) return String(Number(text))
  return /^(true|false)$/i.test(text) ? text.toLowerCase() : text
}

export function dataLossWarnings({ name, before, value: after }: ConfigEdit): string[] {
  if (RETENTION_SETTING.test(name)) {
    if (after === null) return [`the default of ${name} may be lower and delete records`]
    if (before === null) return Number(after) < 0 ? [] : [`${name} deletes records if it is below the current default`]
    const isLower = Number(after) >= 0 && (Number(before) < 0 || Number(after) < Number(before))
    return isLower ? [`a lower ${name} deletes the records beyond the new limit`] : []
  }
  if (name === 'remote.storage.enable' && before === 'true' && normalizeValue(after ?? '') !== 'true')
    return [`disabling ${name} deletes the records that are only in the object store`]
  if (name === KEEP_JOBS_SETTING && before === 'true' && normalizeValue(after ?? '') !== 'true')
    return ['retention deletes unfinished jobs again, and the expired ones at once']
  if (name === DELETION_PROTECTION && before === 'true' && normalizeValue(after ?? '') !== 'true')
    return ['clients can delete the topic and its records again']
  if (!/^(log\.)?cleanup\.policy$/.test(name)) return []
  if (after === null) return [`the default of ${name} may delete records`]
  return addedPolicies(before, after).map(policy => `${name} ${policy} removes records that are kept now`)
}

/** Compares two values of cleanup.policy. */
export function addedPolicies(before: string | null, after: string): string[] {
  const policies = normalizeValue(after).split(',')
  return policies.filter(policy => before?.includes(policy) !== true)
}
