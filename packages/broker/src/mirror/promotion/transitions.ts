// The metadata records that begin, complete and cancel a promotion.
import { assert, mark } from '@streambus/base'
import type { MetadataImage, TopicImage } from '../../metadata/image.ts'
import type { MetadataRecord } from '../../metadata/records.ts'
import type { TopicMirror } from '../../rpc/mirror/link-shapes.ts'
import type { Promotion } from '../../rpc/mirror/promotion-shapes.ts'
import { type MirroredTopic, topicsOf } from '../context.ts'
import { newEpochRecords } from '../reverse/rewind.ts'
import type { ProgressOf } from './checks.ts'

export type PromotingTopic = MirroredTopic & { readonly mirror: { readonly promotion: Promotion } }

export function isPromoting(topic: TopicImage): topic is PromotingTopic {
  return topic.mirror?.state === 'promoting'
}

/**
 * Whether a forced promotion of the whole mirror is in progress. Topics that are promoted already do not count, because
 * they may belong to an earlier mirror with this name.
 */
export function isEndingByForce(image: MetadataImage, name: string): boolean {
  return topicsOf(image, name)
    .filter(isPromoting)
    .some(({ mirror: { promotion } }) => promotion.isForced && promotion.endsMirror)
}

/** Stops the copy. A leader that reports the new leader epoch appends nothing more. */
export function beginRecords(topic: MirroredTopic, promotion: Promotion, hasNewEpochs: boolean): MetadataRecord[] {
  const record = stateRecord(topic, { state: 'promoting', failure: null, promotion })
  return hasNewEpochs ? [record] : [record, ...newEpochRecords(topic)]
}

/** Promotes a topic of a deleted mirror in one step: there is no copy to stop, and no source to watch. */
export function orphanRecords(topic: MirroredTopic): MetadataRecord[] {
  return promotedRecords(topic, null)
}

/** The end offset of each partition, or null until its current leader has committed its log and has no problem. */
export function finalEnds({ id, partitions }: PromotingTopic, progressOf: ProgressOf): (number | null)[] {
  return partitions.map(({ index, leader, leaderEpoch }) => {
    const progress = progressOf(id, index)
    if (leader < 0 || progress?.leaderEpoch !== leaderEpoch || progress.problem !== null) return null
    return progress.highWatermark === progress.logEndOffset ? progress.logEndOffset : null
  })
}

/**
 * Ends the promotions whose logs are final. The topics of a checked promotion become writable together or not at all.
 * A forced promotion proceeds topic by topic, so that an offline partition delays only its own topic.
 */
export function endRecords(
  image: MetadataImage,
  name: string,
  topics: readonly PromotingTopic[],
  progressOf: ProgressOf
): MetadataRecord[] {
  const records: MetadataRecord[] = []
  const promotedIds = new Set<string>()
  const units = Map.groupBy(topics, ({ id, mirror: { promotion } }) => (promotion.isForced ? id : promotion.atMs))
  for (const unit of units.values()) {
    const logs = unit.map(topic => ({ topic, ends: finalEnds(topic, progressOf) }))
    if (logs.some(({ topic, ends }) => differsFromChecked(topic.mirror.promotion, ends))) {
      mark('a promotion is cancelled because a log has changed since its checks')
      for (const topic of unit) records.push(stateRecord(topic, { state: 'mirroring', promotion: null }))
    } else if (logs.every(({ ends }) => !ends.includes(null))) {
      for (const { topic, ends } of logs) {
        const groups = topic.cut && { groups: topic.mirror.promotion.isForced ? topic.cut.groups : [] }
        records.push(...promotedRecords(topic, { ...topic.mirror.promotion, ...groups, endOffsets: ends as number[] }))
        promotedIds.add(topic.id)
      }
    }
  }
  const endsMirror = topics.some(({ mirror }) => mirror.promotion.endsMirror)
  return endsMirror ? [...records, ...endMirrorRecords(image, name, promotedIds)] : records
}

/** Marks the mirror as promoted if each of its topics is promoted or in `promotedIds`. */
export function endMirrorRecords(
  image: MetadataImage,
  name: string,
  promotedIds?: ReadonlySet<string>
): MetadataRecord[] {
  const link = image.mirrors.links.get(name)
  const isComplete = topicsOf(image, name).every(
    ({ id, mirror }) => mirror.state === 'promoted' || promotedIds?.has(id)
  )
  return link?.isPromoted === false && isComplete
    ? [{ type: 'mirror-link', name, link: { ...link, isPromoted: true } }]
    : []
}

function differsFromChecked({ isForced, endOffsets }: Promotion, ends: readonly (number | null)[]): boolean {
  return !isForced && ends.some((end, index) => end !== null && end !== endOffsets[index])
}

function promotedRecords(topic: MirroredTopic, promotion: Promotion | null): MetadataRecord[] {
  const record = stateRecord(topic, { state: 'promoted', failure: null, promotion })
  return topic.cut === undefined ? [record] : [record, { type: 'mirror-cut', topicId: topic.id, cut: null }]
}

function stateRecord({ id, mirror }: MirroredTopic, change: Partial<TopicMirror>): MetadataRecord {
  assert(mirror.state !== 'promoted', 'a completed promotion is neither repeated nor cancelled')
  return { type: 'mirror-topic', topicId: id, mirror: { ...mirror, ...change } }
}
