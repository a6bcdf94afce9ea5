// Tracks and reports the records that the source deleted before they were copied.
import type { MetadataImage } from '../../metadata/image.ts'
import type { MetadataRecord } from '../../metadata/records.ts'
import { expectedRetention, limitsOf } from '../../replica/bounds/limits.ts'
import type { SourceLog } from '../../rpc/mirror/copy-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import { type MirrorContext, topicsOf } from '../context.ts'

type Range = NonNullable<SourceLog['missed']>

/**
 * Extends the `missed` range by the offsets that the copy skips: a log that ends at 100 and continues at 150 misses 100
 * to 149. The offsets below the copy's very first fetch do not count. Returns `missed` itself if it is unchanged.
 */
export function withSkippedOffsets(missed: Range | undefined, logEndOffset: number, fetchOffset: number): Range {
  const startOffset = logEndOffset === 0 ? fetchOffset : 0
  const range = missed ?? { fromOffset: startOffset, untilOffset: startOffset }
  const firstOffset = Math.max(logEndOffset, range.untilOffset)
  if (fetchOffset <= firstOffset) return range
  return { fromOffset: range.fromOffset < range.untilOffset ? range.fromOffset : firstOffset, untilOffset: fetchOffset }
}

export function missedRecordProblems({ image, settingsOf }: MirrorContext, link: string): MirrorProblem[] {
  return topicsOf(image, link).flatMap(topic => {
    const { id, name: subject } = topic
    const [first, ...others] = affectedPartitions(image, id).toSorted((a, b) => a.index - b.index)
    if (first === undefined) return []
    // Kafka Streams deletes these records as soon as it has processed them, so no consumer misses them.
    const { retentionMs, retentionBytes } = expectedRetention(limitsOf(topic, first.index), settingsOf(topic))
    if (subject.endsWith('-repartition') && retentionMs < 0 && retentionBytes < 0) return []
    const suffix = others.length === 0 ? '' : ` (${others.length + 1} partitions are affected)`
    const message =
      `the source deleted records of partition ${first.index} between offsets ${first.fromOffset} and ` +
      `${first.untilOffset - 1} before they were copied${suffix}, so consumers of this cluster never receive them. ` +
      `Raise the source's retention or the mirror's throttle, and run \`streambus mirror acknowledge ${link}\``
    return [{ kind: 'records-missed', subject, message }]
  })
}

/** The records that clear a mirror's `records-missed` problems. */
export function acknowledgementRecords(image: MetadataImage, link: string): MetadataRecord[] {
  return topicsOf(image, link).flatMap(({ id: topicId }) =>
    affectedPartitions(image, topicId).map(({ index, source, untilOffset }): MetadataRecord => {
      const missed = { fromOffset: untilOffset, untilOffset }
      return { type: 'mirror-partition', topicId, index, source: { ...source, missed } }
    })
  )
}

function affectedPartitions(image: MetadataImage, topicId: string): (Range & { index: number; source: SourceLog })[] {
  const partitions = []
  for (const [index, source] of image.mirrors.sourceLogs.get(topicId) ?? [])
    if (source.missed && source.missed.fromOffset < source.missed.untilOffset)
      partitions.push({ ...source.missed, index, source })
  return partitions
}
