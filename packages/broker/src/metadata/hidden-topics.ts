// Hides the topics that are being restored from clients, groups and backups. Replication and the controller see them.
import type { MetadataImage, TopicImage } from './image.ts'
import type { MetadataRecord } from './records.ts'

export function isHidden(topic: Pick<TopicImage, 'restoreId'> | undefined): boolean {
  return topic?.restoreId !== undefined
}

export function hiddenTopics(image: Pick<MetadataImage, 'topics'>): TopicImage[] {
  return [...image.topics()].filter(isHidden)
}

/** A live view of `image` in which hidden topics can neither be looked up nor listed. */
export function withoutHiddenTopics(image: MetadataImage): MetadataImage {
  const unlessHidden = (topic: TopicImage | undefined): TopicImage | undefined => (isHidden(topic) ? undefined : topic)
  const isOfHiddenTopic = (record: MetadataRecord): boolean => {
    if (record.type === 'config') return record.resource === 'topic' && isHidden(image.topicByName(record.name))
    if (record.type === 'topic') return isHidden(image.topicById(record.id))
    return 'topicId' in record && isHidden(image.topicById(record.topicId))
  }
  return withOverrides(image, {
    // Metadata reads this for every topic, which is too often to go through the Proxy.
    get brokers() {
      return image.brokers
    },
    topicByName: name => unlessHidden(image.topicByName(name)),
    topicById: id => unlessHidden(image.topicById(id)),
    topics: () => [...image.topics()].filter(topic => !isHidden(topic)),
    records: () => image.records().filter(record => !isOfHiddenTopic(record))
  })
}

/**
 * Unlike an object spread, keeps the getters, methods and later changes of `target`. Returns `overrides` with a Proxy
 * of `target` as its prototype, so only the inherited members pay for the Proxy.
 */
export function withOverrides<T extends object>(target: T, overrides: Partial<T>): T {
  const prototype = new Proxy(target, {
    get(_, key): unknown {
      const value: unknown = Reflect.get(target, key)
      return typeof value === 'function' ? value.bind(target) : value
    }
  })
  return Object.setPrototypeOf(overrides, prototype) as T
}
