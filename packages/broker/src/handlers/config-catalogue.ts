// Interface through which request handlers read and check settings.
import type { DescribedSetting } from '../config/describe.ts'
import type { TopicImage } from '../metadata/image.ts'
import type { ConfigResource } from '../metadata/records.ts'

/** Kafka's `ConfigType` code of strings. */
export const STRING_TYPE = 2

/** Kafka's `ConfigType` code of lists, the only type that can be appended to. */
export const LIST_TYPE = 7

/** What the admin handlers need to know of settings: every key there is, and what may be set. */
export interface ConfigCatalogue {
  /** Every topic setting, in force for a topic with these settings of its own. `topic`: for computed defaults. */
  describeTopic(own: ReadonlyMap<string, string>, topic?: TopicImage): readonly DescribedSetting[]
  /** Every setting of this broker. */
  describeBroker(): readonly DescribedSetting[]
  /** Every setting that a group may have of its own, in force for one with these. */
  describeGroup(own: ReadonlyMap<string, string>): readonly DescribedSetting[]
  /**
   * Why a topic, a broker or a group cannot have exactly these settings of its own; null when it can. Names key, value
   * and what is allowed. Unknown keys and, for brokers, keys that are read only at start are problems. `changes`: the
   * entries of `own` that are being set; default: all.
   */
  problem(
    resource: ConfigResource,
    own: ReadonlyMap<string, string>,
    changes?: ReadonlyMap<string, string>
  ): string | null
}

/** Every setting of a resource that has these of its own. */
export function rowsOf(
  configs: ConfigCatalogue,
  resource: ConfigResource,
  own: ReadonlyMap<string, string>
): readonly DescribedSetting[] {
  switch (resource) {
    case 'topic':
      return configs.describeTopic(own)
    case 'group':
      return configs.describeGroup(own)
    case 'broker':
      return configs.describeBroker()
  }
}
