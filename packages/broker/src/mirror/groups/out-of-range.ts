// Recognizes the offsets at the source that no copy can reach, because the source itself has no such record.
import type { PartitionOffset } from '@streambus/client'
import type { MetadataImage } from '../../metadata/image.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import { sourceCommand } from '../blockers.ts'
import type { SourceEnds } from '../promotion/source-ends.ts'
import type { SourceGroup } from './source-groups.ts'

/** The source's offsets in the topics that were requested. A topic that the source lacks is null. */
export type KnownEnds = ReadonlyMap<string, ReturnType<SourceEnds['get']> | null>

/**
 * The offsets with which the group continues in this cluster. At the source, a consumer beyond the end of a partition
 * applies `auto.offset.reset`, so it gets no offset here. The end offset would make it skip records with `earliest`.
 * A share group does continue at the end, except on a standby, which imports only the offsets of its cuts.
 */
export function offsetsInRange(
  image: MetadataImage,
  link: MirrorLink,
  { offsets, isShareGroup }: SourceGroup,
  ends: KnownEnds
): PartitionOffset[] {
  return offsets.flatMap(each => {
    if (ends.get(each.topic) === null) return []
    const end = exceededEnd(image, each, ends)
    if (end === undefined) return [each]
    return isShareGroup && !link.isStandby && end !== null ? [{ ...each, offset: end }] : []
  })
}

/** Warns of a consumer group's first offset that is beyond the source's end. The warning blocks nothing. */
export function outOfRangeWarnings(
  image: MetadataImage,
  link: MirrorLink,
  { groupId, offsets, isShareGroup }: SourceGroup,
  ends: KnownEnds
): MirrorProblem[] {
  const first = offsets.find(each => typeof exceededEnd(image, each, ends) === 'number')
  if (first === undefined || isShareGroup) return []
  const { topic, partition, offset } = first
  const reset = sourceCommand(link, `group reset-offsets --topic ${topic}:${partition} --to-latest --execute`, groupId)
  const message =
    `offset ${offset} in partition ${partition} of ${topic} is beyond the source's end, and is not imported. ` +
    `The group continues at its last imported offset, or by auto.offset.reset; to continue at the end, run ${reset}`
  return [{ kind: 'offset-out-of-range', subject: groupId, message }]
}

/** The source's end offset, if `offset` is beyond it. Null if the source lacks the partition; otherwise undefined. */
function exceededEnd(
  image: MetadataImage,
  { topic, partition, offset }: PartitionOffset,
  ends: KnownEnds
): number | null | undefined {
  const source = ends.get(topic)
  // An offset in a re-created topic waits for the new copy.
  if (source == null || source.id !== image.topicByName(topic)?.mirror?.sourceTopicId) return undefined
  if (partition >= source.endOffsets.length) return null
  const end = source.endOffsets[partition] ?? Infinity
  return offset > end ? end : undefined
}
