// Decides which ignored Kafka settings AlterConfigs accepts, so that tools written for Kafka keep working.
import { isKafkaSetting, kafkaTypeCode, unsupportedEffectOf } from './kafka-settings.ts'
import { listenerSetting, splitPrefix } from './listener-settings.ts'
import { isSettingName } from './schema.ts'
import { boolean, double, int, long, type Setting } from './setting.ts'

/** Settings that define the cluster topology. They are read-only in Kafka too. */
const STATIC_ONLY_SETTINGS: ReadonlySet<string> = new Set([
  'controller.listener.names',
  'controller.quorum.bootstrap.servers',
  'controller.quorum.voters',
  'inter.broker.listener.name',
  'inter.broker.protocol.version',
  'metadata.log.dir',
  'process.roles',
  'security.inter.broker.protocol'
])

/** The parser for each of Kafka's ConfigType codes. */
const PARSERS = new Map<number, Pick<Setting<unknown>, 'parse'>>([
  [1, boolean({ doc: '', default: false })],
  [3, int({ doc: '', default: 0 })],
  [4, int({ doc: '', default: 0, min: -32_768, max: 32_767 })],
  [5, long({ doc: '', default: 0 })],
  [6, double({ doc: '', default: 0, min: -Infinity, max: Infinity })]
])

/** Whether Apache Kafka has this broker setting and StreamBus does not. */
export function isIgnoredSetting(name: string): boolean {
  return !isSettingName(name) && listenerSetting(name) === null && isKafkaSetting(name)
}

/** Why the Kafka setting `name`, which this broker does not have, cannot be set at run time; null when it can. */
export function ignoredSettingProblem(name: string, text: string): string | null {
  const baseName = splitPrefix(name)?.plain ?? name
  if (!isKafkaSetting(baseName)) return `${name} cannot be set for one listener`
  if (STATIC_ONLY_SETTINGS.has(baseName)) return `${name} cannot be changed at run time`
  const feature = unsupportedEffectOf(name, text) ?? unsupportedDynamicFeature(baseName, text)
  if (feature !== null) return `${name} requires ${feature}, which this broker does not support`
  const parsed = PARSERS.get(kafkaTypeCode(baseName))?.parse(text)
  if (parsed === undefined || 'value' in parsed) return null
  return `${name} is "${text}": must be ${parsed.problem}`
}

/** Rejects cordoned.log.dirs. Ignoring it would place new replicas on a disk that the operator plans to remove. */
function unsupportedDynamicFeature(name: string, text: string): string | null {
  return name === 'cordoned.log.dirs' && text.trim() !== '' ? 'cordoning of log directories' : null
}
