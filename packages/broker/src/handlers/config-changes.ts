// Computes the effect of a config change from the resource's settings at the time the change is applied.

import { JOB_ID_PARTITIONS_SETTING, KEEP_JOBS_SETTING } from '@streambus/protocol'
import { canonicalValue } from '../config/canonical.ts'
import type { DescribedSetting } from '../config/describe.ts'
import { GROUP_CONFIGS, isGroupConfigName } from '../config/group-schema.ts'
import { isSettingName, SETTINGS } from '../config/schema.ts'
import { type Setting, splitList } from '../config/setting.ts'
import { SIGNING_KEYS_SETTING } from '../config/settings/gateway.ts'
import { isTopicSettingName, TOPIC_SETTINGS } from '../config/topic-schema.ts'
import type { ApiError, ConfigAlteration, ConfigChanges, ConfigOperation } from '../controller/controller.ts'
import type { ConfigResource } from '../metadata/records.ts'
import { type ConfigCatalogue, describeSettings, LIST_TYPE } from './config-catalogue.ts'
import { invalidConfig } from './errors.ts'

/** The broker or a queue stores these settings itself, so a tool that omits them must not remove them. */
const SELF_STORED_SETTINGS = [JOB_ID_PARTITIONS_SETTING, KEEP_JOBS_SETTING, SIGNING_KEYS_SETTING]

export function configChanges(
  configs: ConfigCatalogue,
  { resource, operations, isReplacement }: ConfigAlteration,
  overrides: ReadonlyMap<string, string>
): ConfigChanges {
  const rows = operations.some(each => each.do === 'append' || each.do === 'subtract')
    ? new Map(describeSettings(configs, resource, overrides).map(row => [row.name, row]))
    : null
  const changes = new Map<string, string | null>()
  for (const operation of operations) {
    const { name } = operation
    const value = resultOf(operation, rows?.get(name), overrides.get(name))
    if (value !== null && typeof value !== 'string') return value
    changes.set(name, value)
  }
  const isOmitted = (key: string): boolean => !changes.has(key) && !SELF_STORED_SETTINGS.includes(key)
  if (isReplacement) for (const key of overrides.keys()) if (isOmitted(key)) changes.set(key, null)
  return validateChanges({ configs, resource }, overrides, changes)
}

/** Returns the key's new value, null to delete it, or an error. `override` is its stored value. */
function resultOf(
  operation: ConfigOperation,
  row: DescribedSetting | undefined,
  override: string | undefined
): string | null | ApiError {
  const { name } = operation
  // Deleting an unknown setting succeeds: tools delete settings of other Kafka versions along with real changes.
  if (operation.do === 'delete') return null
  if (operation.do === 'set') return operation.value
  if (operation.do === 'set-if-unset') return override ?? operation.value
  if (row === undefined) return invalidConfig(`${name} is not a setting of this resource`)
  if (row.type !== LIST_TYPE) return invalidConfig(`${name} is not a list; only set (0) and delete (1) can change it`)
  const currentItems = splitList(canonicalValue(name, override ?? row.value ?? ''))
  const operandItems = splitList(operation.value).map(item => canonicalValue(name, item))
  const result =
    operation.do === 'append'
      ? [...new Set([...currentItems, ...operandItems])]
      : currentItems.filter(item => !operandItems.includes(item))
  return result.join(',')
}

/** Returns the normalized `changes` if the resulting settings are valid, and an error otherwise. */
function validateChanges(
  { configs, resource }: { readonly configs: ConfigCatalogue; readonly resource: ConfigResource },
  current: ReadonlyMap<string, string>,
  changes: ReadonlyMap<string, string | null>
): ConfigChanges {
  const result = new Map(current)
  for (const [key, value] of changes) {
    if (value === null) result.delete(key)
    else result.set(key, value)
  }
  const problem = configs.problem(resource, result, new Map([...result].filter(([key]) => changes.has(key))))
  if (problem !== null) return invalidConfig(problem)
  return new Map([...changes].map(([key, value]) => [key, value === null ? null : storedText(resource, key, value)]))
}

/** Normalizes a value before it is stored, such as COMPACT to compact, so that every broker version can parse it. */
export function storedText(resource: 'topic' | 'broker' | 'group', name: string, text: string): string {
  const setting = settingOf(resource, name)
  return setting?.kind === 'enum' || setting?.kind === 'list' ? canonicalValue(name, text) : text
}

function settingOf(resource: 'topic' | 'broker' | 'group', name: string): Setting<unknown> | null {
  if (resource === 'broker') return isSettingName(name) ? SETTINGS[name] : null
  if (resource === 'group') return isGroupConfigName(name) ? GROUP_CONFIGS[name].setting : null
  return isTopicSettingName(name) ? TOPIC_SETTINGS[name].setting : null
}
