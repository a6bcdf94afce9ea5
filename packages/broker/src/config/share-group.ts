// Converts the settings of a share group to the form that its coordinator and the partition leaders use.
import { groupValue } from './group.ts'
import { type OffsetReset, parseOffsetReset } from './offset-reset.ts'
import type { ConfigValues } from './schema.ts'

export interface ShareGroupSettings {
  readonly sessionTimeoutMs: number
  readonly heartbeatIntervalMs: number
  readonly lockDurationMs: number
  readonly deliveryCountLimit: number
  /** Locked records per partition. */
  readonly locksMax: number
  readonly isReadCommitted: boolean
  readonly isRenewEnabled: boolean
  readonly offsetReset: OffsetReset
  readonly deadLetterTopic: string | null
  /** Whether a dead letter contains the record's key, value and headers. */
  readonly copiesDeadLetters: boolean
  readonly backoffMs: number
  readonly backoffMaxMs: number
  readonly isKeyOrdered: boolean
  readonly isDelayEnabled: boolean
  /** Records per partition that wait for a delay or a retry. */
  readonly waitingMax: number
  /** Records per partition that wait for an earlier record of their key. */
  readonly blockedMax: number
}

/** A group's own settings over those of the broker. It parses every value, so callers cache the result. */
export function shareGroupSettings(own: ReadonlyMap<string, string>, broker: ConfigValues): ShareGroupSettings {
  const deadLetterTopic = groupValue('errors.deadletterqueue.topic.name', own, broker)
  return {
    sessionTimeoutMs: groupValue('share.session.timeout.ms', own, broker),
    heartbeatIntervalMs: groupValue('share.heartbeat.interval.ms', own, broker),
    lockDurationMs: groupValue('share.record.lock.duration.ms', own, broker),
    deliveryCountLimit: groupValue('share.delivery.count.limit', own, broker),
    locksMax: groupValue('share.partition.max.record.locks', own, broker),
    isReadCommitted: groupValue('share.isolation.level', own, broker) === 'read_committed',
    isRenewEnabled: groupValue('share.renew.acknowledge.enable', own, broker),
    offsetReset: parseOffsetReset(groupValue('share.auto.offset.reset', own, broker)) ?? 'latest',
    deadLetterTopic: deadLetterTopic === '' ? null : deadLetterTopic,
    copiesDeadLetters: groupValue('errors.deadletterqueue.copy.record.enable', own, broker),
    backoffMs: groupValue('share.retry.backoff.ms', own, broker),
    backoffMaxMs: groupValue('share.retry.backoff.max.ms', own, broker),
    isKeyOrdered: groupValue('share.key.ordering.enable', own, broker),
    isDelayEnabled: groupValue('share.delay.enable', own, broker),
    waitingMax: broker['group.share.partition.max.waiting.records'],
    blockedMax: broker['group.share.partition.max.blocked.records']
  }
}

/** Like `shareGroupSettings`, but it parses again only after a change. The metadata image changes `own` in place. */
export function cachedShareGroupSettings(): typeof shareGroupSettings {
  const cache = new WeakMap<object, { own: [string, string][]; broker: ConfigValues; settings: ShareGroupSettings }>()
  return (own, broker) => {
    const cached = cache.get(own)
    const isSame = cached?.broker === broker && cached.own.length === own.size
    if (isSame && cached.own.every(([name, value]) => own.get(name) === value)) return cached.settings
    const settings = shareGroupSettings(own, broker)
    cache.set(own, { own: [...own], broker, settings })
    return settings
  }
}
