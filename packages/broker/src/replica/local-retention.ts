// The retention limits that apply to a replica.

import type { RetentionLimits } from '@streambus/storage-log'
import type { TopicSettings } from '../config/topic.ts'

export function localRetention({ tiering, log }: TopicSettings): RetentionLimits {
  return tiering?.local ?? log
}

/** Whether either retention limit is lower than before. −1 means no limit. */
export function isRetentionShorter(settings: RetentionLimits, oldSettings: RetentionLimits): boolean {
  const isLess = (limit: number, oldLimit: number): boolean => limit >= 0 && (oldLimit < 0 || limit < oldLimit)
  return (
    isLess(settings.retentionMs, oldSettings.retentionMs) || isLess(settings.retentionBytes, oldSettings.retentionBytes)
  )
}
