// Which changes of a job queue must wait, because a mirror would replace them with the state of its source.
import { patternOfSetting } from '../config/name-pattern.ts'
import type { MetadataImage, TopicImage } from './image.ts'
import { isReadOnly } from './mirror-table.ts'

/** Why the group's jobs cannot be cancelled or moved yet; null if they can. */
export function progressRejection(
  { mirrors }: Pick<MetadataImage, 'mirrors'>,
  topic: TopicImage,
  groupId: string
): string | null {
  const link = isReadOnly(topic) ? mirrors.links.get(topic.mirror?.link ?? '') : undefined
  if (link === undefined || mirrors.movedGroups.get(link.name)?.has(groupId) === true) return null
  return patternOfSetting(link.groups).matches(groupId) ? rejection(topic) : null
}

/** Why the topic's schedules cannot be changed yet; null if they can. They stay with the topic if the group moves. */
export function scheduleRejection(topic: TopicImage): string | null {
  return isReadOnly(topic) && (topic.cut?.queues !== undefined || topic.mirror?.state === 'demoted')
    ? rejection(topic)
    : null
}

function rejection({ name, mirror }: TopicImage): string {
  return `the queue in topic ${name} belongs to another cluster; see streambus mirror status ${mirror?.link}`
}
