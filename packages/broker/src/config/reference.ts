/** The data of the settings reference: broker settings by subject, topic settings and group settings. */
import { GROUP_CONFIG_NAMES, GROUP_CONFIGS, type GroupSetting } from './group-schema.ts'
import type { Setting, SettingKind } from './setting.ts'
import { ACCESS_SETTINGS } from './settings/access.ts'
import { ADMIN_SETTINGS } from './settings/admin.ts'
import { DISK_SETTINGS } from './settings/disk.ts'
import { GROUP_SETTINGS } from './settings/groups.ts'
import { LOG_SETTINGS } from './settings/log.ts'
import { METRICS_SETTINGS } from './settings/metrics.ts'
import { REMOTE_SETTINGS } from './settings/remote.ts'
import { AUTHENTICATION_SETTINGS, SASL_SETTINGS, TLS_SETTINGS } from './settings/security.ts'
import { SERVER_SETTINGS } from './settings/server.ts'
import { SHARE_GROUP_SETTINGS } from './settings/share-groups.ts'
import { TRACING_SETTINGS } from './settings/tracing.ts'
import { TRANSACTION_SETTINGS } from './settings/transactions.ts'
import { TOPIC_SETTING_NAMES, TOPIC_SETTINGS } from './topic-schema.ts'

export interface ReferenceRow {
  readonly name: string
  readonly kind: SettingKind
  /** The default as it is written in a file, or null if the setting is unset by default. */
  readonly default: string | null
  /** What is allowed, in words. */
  readonly allowed: string
  /** Whether it can be changed while the broker runs. */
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

const SUBJECTS = [
  ['Broker and network', SERVER_SETTINGS],
  ['Access control', ACCESS_SETTINGS],
  ['TLS', TLS_SETTINGS],
  ['Authentication', { ...SASL_SETTINGS, ...AUTHENTICATION_SETTINGS }],
  ['Logs', LOG_SETTINGS],
  ['Disks and clock', DISK_SETTINGS],
  ['Tiered storage and backup', REMOTE_SETTINGS],
  ['Consumer groups', GROUP_SETTINGS],
  ['Share groups', SHARE_GROUP_SETTINGS],
  ['Transactions', TRANSACTION_SETTINGS],
  ['Metrics', METRICS_SETTINGS],
  ['Admin port', ADMIN_SETTINGS],
  ['Tracing', TRACING_SETTINGS]
] as const

export function settingsReference(): SettingsReference {
  return {
    broker: SUBJECTS.map(([title, settings]) => ({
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
