// Parses the resource and the NAME=VALUE settings of a command line, with units such as 3d or 5GB.
import { type ConfigResource, ConfigResourceType } from '@streambus/admin'
import { isSecret } from '@streambus/broker/config'
import { byteRateOf, settingInBaseUnit } from '@streambus/client'
import { parseInteger, parsePairs, UsageError } from '../usage-error.ts'

export interface SettingPair {
  readonly name: string
  readonly value: string
}

/** Parses NAME=VALUE pairs. Time and size settings accept units, such as 3d, 12h, 5GB or 512MiB. Throws UsageError. */
export function parseSettings(pairs: readonly string[], option: string): SettingPair[] {
  return parsePairs(pairs, option).map(({ name, value }) => ({ name, value: settingValue(name.trim(), value) }))
}

/** Converts a value with a unit, such as 3d, to the setting's own unit. Throws UsageError. */
export function settingValue(name: string, text: string): string {
  return withUsageError(() => settingInBaseUnit(name, text))
}

/** Parses bytes per second, such as 20MB. Throws UsageError. */
export function parseByteRate(text: string, option: string): number {
  return withUsageError(() => byteRateOf(option, text))
}

function withUsageError<T>(parse: () => T): T {
  try {
    return parse()
  } catch (error) {
    throw new UsageError((error as Error).message)
  }
}

/** Formats a setting as it is sent, such as `retention.ms=259200000`. Hides secret values. */
export function settingText({ name, value }: SettingPair): string {
  return `${name}=${isSecret(name) ? '(hidden)' : value}`
}

const BROKER_ID_MAX = 2 ** 31 - 1

/** Reads `topic NAME`, `group NAME` or `broker ID|default`. Throws UsageError. */
export function parseResource(kind: string, name: string): ConfigResource {
  if (kind === 'topic') return { type: ConfigResourceType.topic, name }
  if (kind === 'group') return { type: ConfigResourceType.group, name }
  if (kind !== 'broker') throw new UsageError(`kind is '${kind}'; expected 'topic', 'group' or 'broker'`)
  if (name === 'default') return { type: ConfigResourceType.broker, name: '' }
  return {
    type: ConfigResourceType.broker,
    name: String(parseInteger(name, 'broker id', { min: 0, max: BROKER_ID_MAX }))
  }
}
