// Normalizes the value of a dynamic setting before it is stored.
import { GROUP_CONFIGS, isGroupConfigName } from './group-schema.ts'
import { isSettingName, SETTINGS } from './schema.ts'
import type { Setting } from './setting.ts'
import { isTopicSettingName, TOPIC_SETTINGS } from './topic-schema.ts'

/** Normalizes a value before it is stored, such as COMPACT to compact, so that every broker version can parse it. */
export function storedText(resource: 'topic' | 'broker' | 'group', name: string, text: string): string {
  const setting = settingOf(resource, name)
  if (setting?.kind !== 'enum' && setting?.kind !== 'list') return text
  const parsed = setting.parse(text)
  return 'value' in parsed ? (setting.format(parsed.value) ?? text) : text
}

function settingOf(resource: 'topic' | 'broker' | 'group', name: string): Setting<unknown> | null {
  if (resource === 'broker') return isSettingName(name) ? SETTINGS[name] : null
  if (resource === 'group') return isGroupConfigName(name) ? GROUP_CONFIGS[name].setting : null
  return isTopicSettingName(name) ? TOPIC_SETTINGS[name].setting : null
}
