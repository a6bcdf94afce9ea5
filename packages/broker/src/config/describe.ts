// Describes broker, topic and group settings in the form that Kafka's tools show.
import { ConfigSource, type DynamicLayers, dynamicProblem, effectiveValues, type Layer, layersOf } from './dynamic.ts'
import { groupValue } from './group.ts'
import {
  type GroupSetting,
  isOwnGroupSettingName,
  OWN_GROUP_SETTING_NAMES,
  OWN_GROUP_SETTINGS
} from './group-schema.ts'
import { isIgnoredSetting } from './ignored-dynamic.ts'
import { isPublicKafkaSetting, isSecret, kafkaTypeCode } from './kafka-settings.ts'
import { listenerSetting } from './listener-settings.ts'
import type { Config } from './load.ts'
import { isSettingName, SETTING_NAMES, SETTINGS } from './schema.ts'
import type { Setting, SettingKind } from './setting.ts'
import { validateTopicConfigs } from './topic.ts'
import {
  IGNORED_TOPIC_SETTINGS,
  inherited,
  isTopicSettingName,
  TOPIC_SETTING_NAMES,
  TOPIC_SETTINGS,
  type TopicSettingName
} from './topic-schema.ts'

/** One setting as the Kafka protocol shows it. Sensitive values are null everywhere. */
export interface DescribedSetting {
  readonly name: string
  /** The value in force; null: there is none. */
  readonly value: string | null
  /** Cannot be changed while the broker runs. */
  readonly isReadOnly: boolean
  readonly isSensitive: boolean
  /** One of ConfigSource. */
  readonly source: number
  /** Kafka's ConfigType code: see TYPE_CODES. */
  readonly type: number
  readonly documentation: string | null
  /** Every place that gives it a value, the one in force first. */
  readonly synonyms: readonly Layer[]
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

/** Every broker setting, in order of names, and those of Apache Kafka that were given and have no effect. */
export function describeBroker(config: Config, dynamic: DynamicLayers): readonly DescribedSetting[] {
  const values = effectiveValues(config, dynamic)
  const own = SETTING_NAMES.map(name => {
    const setting = SETTINGS[name] as Setting<unknown>
    const isReadOnly = setting.dynamic === 'no'
    const value = setting.format(values[name])
    return describe(name, setting, { value, isReadOnly, synonyms: layersOf(name, config, dynamic) })
  })
  const given = [...describeOfListeners(config, dynamic), ...describeIgnored(config, dynamic)]
  return given.length === 0 ? own : [...own, ...given].sort(byName)
}

function byName(a: DescribedSetting, b: DescribedSetting): number {
  return a.name < b.name ? -1 : 1
}

/** The layers of a setting without a default, the one in force first. */
function givenLayers(name: string, dynamic: DynamicLayers, atStart: string | undefined, isSensitive: boolean): Layer[] {
  const layers: readonly (readonly [string | undefined, number])[] = [
    [dynamic.broker.get(name), ConfigSource.dynamicBroker],
    [dynamic.clusterDefault.get(name), ConfigSource.dynamicDefault],
    [atStart, ConfigSource.static]
  ]
  return layers.flatMap(([text, source]) =>
    text === undefined ? [] : [{ name, value: isSensitive ? null : text, source }]
  )
}

/** Those that were given: every listener could have all of them. */
function describeOfListeners(config: Config, dynamic: DynamicLayers): readonly DescribedSetting[] {
  const names = new Set([...dynamic.broker.keys(), ...dynamic.clusterDefault.keys(), ...config.ofListeners.keys()])
  return [...names].flatMap(name => {
    const setting = listenerSetting(name)?.setting
    if (setting === undefined) return []
    const synonyms = givenLayers(name, dynamic, config.ofListeners.get(name)?.text, setting.isSensitive)
    return [
      describe(name, setting, { value: synonyms[0]?.value ?? null, isReadOnly: setting.dynamic === 'no', synonyms })
    ]
  })
}

/** The Kafka settings without effect that were given, at startup or at run time. */
function describeIgnored(config: Config, dynamic: DynamicLayers): readonly DescribedSetting[] {
  const altered = [...dynamic.broker.keys(), ...dynamic.clusterDefault.keys()].filter(isIgnoredSetting)
  return [...new Set([...altered, ...config.ignored.keys()])].map(name => {
    const isSensitive = isSecret(name)
    const synonyms = givenLayers(name, dynamic, config.ignored.get(name)?.text, isSensitive)
    const { value, source } = synonyms[0] as Layer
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

/** Every topic setting, for a topic without any of its own, in order of names. */
export function describeTopicDefaults(config: Config, dynamic: DynamicLayers): readonly DescribedSetting[] {
  const broker = effectiveValues(config, dynamic)
  return TOPIC_SETTING_NAMES.map(name => {
    const setting = TOPIC_SETTINGS[name].setting as Setting<unknown>
    const value = setting.format(inherited(name, broker))
    return describe(name, setting, { value, isReadOnly: false, synonyms: inheritedLayers(name, config, dynamic) })
  })
}

/** The same for a topic with these settings of its own. Those that cannot be read count as not set. */
export function describeTopic(
  defaults: readonly DescribedSetting[],
  own: ReadonlyMap<string, string>
): readonly DescribedSetting[] {
  if (own.size === 0) return defaults
  const ignored = [...IGNORED_TOPIC_SETTINGS].flatMap(([name, setting]) => {
    const value = normalised(setting, own.get(name))
    const synonyms = [{ name, value, source: ConfigSource.topic }]
    return value === null ? [] : [describe(name, setting, { value, isReadOnly: false, synonyms })]
  })
  const rows = defaults.map(row => {
    const { name } = row
    const setting = isTopicSettingName(name) ? (TOPIC_SETTINGS[name].setting as Setting<unknown>) : null
    const value = setting === null ? null : normalised(setting, own.get(name))
    if (value === null) return row
    const source = ConfigSource.topic
    return { ...row, value, source, synonyms: [{ name, value, source }, ...row.synonyms] }
  })
  return ignored.length === 0 ? rows : [...rows, ...ignored].sort(byName)
}

/** Every setting that a group may have of its own, with those that it has; in order of names. */
export function describeGroup(
  config: Config,
  dynamic: DynamicLayers,
  own: ReadonlyMap<string, string>
): readonly DescribedSetting[] {
  const broker = effectiveValues(config, dynamic)
  return OWN_GROUP_SETTING_NAMES.map(name => {
    const { setting, ancestor }: GroupSetting = OWN_GROUP_SETTINGS[name]
    const value = setting.format(groupValue(name, own, broker))
    const parentLayers = ancestor === undefined ? [defaultLayer(name, setting)] : layersOf(ancestor, config, dynamic)
    const isOwn = normalised(setting, own.get(name)) !== null
    const synonyms = isOwn ? [{ name, value, source: ConfigSource.group }, ...parentLayers] : parentLayers
    return describe(name, setting, { value, isReadOnly: false, synonyms })
  })
}

/** Why a topic or a broker (or all brokers) cannot have exactly these settings of its own; null when it can. */
export function ownSettingsProblem(resource: 'topic' | 'broker', own: ReadonlyMap<string, string>): string | null {
  if (resource === 'topic') return validateTopicConfigs(own)[0]?.message ?? null
  for (const [name, text] of own) {
    const problem = dynamicProblem(name, text)
    if (problem !== null) return problem
  }
  return null
}

/** Whether what somebody sets it to may be written down. Not of a name that is unknown: it may be a misspelt secret. */
export function isShownSetting(name: string): boolean {
  if (isTopicSettingName(name) || isOwnGroupSettingName(name)) return true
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

/** Layers of the broker settings behind a topic setting, each in its own name and unit, as Kafka shows them. */
function inheritedLayers(name: TopicSettingName, config: Config, dynamic: DynamicLayers): readonly Layer[] {
  const { setting, ancestors } = TOPIC_SETTINGS[name]
  if (ancestors.length > 0) return ancestors.flatMap(ancestor => layersOf(ancestor.name, config, dynamic))
  return [defaultLayer(name, setting)]
}

function defaultLayer(name: string, setting: Setting<unknown>): Layer {
  return { name, value: setting.format(setting.default), source: ConfigSource.default }
}

/** A stored text as it would be written now; null when there is none or it cannot be read. */
function normalised(setting: Setting<unknown>, text: string | undefined): string | null {
  const parsed = text === undefined ? null : setting.parse(text)
  return parsed !== null && 'value' in parsed ? setting.format(parsed.value) : null
}
