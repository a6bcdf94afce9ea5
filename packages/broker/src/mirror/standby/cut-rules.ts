// Decides whether this cluster has an exact copy of a cut, and derives the records that store the cut.
import { isDeepStrictEqual } from 'node:util'
import type { MetadataImage, TopicImage } from '../../metadata/image.ts'
import type { MetadataRecord } from '../../metadata/records.ts'
import type { PartitionProgress } from '../../rpc/mirror/copy-shapes.ts'
import type { SourceTopicCut } from './source-cut.ts'

type Image = Pick<MetadataImage, 'topicById' | 'mirrors'>
type Progress = Pick<PartitionProgress, 'highWatermark' | 'consistentOffset' | 'confirmedAgeMs'>

export interface CutBlocker {
  /** More copying cannot complete the cut. */
  readonly isPermanent: boolean
  readonly reason: string
}

/** Why a cut cannot be stored now, or null if it can. */
export function findBlocker(
  image: Image,
  cuts: readonly SourceTopicCut[],
  progressOf: (topicId: string, index: number) => Progress | undefined,
  cutAgeMs = 0
): CutBlocker | null {
  let blocker: CutBlocker | null = null
  for (const [topic, { cut, leaderEpochs }] of mirroringTopics(image, cuts)) {
    for (const [index, endOffset] of cut.endOffsets.entries()) {
      const name = `${topic.name}-${index}`
      const storedOffset = topic.cut?.endOffsets[index] ?? 0
      // An earlier cut has verified these records, so the partition may even be offline.
      if (endOffset === storedOffset) continue
      const { epochs = [], missed } = image.mirrors.sourceLogs.get(topic.id)?.get(index) ?? {}
      const { highWatermark = 0, consistentOffset = null, confirmedAgeMs = 0 } = progressOf(topic.id, index) ?? {}
      const cutEpoch = leaderEpochs[index] as number
      const isRewritten = epochs.some(({ epoch, offset }) => epoch > cutEpoch && offset < endOffset)
      // The copy has records of an earlier leader that the cut's leader lacks, and has not detected that yet.
      const isDiverged = highWatermark > endOffset && (epochs.at(-1)?.epoch ?? cutEpoch) < cutEpoch
      if (isRewritten || isDiverged || endOffset < storedOffset)
        return { isPermanent: true, reason: `the source has truncated ${name}` }
      const hasSkipped = (missed?.untilOffset ?? 0) > Math.max(storedOffset, cut.startOffsets[index] ?? 0)
      if (hasSkipped || (consistentOffset !== null && consistentOffset > endOffset))
        return { isPermanent: true, reason: `the source removed records of ${name} before they were copied` }
      if (consistentOffset === null || highWatermark < endOffset)
        blocker ??= { isPermanent: false, reason: `the copy of ${name} has not caught up` }
      // Equal offsets and epochs do not prove equal records, because the source may have been restored from a snapshot.
      // So a Fetch response must have confirmed the copy since the cut was taken.
      if (confirmedAgeMs > cutAgeMs)
        blocker ??= { isPermanent: false, reason: `the copy of ${name} has not been compared with the source yet` }
    }
  }
  return blocker
}

/** One record for each topic whose part of the cut has changed. */
export function cutRecords(image: Image, cuts: readonly SourceTopicCut[]): MetadataRecord[] {
  return mirroringTopics(image, cuts).flatMap(([topic, source]) => {
    // A restarted source leader may briefly report a lower last stable offset.
    const stableOffsets = source.cut.stableOffsets.map((offset, i) =>
      Math.max(offset, topic.cut?.stableOffsets[i] ?? 0)
    )
    const cut = { ...source.cut, stableOffsets }
    return isDeepStrictEqual(cut, topic.cut) ? [] : [{ type: 'mirror-cut', topicId: topic.id, cut }]
  })
}

/** False until the first cut with this topic is stored. */
export function isInCut({ cut }: TopicImage): boolean {
  return cut !== undefined && cut.endOffsets.length > 0
}

/** A topic that has failed, or whose promotion has begun, keeps its stored cut. */
function mirroringTopics(image: Image, cuts: readonly SourceTopicCut[]): (readonly [TopicImage, SourceTopicCut])[] {
  return cuts.flatMap(cut => {
    const topic = image.topicById(cut.topicId)
    return topic?.mirror?.state === 'mirroring' ? [[topic, cut] as const] : []
  })
}
