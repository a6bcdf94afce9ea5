// Provides the current settings of the running broker to the requests that show or change them.
import {
  type DescribedSetting,
  describeBroker,
  describeGroup,
  describeTopic,
  describeTopicDefaults,
  overridesProblem
} from '../config/describe.ts'
import { ConfigSource, type DynamicLayers, dynamicLayers, effectiveValues } from '../config/dynamic.ts'
import { groupConfigsProblem } from '../config/group.ts'
import type { Config } from '../config/load.ts'
import type { MetadataImage, TopicImage } from '../metadata/image.ts'
import { defaultMinInSync, MIN_IN_SYNC, minInSyncOfTopic, replicationFactorOf } from '../metadata/min-in-sync.ts'
import type { ConfigCatalogue } from './config-catalogue.ts'
import { deadLetterSettingProblem } from './dead-letter-setting.ts'

/** Describes and validates settings for the admin APIs: the static configuration, overridden by the image. */
export function currentConfigs(options: { readonly config: Config; readonly image: MetadataImage }): ConfigCatalogue {
  const { config, image } = options
  const layers = (): DynamicLayers => dynamicLayers(config, image)
  let described = layers()
  let defaults = describeTopicDefaults(config, described)
  // A change of dynamic settings replaces the maps of the image; until then all topics share one description.
  const topicDefaults = (): readonly DescribedSetting[] => {
    const now = layers()
    if (now.broker === described.broker && now.clusterDefault === described.clusterDefault) return defaults
    described = now
    defaults = describeTopicDefaults(config, now)
    return defaults
  }
  /** The default of min.insync.replicas depends on the topic's replication factor. */
  const defaultsOf = (topic: TopicImage): readonly DescribedSetting[] =>
    topicDefaults().map(row => (row.name === MIN_IN_SYNC ? inheritedMinInSync(row, topic) : row))
  return {
    describeTopic: (overrides, topic) =>
      describeTopic(topic === undefined ? topicDefaults() : defaultsOf(topic), overrides),
    describeBroker: () => describeBroker(config, layers()),
    describeGroup: overrides => describeGroup(config, layers(), overrides),
    problem(resource, overrides, changes = overrides) {
      if (resource !== 'group') return overridesProblem(resource, overrides)
      const broker = effectiveValues(config, layers())
      return groupConfigsProblem(overrides, broker) ?? deadLetterSettingProblem(changes, broker, image)
    }
  }
}

/** `row`: the broker's setting. */
function inheritedMinInSync(row: DescribedSetting, topic: TopicImage): DescribedSetting {
  const brokerValue = row.source === ConfigSource.default ? null : Number(row.value)
  const setting = topic.automatic?.has(MIN_IN_SYNC) === true ? minInSyncOfTopic(topic, brokerValue) : brokerValue
  const replicationFactor = topic.partitions.reduce(
    (count, partition) => Math.max(count, replicationFactorOf(partition)),
    0
  )
  const value = String(setting ?? defaultMinInSync(replicationFactor))
  const source = ConfigSource.default
  return value === row.value ? row : { ...row, value, source, synonyms: [{ name: row.name, value, source }] }
}
