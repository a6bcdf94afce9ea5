// Converts a setting's value to the spelling that DescribeConfigs returns, so that tools can compare values.
import { GROUP_CONFIGS, isGroupConfigName } from './group-schema.ts'
import { isSettingName, SETTINGS } from './schema.ts'
import type { Setting } from './setting.ts'
import { IGNORED_TOPIC_SETTINGS, isTopicSettingName, TOPIC_SETTINGS } from './topic-schema.ts'

/** `Compact, DELETE` becomes `compact,delete`. An invalid value, or one of an unknown setting, is unchanged. */
export function canonicalValue(name: string, text: string): string {
  const setting = settingOf(name)
  if (setting === undefined) return text
  const parsed = setting.parse(text)
  return 'value' in parsed ? (setting.format(parsed.value) ?? text) : text
}

/** A name that both topics and brokers have, such as compression.type, has the same type in both. */
function settingOf(name: string): Setting<unknown> | undefined {
  if (isTopicSettingName(name)) return TOPIC_SETTINGS[name].setting
  if (isGroupConfigName(name)) return GROUP_CONFIGS[name].setting
  return isSettingName(name) ? SETTINGS[name] : IGNORED_TOPIC_SETTINGS.get(name)
}
