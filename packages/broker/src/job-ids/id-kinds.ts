// The two kinds of ids by which a leader drops duplicates, and what a topic needs for them.
import { IDEMPOTENCY_KEY_HEADER, JOB_ID_HEADER, JOB_ID_WINDOW_SETTING } from '@streambus/protocol'
import type { TopicSettings } from '../config/topic.ts'
import { expectedRetention } from '../replica/bounds/limits.ts'
import type { Replica } from '../replica/replica.ts'

export interface IdKind {
  /** The name in messages. */
  readonly noun: string
  readonly header: string
  readonly windowSetting: string
  windowMsOf(settings: TopicSettings): number
}

export const JOB_IDS: IdKind = {
  noun: 'job id',
  header: JOB_ID_HEADER,
  windowSetting: JOB_ID_WINDOW_SETTING,
  windowMsOf: settings => settings.jobIds.windowMs
}

/** They have a short window of their own, because a new leader reads the whole window, and HTTP rates are high. */
export const IDEMPOTENCY_KEYS: IdKind = {
  noun: 'idempotency key',
  header: IDEMPOTENCY_KEY_HEADER,
  windowSetting: 'streambus.idempotency.window.ms',
  windowMsOf: settings => settings.idempotencyWindowMs
}

/** The log is the only store of ids, so it must keep its records for the whole window. */
export function windowProblem(kind: IdKind, { settings, limits }: Pick<Replica, 'settings' | 'limits'>): string | null {
  const { log, isCompacted } = settings
  const windowMs = kind.windowMsOf(settings)
  const { retentionMs } = expectedRetention(limits, { log })
  const isDeletedEarly = retentionMs >= 0 && retentionMs < windowMs
  if (!isDeletedEarly && !(isCompacted && log.minCompactionLagMs < windowMs)) return null
  const setting = isDeletedEarly ? 'retention.ms' : 'min.compaction.lag.ms'
  const subject = `${kind === JOB_IDS ? 'a' : 'an'} ${kind.noun}`
  const reason = `the topic may delete ${subject} within the deduplication window of ${windowMs} ms`
  return `${reason}; raise its ${setting} to that, or lower its ${kind.windowSetting}`
}
