// Resolves and checks the topic settings of tiered storage (KIP-405, KIP-950).
import { type RetentionLimits, shorterLimit } from '@streambus/storage-log'
import type { TopicValues } from './topic-schema.ts'

const NO_LIMIT = -1
const USE_TOTAL_RETENTION = -2

type Unit = 'ms' | 'bytes'

export interface Tiering {
  /** The local retention of uploaded segments. It never exceeds the total retention. */
  readonly local: RetentionLimits
  /** A closed segment is due for upload when it reaches either lag. Infinity: that lag does not apply. */
  readonly copyLagMs: number
  readonly copyLagBytes: number
}

/** Null: the topic uploads nothing. */
export function tieringOf(values: TopicValues): Tiering | null {
  if (!values['remote.storage.enable'] || values['remote.log.copy.disable']) return null
  const [copyLagMs, copyLagBytes] = [copyLag(values, 'ms'), copyLag(values, 'bytes')]
  return {
    local: { retentionMs: localLimit(values, 'ms'), retentionBytes: localLimit(values, 'bytes') },
    copyLagMs: Number.isFinite(Math.min(copyLagMs, copyLagBytes)) ? copyLagMs : 0,
    copyLagBytes
  }
}

/** Why a topic cannot change from the effective settings `before` (null: it is new) to `values`; null if it can. */
export function tieringProblem(values: TopicValues, before: TopicValues | null): string | null {
  if (!values['remote.storage.enable']) {
    if (before?.['remote.storage.enable'] !== true || values['remote.log.delete.on.disable']) return null
    const hint = 'To keep them and stop uploading, set remote.log.copy.disable=true instead'
    return `disabling remote.storage.enable deletes the remote segments: set remote.log.delete.on.disable=true. ${hint}`
  }
  if (values['cleanup.policy'].includes('compact')) {
    return 'a compacted topic cannot be tiered: set cleanup.policy=delete, or remote.storage.enable=false'
  }
  return limitProblem(values, 'ms') ?? limitProblem(values, 'bytes')
}

function limitProblem(values: TopicValues, unit: Unit): string | null {
  const total = values[`retention.${unit}`]
  const local = values[`local.retention.${unit}`]
  if (local !== USE_TOTAL_RETENTION && local !== total) {
    const messagePrefix = `local.retention.${unit} is ${local}`
    if (shorterLimit(local, total) !== local)
      return `${messagePrefix}: must be at most retention.${unit}, ${total}, or -2`
    if (values['remote.log.copy.disable'])
      return `${messagePrefix}: with remote.log.copy.disable=true it must equal retention.${unit}, ${total}, or be -2`
  }
  const lag = values[`remote.copy.lag.${unit}`]
  const limit = localLimit(values, unit)
  if (limit === NO_LIMIT || lag <= limit) return null
  return `remote.copy.lag.${unit} is ${lag}: must be at most the local retention, ${limit}`
}

function localLimit(values: TopicValues, unit: Unit): number {
  const total = values['cleanup.policy'].includes('delete') ? values[`retention.${unit}`] : NO_LIMIT
  return shorterLimit(values[`local.retention.${unit}`], total)
}

function copyLag(values: TopicValues, unit: Unit): number {
  const lag = shorterLimit(values[`remote.copy.lag.${unit}`], localLimit(values, unit))
  return lag === NO_LIMIT ? Number.POSITIVE_INFINITY : lag
}
