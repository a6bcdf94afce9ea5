// Interface through which request handlers read and check settings.
import type { DescribedSetting } from '../config/describe.ts'
import type { TopicImage } from '../metadata/image.ts'
import type { ConfigResource } from '../metadata/records.ts'

/** Kafka's `ConfigType` code of strings. */
export const STRING_TYPE = 2

/** Kafka's `ConfigType` code of lists, the only type that can be appended to. */
export const LIST_TYPE = 7

/** Describes and validates settings. `overrides` are the dynamic settings that are stored for a resource. */
export interface ConfigCatalogue {
  /** The effective value of every topic setting. `topic` is needed for computed defaults. */
  describeTopic(overrides: ReadonlyMap<string, string>, topic?: TopicImage): readonly DescribedSetting[]
  /** Every setting of this broker. */
  describeBroker(): readonly DescribedSetting[]
  /** The effective value of every group setting. */
  describeGroup(overrides: ReadonlyMap<string, string>): readonly DescribedSetting[]
  /**
   * Validates the complete overrides of a resource, and returns null or a message with the key, its value and the
   * allowed values. Unknown keys and static broker settings are invalid. `changes` are the overrides that are being
   * set, by default all.
   */
  problem(
    resource: ConfigResource,
    overrides: ReadonlyMap<string, string>,
    changes?: ReadonlyMap<string, string>
  ): string | null
}

/** Describes every setting of a resource. */
export function describeSettings(
  configs: ConfigCatalogue,
  resource: ConfigResource,
  overrides: ReadonlyMap<string, string>
): readonly DescribedSetting[] {
  switch (resource) {
    case 'topic':
      return configs.describeTopic(overrides)
    case 'group':
      return configs.describeGroup(overrides)
    case 'broker':
      return configs.describeBroker()
  }
}
