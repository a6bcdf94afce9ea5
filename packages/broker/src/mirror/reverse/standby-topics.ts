// The standby's side of a reversal: describes where the copies of its topics ended.
import type { ReverseMirrorRequest } from '@streambus/protocol'
import { HEADER_BYTES, LEADER_EPOCH_AT, readBaseOffset } from '@streambus/protocol/records'
import type { TopicImage } from '../../metadata/records.ts'
import { unwrap } from '../../partition-access/partition-access.ts'
import { expectedRetention, followsLogStart, limitsOf } from '../../replica/bounds/limits.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorContext } from '../context.ts'
import { sourceEpochAt } from '../copy/source-epochs.ts'
import { topicSelector } from '../link/topics.ts'

/** A record that expires this soon counts as expired, because the clocks of the two clusters may differ. */
const EXPIRY_MARGIN_MS = 60_000
/** A reversal this soon after a checked promotion is treated as part of a planned switch. */
const SWITCH_MS_MAX = 60_000

export type StandbyTopic = ReverseMirrorRequest['topics'][number]

/** Describes the mirror's topics, and the other topics that its reverse will copy. Rejects with DataAccessError. */
export async function describeTopics(context: MirrorContext, link: MirrorLink): Promise<StandbyTopic[]> {
  // The reverse mirror also copies a promoted topic that was deleted and created again.
  const isSelected = topicSelector({ ...link, releasedTopics: [] })
  const topics: StandbyTopic[] = []
  for (const topic of Array.from(context.image.topics())) {
    const { name, id: topicId, mirror } = topic
    const copy = mirror?.link === link.name ? mirror : undefined
    if (copy === undefined && !isSelected(name)) continue
    const { sourceTopicId = '', state = '', promotion } = copy ?? {}
    const endOffsets = state === 'promoted' ? (promotion?.endOffsets ?? []) : []
    const partitions = await Promise.all(
      endOffsets.map(async (endOffset, index) => {
        const epochs = context.image.mirrors.sourceLogs.get(topicId)?.get(index)?.epochs ?? []
        const leaderEpoch = await epochBefore(context, { name }, index, endOffset)
        const localEpoch = leaderEpoch < 0 ? Number.POSITIVE_INFINITY : leaderEpoch
        // A protected copy keeps records that the primary has deleted, which must not stop a planned switch.
        const comparesLogStart = promotion?.isForced === true || followsLogStart(limitsOf(topic, index))
        const retainedOffset = comparesLogStart ? await firstRetained(context, topic, index) : -1
        return { endOffset, leaderEpoch, retainedOffset, sourceEpoch: sourceEpochAt(epochs, endOffset - 1, localEpoch) }
      })
    )
    const { isForced = false, atMs = -1, groups = [] } = promotion ?? {}
    topics.push({ name, topicId, sourceTopicId, state, isForced, promotedMs: Math.floor(atMs), partitions, groups })
  }
  return topics
}

/** The first offset that has not expired by `retention.ms`, or −1. Rejects with DataAccessError. */
async function firstRetained(
  { data, clock, settingsOf }: MirrorContext,
  topic: TopicImage,
  index: number
): Promise<number> {
  const { retentionMs } = expectedRetention(limitsOf(topic, index), settingsOf(topic))
  const nowMs = Math.floor(clock.wallMs())
  const promotion = topic.mirror?.promotion
  // A switch has just applied the primary's log start, so it needs no search by time, which may read the object store.
  const isSwitch = promotion?.isForced === false && nowMs - promotion.atMs < SWITCH_MS_MAX
  const timestamp = retentionMs < 0 || isSwitch ? null : Math.max(0, nowMs - retentionMs + EXPIRY_MARGIN_MS)
  const [offsets] = await data.reader.offsets({ topic: topic.name, partitions: [index], timestamp })
  const { logStartOffset, timestampOffset } = unwrap(offsets)
  return timestamp === null ? logStartOffset : (timestampOffset ?? -1)
}

/** The leader epoch of the record before `offset`, or −1 if that record is gone. Rejects with DataAccessError. */
export async function epochBefore(
  { data }: MirrorContext,
  { name: topic }: Pick<TopicImage, 'name'>,
  partition: number,
  offset: number
): Promise<number> {
  if (offset === 0) return -1
  const { batches } = await data.reader.read({ topic, partition, fromOffset: offset - 1, isReadCommitted: false })
  const header = Buffer.from(batches.subarray(0, HEADER_BYTES))
  return header.length > 0 && readBaseOffset(header, 0) < offset ? header.readInt32BE(LEADER_EPOCH_AT) : -1
}
