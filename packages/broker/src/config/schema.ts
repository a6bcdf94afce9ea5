// The table of all broker settings, and the names of their environment variables.
import type { ValueOf } from './setting.ts'
import { ACCESS_SETTINGS } from './settings/access.ts'
import { ADMIN_SETTINGS } from './settings/admin.ts'
import { DISK_SETTINGS } from './settings/disk.ts'
import { GATEWAY_SETTINGS } from './settings/gateway.ts'
import { GROUP_SETTINGS } from './settings/groups.ts'
import { LOG_SETTINGS } from './settings/log.ts'
import { METRICS_SETTINGS } from './settings/metrics.ts'
import { NOTIFY_SETTINGS } from './settings/notify.ts'
import { PROBE_SETTINGS } from './settings/probe.ts'
import { REMOTE_SETTINGS } from './settings/remote.ts'
import { AUTHENTICATION_SETTINGS, SASL_SETTINGS, TLS_SETTINGS } from './settings/security.ts'
import { SERVER_SETTINGS } from './settings/server.ts'
import { SHARE_GROUP_SETTINGS } from './settings/share-groups.ts'
import { TRACING_SETTINGS } from './settings/tracing.ts'
import { TRANSACTION_SETTINGS } from './settings/transactions.ts'

/** Every broker setting, by name. */
export const SETTINGS = {
  ...SERVER_SETTINGS,
  ...ACCESS_SETTINGS,
  ...TLS_SETTINGS,
  ...SASL_SETTINGS,
  ...AUTHENTICATION_SETTINGS,
  ...LOG_SETTINGS,
  ...DISK_SETTINGS,
  ...REMOTE_SETTINGS,
  ...GROUP_SETTINGS,
  ...SHARE_GROUP_SETTINGS,
  ...TRANSACTION_SETTINGS,
  ...METRICS_SETTINGS,
  ...NOTIFY_SETTINGS,
  ...PROBE_SETTINGS,
  ...GATEWAY_SETTINGS,
  ...ADMIN_SETTINGS,
  ...TRACING_SETTINGS
} as const

/** The same settings by subject, for the reference. */
export const SETTINGS_BY_SUBJECT = [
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
  ['Notifications', NOTIFY_SETTINGS],
  ['End-to-end probe', PROBE_SETTINGS],
  ['HTTP gateway', GATEWAY_SETTINGS],
  ['Admin port', ADMIN_SETTINGS],
  ['Tracing', TRACING_SETTINGS]
] as const

export type SettingName = keyof typeof SETTINGS

/** A value for every setting, typed by the table: `values['log.segment.bytes']` is a number. */
export type ConfigValues = { readonly [Name in SettingName]: ValueOf<(typeof SETTINGS)[Name]> }

export const SETTING_NAMES = Object.keys(SETTINGS).sort() as readonly SettingName[]

export function isSettingName(name: string): name is SettingName {
  return Object.hasOwn(SETTINGS, name)
}

const ENVIRONMENT_PREFIX = 'STREAMBUS_'

/** `log.retention.ms` → `STREAMBUS_LOG_RETENTION_MS`. */
export function environmentName(name: string): string {
  return ENVIRONMENT_PREFIX + name.replaceAll(/[^a-zA-Z0-9]/g, '_').toUpperCase()
}
