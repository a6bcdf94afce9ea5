// Which groups and topics a mirror selects.
import { patternOfSetting } from '../../config/name-pattern.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import { topicsOf } from '../context.ts'
import { topicSelector } from '../link/topics.ts'

type Selector = Record<'hasGroup' | 'hasTopic', (name: string) => boolean>

/** Compiling the patterns is too slow to repeat for each offset commit. */
const selectors = new WeakMap<MirrorLink, Selector>()

export function selectorOf(link: MirrorLink): Selector {
  const cached = selectors.get(link)
  if (cached !== undefined) return cached
  const groups = patternOfSetting(link.groups)
  const selector: Selector = { hasGroup: groupId => groups.matches(groupId), hasTopic: topicSelector(link) }
  selectors.set(link, selector)
  return selector
}

/** False after a promotion, and during a switch, in which the groups still belong to this cluster. */
export function followsGroups(image: MetadataImage, link: MirrorLink): boolean {
  const isSwitching = link.isPaused && topicsOf(image, link.name).some(({ mirror }) => mirror.state === 'demoted')
  return !link.isPromoted && !isSwitching
}

/** Whether the mirror selects a topic that it has not created yet. */
export function isAwaited(image: MetadataImage, link: MirrorLink, topic: string): boolean {
  return image.topicByName(topic) === undefined && selectorOf(link).hasTopic(topic)
}
