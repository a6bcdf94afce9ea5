// Describes broker, topic and group settings in the form that Kafka's tools show.
import { ConfigSource, type ConfigSynonym, dynamicProblem, effectiveValues, synonymsOf } from './dynamic.ts'
import { groupValue } from './group.ts'
import { GROUP_CONFIG_NAMES, GROUP_CONFIGS, type GroupSetting, isGroupConfigName } from './group-schema.ts'
import { isIgnoredSetting } from './ignored-dynamic.ts'
import { isPublicKafkaSetting, isSecret, kafkaTypeCode } from './kafka-settings.ts'
import { type DynamicLayers, listenerSetting } from './listener-settings.ts'
import type { Config } from './load.ts'
import { isSettingName, SETTING_NAMES, SETTINGS } from './schema.ts'
import type { Setting, SettingKind } from './setting.ts'
import { validateTopicConfigs } from './topic.ts'
import {
  IGNORED_TOPIC_SETTINGS,
  inheritedValue,
  isTopicSettingName,
  TOPIC_SETTING_NAMES,
  TOPIC_SETTINGS,
  type TopicSettingName
} from './topic-schema.ts'

/** One setting as the Kafka protocol shows it. Sensitive values are null everywhere. */
export interface DescribedSetting {
  readonly name: string
  /** The effective value, or null if it is unset. */
  readonly value: string | null
  /** Whether the setting cannot be changed while the broker runs. */
  readonly isReadOnly: boolean
  readonly isSensitive: boolean
  /** Where the value comes from, as a ConfigSource code. */
  readonly source: number
  /** Kafka's ConfigType code: see TYPE_CODES. */
  readonly type: number
  readonly documentation: string | null
  /** The value from each source, in order of precedence. */
  readonly synonyms: readonly ConfigSynonym[]
}

/** Kafka's ConfigType codes; it has none for enumerations. */
const TYPE_CODES: Readonly<Record<SettingKind, number>> = {
  boolean: 1,
  string: 2,
  enum: 2,
  int: 3,
  long: 5,
  double: 6,
  list: 7,
  password: 9
}

/** Describes every broker setting, and the configured Kafka settings that are ignored, sorted by name. */
export function describeBroker(config: Config, dynamicLayers: DynamicLayers): readonly DescribedSetting[] {
  const values = effectiveValues(config, dynamicLayers)
  const rows = SETTING_NAMES.map(name => {
    const setting = SETTINGS[name] as Setting<unknown>
    const isReadOnly = setting.dynamic === 'no'
    const value = setting.format(values[name])
    return describe(name, setting, { value, isReadOnly, synonyms: synonymsOf(name, config, dynamicLayers) })
  })
  const overrides = [...describeListenerOverrides(config, dynamicLayers), ...describeIgnored(config, dynamicLayers)]
  return overrides.length === 0 ? rows : [...rows, ...overrides].sort(byName)
}

function byName(a: DescribedSetting, b: DescribedSetting): number {
  return a.name < b.name ? -1 : 1
}

/** The values of a setting that has no default, in order of precedence. */
function configuredLayers(
  name: string,
  dynamicLayers: DynamicLayers,
  staticValue: string | undefined,
  isSensitive: boolean
): ConfigSynonym[] {
  const layers: readonly (readonly [string | undefined, number])[] = [
    [dynamicLayers.broker.get(name), ConfigSource.dynamicBroker],
    [dynamicLayers.clusterDefault.get(name), ConfigSource.dynamicDefault],
    [staticValue, ConfigSource.static]
  ]
  return layers.flatMap(([text, source]) =>
    text === undefined ? [] : [{ name, value: isSensitive ? null : text, source }]
  )
}

/** Describes only the listener-prefixed settings that are set, because every listener could have all of them. */
function describeListenerOverrides(config: Config, dynamicLayers: DynamicLayers): readonly DescribedSetting[] {
  const names = new Set([
    ...dynamicLayers.broker.keys(),
    ...dynamicLayers.clusterDefault.keys(),
    ...config.ofListeners.keys()
  ])
  return [...names].flatMap(name => {
    const setting = listenerSetting(name)?.setting
    if (setting === undefined) return []
    const synonyms = configuredLayers(name, dynamicLayers, config.ofListeners.get(name)?.text, setting.isSensitive)
    return [
      describe(name, setting, { value: synonyms[0]?.value ?? null, isReadOnly: setting.dynamic === 'no', synonyms })
    ]
  })
}

/** Describes the ignored Kafka settings that are configured statically or dynamically. */
function describeIgnored(config: Config, dynamicLayers: DynamicLayers): readonly DescribedSetting[] {
  const dynamicNames = [...dynamicLayers.broker.keys(), ...dynamicLayers.clusterDefault.keys()].filter(isIgnoredSetting)
  return [...new Set([...dynamicNames, ...config.ignored.keys()])].map(name => {
    const isSensitive = isSecret(name)
    const synonyms = configuredLayers(name, dynamicLayers, config.ignored.get(name)?.text, isSensitive)
    const { value, source } = synonyms[0] as ConfigSynonym
    return {
      name,
      value,
      isReadOnly: source === ConfigSource.static,
      isSensitive,
      source,
      type: kafkaTypeCode(name),
      documentation: 'An Apache Kafka setting that has no effect in StreamBus.',
      synonyms
    }
  })
}

/** Describes every topic setting for a topic without overrides, sorted by name. */
export function describeTopicDefaults(config: Config, dynamicLayers: DynamicLayers): readonly DescribedSetting[] {
  const broker = effectiveValues(config, dynamicLayers)
  return TOPIC_SETTING_NAMES.map(name => {
    const setting = TOPIC_SETTINGS[name].setting as Setting<unknown>
    const value = setting.format(inheritedValue(name, broker))
    return describe(name, setting, { value, isReadOnly: false, synonyms: inheritedLayers(name, config, dynamicLayers) })
  })
}

/** Applies a topic's overrides to `defaults`. An override that cannot be parsed counts as unset. */
export function describeTopic(
  defaults: readonly DescribedSetting[],
  overrides: ReadonlyMap<string, string>
): readonly DescribedSetting[] {
  if (overrides.size === 0) return defaults
  const ignoredRows = [...IGNORED_TOPIC_SETTINGS].flatMap(([name, setting]) => {
    const value = normalisedValue(setting, overrides.get(name))
    const synonyms = [{ name, value, source: ConfigSource.topic }]
    return value === null ? [] : [describe(name, setting, { value, isReadOnly: false, synonyms })]
  })
  const rows = defaults.map(row => {
    const { name } = row
    const setting = isTopicSettingName(name) ? (TOPIC_SETTINGS[name].setting as Setting<unknown>) : null
    const value = setting === null ? null : normalisedValue(setting, overrides.get(name))
    if (value === null) return row
    const source = ConfigSource.topic
    return { ...row, value, source, synonyms: [{ name, value, source }, ...row.synonyms] }
  })
  return ignoredRows.length === 0 ? rows : [...rows, ...ignoredRows].sort(byName)
}

/** Describes every group setting with the group's overrides applied, sorted by name. */
export function describeGroup(
  config: Config,
  dynamicLayers: DynamicLayers,
  overrides: ReadonlyMap<string, string>
): readonly DescribedSetting[] {
  const broker = effectiveValues(config, dynamicLayers)
  return GROUP_CONFIG_NAMES.map(name => {
    const { setting, ancestor }: GroupSetting = GROUP_CONFIGS[name]
    const value = setting.format(groupValue(name, overrides, broker))
    const parentLayers =
      ancestor === undefined ? [defaultLayer(name, setting)] : synonymsOf(ancestor, config, dynamicLayers)
    const isOverridden = normalisedValue(setting, overrides.get(name)) !== null
    const synonyms = isOverridden ? [{ name, value, source: ConfigSource.group }, ...parentLayers] : parentLayers
    return describe(name, setting, { value, isReadOnly: false, synonyms })
  })
}

/** Returns the first error in the overrides of a topic or broker, or null if they are valid. */
export function overridesProblem(resource: 'topic' | 'broker', overrides: ReadonlyMap<string, string>): string | null {
  if (resource === 'topic') return validateTopicConfigs(overrides)[0]?.message ?? null
  for (const [name, text] of overrides) {
    const problem = dynamicProblem(name, text)
    if (problem !== null) return problem
  }
  return null
}

/** Whether the setting's value may be logged. False for an unknown name, which may be a misspelt secret. */
export function isLoggableSetting(name: string): boolean {
  if (isTopicSettingName(name) || isGroupConfigName(name)) return true
  if (IGNORED_TOPIC_SETTINGS.has(name) || isPublicKafkaSetting(name)) return !isSecret(name)
  const setting: Setting<unknown> | undefined = isSettingName(name) ? SETTINGS[name] : listenerSetting(name)?.setting
  return setting !== undefined && !setting.isSensitive && setting.redact === undefined && !isSecret(name)
}

function describe(
  name: string,
  setting: Setting<unknown>,
  { value, isReadOnly, synonyms }: Pick<DescribedSetting, 'value' | 'isReadOnly' | 'synonyms'>
): DescribedSetting {
  return {
    name,
    value: setting.isSensitive ? null : value,
    isReadOnly,
    isSensitive: setting.isSensitive,
    source: synonyms[0]?.source ?? ConfigSource.default,
    type: TYPE_CODES[setting.kind],
    documentation: setting.doc,
    synonyms
  }
}

/** The synonyms that a topic setting inherits from broker settings. As in Kafka, each keeps its name and unit. */
function inheritedLayers(
  name: TopicSettingName,
  config: Config,
  dynamicLayers: DynamicLayers
): readonly ConfigSynonym[] {
  const { setting, ancestors } = TOPIC_SETTINGS[name]
  if (ancestors.length > 0) return ancestors.flatMap(ancestor => synonymsOf(ancestor.name, config, dynamicLayers))
  return [defaultLayer(name, setting)]
}

function defaultLayer(name: string, setting: Setting<unknown>): ConfigSynonym {
  return { name, value: setting.format(setting.default), source: ConfigSource.default }
}

/** The canonical form of a stored value, or null if it is missing or cannot be parsed. */
function normalisedValue(setting: Setting<unknown>, text: string | undefined): string | null {
  const parsed = text === undefined ? null : setting.parse(text)
  return parsed !== null && 'value' in parsed ? setting.format(parsed.value) : null
}
