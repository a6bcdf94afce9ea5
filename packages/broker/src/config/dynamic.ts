// Combines settings that were changed at run time with those that the broker was started with.
import { ignoredSettingProblem } from './ignored-dynamic.ts'
import { isKafkaSetting } from './kafka-settings.ts'
import { type DynamicLayers, listenerSetting } from './listener-settings.ts'
import type { Config } from './load.ts'
import { type ConfigValues, isSettingName, SETTING_NAMES, SETTINGS, type SettingName } from './schema.ts'
import type { Setting } from './setting.ts'
import { didYouMean } from './suggest.ts'

/** The part of the metadata image that holds the dynamic broker settings. */
export interface DynamicConfigs {
  configsOf(resource: 'broker', name: string): ReadonlyMap<string, string>
}

/** Returns the per-broker and cluster-wide dynamic settings. `image` is null until the metadata is loaded. */
export function dynamicLayers({ values }: Pick<Config, 'values'>, image: DynamicConfigs | null): DynamicLayers {
  const brokerConfigs = (name: string): ReadonlyMap<string, string> => image?.configsOf('broker', name) ?? new Map()
  return { broker: brokerConfigs(String(values['node.id'])), clusterDefault: brokerConfigs('') }
}

/** Where a value comes from, with Kafka's codes (DescribeConfigs). */
export const ConfigSource = {
  topic: 1,
  dynamicBroker: 2,
  dynamicDefault: 3,
  static: 4,
  default: 5,
  group: 8
} as const

/** The value of a setting in one source, which Kafka calls a synonym. */
export interface ConfigSynonym {
  readonly name: string
  /** The value as text. Null if it is unset or sensitive. */
  readonly value: string | null
  readonly source: number
}

/** Resolves all values. The precedence is dynamic per-broker, dynamic cluster-wide, static. */
export function effectiveValues(config: Config, layers: DynamicLayers): ConfigValues {
  const entries = SETTING_NAMES.map(name => [name, dynamicValue(name, layers) ?? config.values[name]])
  return Object.freeze(Object.fromEntries(entries)) as ConfigValues
}

/** The value of `name` in each source, in order of precedence. Without `config`, the static value is omitted. */
export function synonymsOf(name: SettingName, config: Config | null, dynamic: DynamicLayers): readonly ConfigSynonym[] {
  const setting = SETTINGS[name] as Setting<unknown>
  const layers: ConfigSynonym[] = []
  const addSynonym = (value: string | null | undefined, source: number): void => {
    if (value === undefined || value === null) return
    layers.push({ name, value: setting.isSensitive ? null : value, source })
  }
  addSynonym(dynamic.broker.get(name), ConfigSource.dynamicBroker)
  addSynonym(dynamic.clusterDefault.get(name), ConfigSource.dynamicDefault)
  if (config !== null && config.sources.has(name)) addSynonym(setting.format(config.values[name]), ConfigSource.static)
  addSynonym(setting.format(setting.default), ConfigSource.default)
  return layers
}

/** Validates a dynamic change of a broker setting, and returns the error or null. A null `text` deletes the value. */
export function dynamicProblem(name: string, text: string | null): string | null {
  const listenerOverride = listenerSetting(name)
  if (listenerOverride !== null) {
    if (text === null) return null
    return listenerOverride.setting.dynamic === 'no'
      ? notDynamicMessage(name)
      : textProblem(name, listenerOverride.setting, text)
  }
  if (!isSettingName(name)) {
    if (isKafkaSetting(name)) return text === null ? null : ignoredSettingProblem(name, text)
    return `${name} is not a broker setting${didYouMean(name, SETTING_NAMES)}`
  }
  const setting = SETTINGS[name] as Setting<unknown>
  if (setting.dynamic === 'no') return notDynamicMessage(name)
  return text === null ? null : textProblem(name, setting, text)
}

function notDynamicMessage(name: string): string {
  return `${name} cannot be changed at run time: set it in the configuration and restart the broker`
}

function textProblem(name: string, { parse, isSensitive, redact }: Setting<unknown>, text: string): string | null {
  const parsed = parse(text)
  if (!('problem' in parsed)) return null
  return `${name} is ${isSensitive ? 'a hidden value' : `"${redact?.(text) ?? text}"`}: must be ${parsed.problem}`
}

/**
 * The dynamic value, or null. Ignores a value stored by another release if this release cannot parse it, or cannot
 * change the setting at run time.
 */
function dynamicValue(name: SettingName, { broker, clusterDefault }: DynamicLayers): unknown {
  const setting = SETTINGS[name] as Setting<unknown>
  if (setting.dynamic === 'no') return null
  for (const layer of [broker, clusterDefault]) {
    const text = layer.get(name)
    const parsed = text === undefined ? null : setting.parse(text)
    if (parsed !== null && 'value' in parsed) return parsed.value
  }
  return null
}

/** The broker's settings: the static configuration with the dynamic settings applied. */
export class EffectiveSettings {
  /** As of the last `update`. */
  values: ConfigValues
  readonly #config: Config
  #layers: DynamicLayers

  constructor(config: Config) {
    this.#config = config
    this.values = config.values
    this.#layers = dynamicLayers(config, null)
  }

  /** Applies the dynamic settings of `image`. Returns false if the broker has never had dynamic settings. */
  update(image: DynamicConfigs): boolean {
    const layers = dynamicLayers(this.#config, image)
    if (layers.broker.size === 0 && layers.clusterDefault.size === 0 && this.values === this.#config.values)
      return false
    // The image replaces a map when one of its settings changes.
    if (layers.broker !== this.#layers.broker || layers.clusterDefault !== this.#layers.clusterDefault)
      this.values = effectiveValues(this.#config, layers)
    this.#layers = layers
    return true
  }

  /** Applies the dynamic settings of `image`, and returns the result. */
  valuesAt(image: DynamicConfigs): ConfigValues {
    this.update(image)
    return this.values
  }
}
