// The data of the settings reference: broker settings by subject, topic settings and group settings.
import { GROUP_CONFIG_NAMES, GROUP_CONFIGS, type GroupSetting } from './group-schema.ts'
import { SETTINGS_BY_SUBJECT } from './schema.ts'
import type { Setting, SettingKind } from './setting.ts'
import { TOPIC_SETTING_NAMES, TOPIC_SETTINGS } from './topic-schema.ts'

export interface ReferenceRow {
  readonly name: string
  readonly kind: SettingKind
  /** The default as it is written in a file, or null if the setting is unset by default. */
  readonly default: string | null
  /** A description of the allowed values. */
  readonly allowed: string
  /** Whether the setting can be changed while the broker runs. */
  readonly isDynamic: boolean
  readonly doc: string
  /** The broker settings that provide the default for a topic or group. The first one that is set applies. */
  readonly ancestors: readonly string[]
}

export interface SettingsReference {
  readonly broker: readonly { readonly title: string; readonly rows: readonly ReferenceRow[] }[]
  readonly topic: readonly ReferenceRow[]
  readonly group: readonly ReferenceRow[]
}

export function settingsReference(): SettingsReference {
  return {
    broker: SETTINGS_BY_SUBJECT.map(([title, settings]) => ({
      title,
      rows: Object.entries(settings).map(([name, setting]) => row(name, setting as Setting<unknown>))
    })),
    topic: TOPIC_SETTING_NAMES.map(name => {
      const { setting, ancestors } = TOPIC_SETTINGS[name]
      const names = ancestors.map(ancestor => ancestor.name)
      return { ...row(name, setting, names), isDynamic: true }
    }),
    group: GROUP_CONFIG_NAMES.map(name => {
      const { setting, ancestor }: GroupSetting = GROUP_CONFIGS[name]
      return { ...row(name, setting, ancestor === undefined ? [] : [ancestor]), isDynamic: true }
    })
  }
}

function row(name: string, setting: Setting<unknown>, ancestors: readonly string[] = []): ReferenceRow {
  const { kind, allowed, doc } = setting
  const isDynamic = setting.dynamic !== 'no'
  return { name, kind, default: setting.format(setting.default), allowed, isDynamic, doc, ancestors }
}
