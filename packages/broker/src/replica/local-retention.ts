// The retention limits that apply to a replica.

import type { RetentionLimits } from '@streambus/storage-log'
import type { TopicSettings } from '../config/topic.ts'
import type { TopicImage } from '../metadata/image.ts'
import { followsLogStart, isReadOnly } from '../metadata/mirror-table.ts'
import type { RemoteLog } from '../metadata/remote-table.ts'
import { partitionCut } from './partition-cut.ts'

/**
 * The offset below which retention may delete records. A mirrored topic's settings may be stale, so it keeps the
 * records that its source has: those of a standby's stored cut, or those from `Replica.sourceLogStart` on.
 */
export function retentionEnd(topic: TopicImage, index: number): number | 'source' {
  if (!isReadOnly(topic)) return Number.POSITIVE_INFINITY
  return followsLogStart(topic.configs) ? 0 : (partitionCut(topic, index)?.startOffset ?? 'source')
}

/** A partition stays tiered after tiering is turned off, for as long as it has remote segments. */
export function isTiered({ tiering }: TopicSettings, remote: RemoteLog | null | undefined): boolean {
  return tiering !== null || (remote?.segments.length ?? 0) > 0
}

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
