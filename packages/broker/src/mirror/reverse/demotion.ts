// Fences the primary's topics for a reversal, and releases them when a switch is cancelled.
import { type ApiError, apiError } from '../../controller/command-queue.ts'
import type { MetadataImage, TopicImage } from '../../metadata/image.ts'
import { isReadOnly } from '../../metadata/mirror-table.ts'
import type { MetadataRecord } from '../../metadata/records.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import { command } from '../blockers.ts'
import { type MirroredTopic, topicsOf } from '../context.ts'
import type { ProgressOf } from '../promotion/checks.ts'
import { newEpochRecords } from './rewind.ts'
import type { StandbyTopic } from './standby-topics.ts'

export function demotedTopics(image: MetadataImage, name: string): MirroredTopic[] {
  return topicsOf(image, name).filter(({ mirror }) => mirror.state === 'demoted')
}

/** Whether the mirror waits for a reversal to complete: it is paused, and has copied no topic. */
export function isReversing(image: MetadataImage, name: string): boolean {
  const isCopy = (topic: MirroredTopic): boolean => isReadOnly(topic) && topic.mirror.state !== 'demoted'
  return image.mirrors.links.get(name)?.isPaused === true && !topicsOf(image, name).some(isCopy)
}

/** Whether the reverse mirror is running. A mirror of the same name that copies only other topics does not count. */
export function isReversed(
  image: MetadataImage,
  name: string,
  standbyClusterId: string,
  standbyTopics: readonly StandbyTopic[]
): boolean {
  const link = image.mirrors.links.get(name)
  if (link?.sourceClusterId !== standbyClusterId || link.isPromoted || isReversing(image, name)) return false
  return standbyTopics.every(standby => {
    const topic = image.topicByName(standby.name)
    return topic?.id !== standby.sourceTopicId || topic.mirror?.link === name
  })
}

/** Creates the paused reverse mirror, and demotes the topics whose names the standby has. */
export function demotionRecords(
  image: MetadataImage,
  link: MirrorLink,
  standbyTopics: readonly StandbyTopic[]
): MetadataRecord[] | ApiError {
  const { name } = link
  const current = image.mirrors.links.get(name)
  // The operator must choose the standby: if both clusters were promoted, nothing shows which promotion came later.
  if (current !== undefined && (current.sourceClusterId !== link.sourceClusterId || !isReversing(image, name))) {
    const remedy = `if that cluster is to become the standby, run ${command('-b PRIMARY mirror delete', name)}`
    return apiError('DUPLICATE_RESOURCE', `the source also has a mirror named ${name}: ${remedy}`)
  }
  // A deleted mirror of this name may have left read-only topics. The reverse mirror would treat them as its own
  // copies, and could then be neither completed nor deleted.
  const orphan = current === undefined ? topicsOf(image, name).find(isReadOnly) : undefined
  if (orphan !== undefined) {
    const remedy = `delete the topic there, or make it writable with ${command('-b PRIMARY mirror promote --force', name)}`
    return apiError(
      'POLICY_VIOLATION',
      `the source has topic ${orphan.name} of a deleted mirror named ${name}: ${remedy}`
    )
  }
  const records: MetadataRecord[] = current ? [] : [{ type: 'mirror-link', name, link: { ...link, isPaused: true } }]
  // A topic that an earlier mirror of this name has promoted would count as a promoted topic of the new one.
  const promotedTopics = topicsOf(image, name).filter(({ mirror }) => mirror.state === 'promoted')
  for (const topic of promotedTopics) records.push(releaseRecord(topic))
  for (const { name: topicName, topicId: sourceTopicId } of standbyTopics) {
    const topic = image.topicByName(topicName)
    if (topic === undefined || (topic.mirror?.link === name && topic.mirror.state === 'demoted')) continue
    if (isReadOnly(topic)) {
      const other = topic.mirror?.link
      const remedy = `promote it with ${command(`-b PRIMARY mirror promote ${other} --topics`, topicName)}`
      return apiError('POLICY_VIOLATION', `the source copies ${topicName} with mirror ${other}: ${remedy}`)
    }
    const mirror = { link: name, sourceTopicId, state: 'demoted', failure: null, promotion: null } as const
    // A leader that reports the new leader epoch has seen the demotion.
    records.push({ type: 'mirror-topic', topicId: topic.id, mirror }, ...newEpochRecords(topic))
  }
  return records
}

/** Why the logs of demoted topics may still change, or null if they are final. */
export function unsettledReason(topics: readonly TopicImage[], progressOf: ProgressOf): string | null {
  for (const { id, name, partitions } of topics) {
    for (const { index, leaderEpoch } of partitions) {
      const progress = progressOf(id, index)
      const subject = `partition ${name}-${index} of the source`
      if (progress?.leaderEpoch !== leaderEpoch) return `${subject} has no reachable leader; start its brokers`
      if (progress.hasOpenTransaction)
        return `${subject} has an open transaction; end it, or raise --wait beyond its timeout`
      if (progress.highWatermark < progress.logEndOffset)
        return `${subject} has records that are not committed yet; start the brokers of its replicas`
    }
  }
  return null
}

export function releaseRecord({ id }: TopicImage): MetadataRecord {
  return { type: 'mirror-topic', topicId: id, mirror: null }
}
