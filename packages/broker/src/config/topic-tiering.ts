// Resolves and checks the topic settings of tiered storage (KIP-405, KIP-950).
import { type RetentionLimits, shorterLimit } from '@streambus/storage-log'
import type { TopicValues } from './topic-schema.ts'

const NO_LIMIT = -1
const USE_TOTAL_RETENTION = -2

type RetentionUnit = 'ms' | 'bytes'

export interface TieringSettings {
  /** The local retention of uploaded segments. It never exceeds the total retention. */
  readonly local: RetentionLimits
  /** A closed segment is uploaded once it reaches `copyLagMs` or `copyLagBytes`. Infinity disables a threshold. */
  readonly copyLagMs: number
  readonly copyLagBytes: number
}

/** The topic's tiered storage settings, or null if it uploads no segments. */
export function tieringOf(values: TopicValues): TieringSettings | null {
  if (!values['remote.storage.enable'] || values['remote.log.copy.disable']) return null
  const copyLagMs = copyLag(values, 'ms')
  const copyLagBytes = copyLag(values, 'bytes')
  return {
    local: { retentionMs: localLimit(values, 'ms'), retentionBytes: localLimit(values, 'bytes'), isLocal: true },
    copyLagMs: Number.isFinite(Math.min(copyLagMs, copyLagBytes)) ? copyLagMs : 0,
    copyLagBytes
  }
}

/** Validates a change of a topic's settings, and returns the error or null. `oldValues` is null for a new topic. */
export function tieringProblem(values: TopicValues, oldValues: TopicValues | null): string | null {
  if (!values['remote.storage.enable']) {
    if (oldValues?.['remote.storage.enable'] !== true || values['remote.log.delete.on.disable']) return null
    const hint = 'To keep them and stop uploading, set remote.log.copy.disable=true instead'
    return `disabling remote.storage.enable deletes the remote segments: set remote.log.delete.on.disable=true. ${hint}`
  }
  if (values['cleanup.policy'].includes('compact')) {
    return 'a compacted topic cannot be tiered: set cleanup.policy=delete, or remote.storage.enable=false'
  }
  return limitProblem(values, 'ms') ?? limitProblem(values, 'bytes')
}

function limitProblem(values: TopicValues, unit: RetentionUnit): string | null {
  const total = values[`retention.${unit}`]
  const localRetention = values[`local.retention.${unit}`]
  if (localRetention !== USE_TOTAL_RETENTION && localRetention !== total) {
    const messagePrefix = `local.retention.${unit} is ${localRetention}`
    if (shorterLimit(localRetention, total) !== localRetention)
      return `${messagePrefix}: must be at most retention.${unit}, ${total}, or -2`
    if (values['remote.log.copy.disable'])
      return `${messagePrefix}: with remote.log.copy.disable=true it must equal retention.${unit}, ${total}, or be -2`
  }
  const lag = values[`remote.copy.lag.${unit}`]
  const limit = localLimit(values, unit)
  if (limit === NO_LIMIT || lag <= limit) return null
  return `remote.copy.lag.${unit} is ${lag}: must be at most the local retention, ${limit}`
}

function localLimit(values: TopicValues, unit: RetentionUnit): number {
  const total = values['cleanup.policy'].includes('delete') ? values[`retention.${unit}`] : NO_LIMIT
  return shorterLimit(values[`local.retention.${unit}`], total)
}

function copyLag(values: TopicValues, unit: RetentionUnit): number {
  const lag = shorterLimit(values[`remote.copy.lag.${unit}`], localLimit(values, unit))
  return lag === NO_LIMIT ? Number.POSITIVE_INFINITY : lag
}
