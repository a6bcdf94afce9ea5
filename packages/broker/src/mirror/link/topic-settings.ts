// Derives the settings of a mirrored topic from those of the source's topic.
import { type Configs, THROTTLE_CONFIG } from '@streambus/admin'
import { canonicalValue } from '../../config/canonical.ts'
import { followsSource, RECORD_SETTINGS, TIERING_SETTING } from '../../config/mirrored-settings.ts'
import type { ConfigValues } from '../../config/schema.ts'
import { LONG_MAX } from '../../config/setting.ts'
import {
  LEGACY_TIMESTAMP_LIMIT,
  TIMESTAMP_LIMITS,
  topicConfigProblem,
  topicValues,
  validateTopicConfigs
} from '../../config/topic.ts'
import { inheritedValue, isTopicSettingName, TOPIC_SETTINGS } from '../../config/topic-schema.ts'
import { tieringProblem } from '../../config/topic-tiering.ts'
import { keepJobsProblem } from '../../controller/keep-jobs.ts'
import type { MetadataRecord, TopicImage } from '../../metadata/records.ts'

export interface CopiedSettings {
  readonly configs: ReadonlyMap<string, string>
  /** Why each other override of the source's topic is not copied. */
  readonly skipped: readonly string[]
}

export function copiedSettings(source: Configs, broker: ConfigValues, protocolVersion: number): CopiedSettings {
  const configs = new Map<string, string>()
  const skipped: string[] = []
  for (const [name, { value, isOwn }] of withoutLegacyLimit(source)) {
    if (value === null || THROTTLE_CONFIG.test(name)) continue
    if (isTopicSettingName(name) && RECORD_SETTINGS.has(name)) {
      // An invalid value is kept, and rejects the topic: this cluster's default could delete records.
      const parsed = TOPIC_SETTINGS[name].setting.parse(value)
      const isDefault =
        'value' in parsed && JSON.stringify(parsed.value) === JSON.stringify(inheritedValue(name, broker))
      if (isOwn || !isDefault) configs.set(name, canonicalValue(name, value))
    } else if (isOwn) {
      const reason = keepJobsProblem(name, protocolVersion) ?? skipReason(name, value, broker)
      if (reason === null) configs.set(name, value)
      else skipped.push(reason)
    }
  }
  return { configs, skipped }
}

/** Before Kafka 4.0, the legacy timestamp limit applies in each direction that has no limit of its own. */
function withoutLegacyLimit(source: Configs): Configs {
  const legacy = source.get(LEGACY_TIMESTAMP_LIMIT)
  if (legacy === undefined) return source
  const result = new Map(source)
  result.delete(LEGACY_TIMESTAMP_LIMIT)
  for (const name of TIMESTAMP_LIMITS)
    if (Number(source.get(name)?.value ?? LONG_MAX) >= LONG_MAX && !source.get(name)?.isOwn) result.set(name, legacy)
  return result
}

function skipReason(name: string, value: string, broker: ConfigValues): string | null {
  if (!isTopicSettingName(name)) return `${name} has no effect in StreamBus`
  if (TIERING_SETTING.test(name) && broker['remote.storage.url'] === '')
    return `${name} needs remote.storage.url; without it, all records are stored on the brokers' disks`
  return topicConfigProblem(name, value)
}

/** The records that give a topic those of `configs` that follow the source, or why the result would be invalid. */
export function settingRecords(
  topic: TopicImage,
  configs: ReadonlyMap<string, string>,
  broker: ConfigValues
): MetadataRecord[] | string {
  const result = new Map([
    ...[...topic.configs].filter(([key]) => !followsSource(key)),
    ...[...configs].filter(([key]) => followsSource(key))
  ])
  const keys = [...new Set([...topic.configs.keys(), ...result.keys()])]
  const records = keys
    .filter(key => topic.configs.get(key) !== result.get(key))
    .map(key => ({ type: 'config', resource: 'topic', name: topic.name, key, value: result.get(key) ?? null }) as const)
  if (records.length === 0) return []
  return validateTopicConfigs(result)[0]?.message ?? tieringProblem(topicValues(result, broker), null) ?? records
}
