// The offsets at which a standby's stored cut limits one partition. A forced failover removes the records beyond it.
import type { MetadataImage, TopicImage } from '../metadata/image.ts'
import { followsLogStart, type MirrorFields } from '../metadata/mirror-table.ts'

export interface PartitionCut {
  /** The mirror follows the source's log start only this far, because the cut's groups may need later records. */
  readonly startOffset: number
  readonly stableOffset: number
  readonly endOffset: number
}

/** Null if no cut limits the partition. */
export function partitionCut({ mirror, cut }: MirrorFields, index: number): PartitionCut | null {
  if (cut === undefined || mirror === undefined || mirror.state === 'promoted' || mirror.state === 'demoted')
    return null
  return {
    startOffset: cut.startOffsets[index] ?? 0,
    stableOffset: cut.stableOffsets[index] ?? 0,
    endOffset: cut.endOffsets[index] ?? 0
  }
}

/**
 * The offset below which a standby must delete its records, even without contact to the source: the copy has skipped
 * later offsets, which may have had their tombstones or commit markers. 0 if the operator has stopped deletions.
 */
export function requiredLogStart({ mirrors }: MetadataImage, topic: TopicImage, index: number): number {
  const cut = partitionCut(topic, index)
  if (cut === null || !followsLogStart(topic.configs)) return 0
  const skippedOffset = mirrors.sourceLogs.get(topic.id)?.get(index)?.missed?.untilOffset ?? 0
  // A checked promotion keeps the records beyond the stored cut.
  return topic.mirror?.promotion?.isForced === false ? skippedOffset : Math.min(skippedOffset, cut.startOffset)
}

/** The brokers that may store a standby's next cut, by becoming the active controller. Empty without a standby. */
export function standbyBrokerIds({ mirrors, brokers }: MetadataImage): number[] {
  if (![...mirrors.links.values()].some(({ isStandby, isPromoted }) => isStandby && !isPromoted)) return []
  return [...brokers.values()].filter(({ isFenced }) => !isFenced).map(({ nodeId }) => nodeId)
}
