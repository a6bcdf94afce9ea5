// Parses the NAME=VALUE settings of a command line, with units such as 3d or 5GB.
import { isSecret } from '@streambus/broker/config'
import { settingInBaseUnit } from '@streambus/client'
import { parsePairs, UsageError } from './usage-error.ts'

export interface SettingPair {
  readonly name: string
  readonly value: string
}

/** Reads NAME=VALUE pairs; 3d, 12h, 5GB, 512MiB are taken where a setting is a time or a size. Throws UsageError. */
export function parseSettings(pairs: readonly string[], option: string): SettingPair[] {
  return parsePairs(pairs, option).map(({ name, value }) => ({ name, value: settingValue(name.trim(), value) }))
}

/** Like `settingInBaseUnit`. Throws UsageError. */
export function settingValue(name: string, text: string): string {
  try {
    return settingInBaseUnit(name, text)
  } catch (error) {
    throw new UsageError((error as Error).message)
  }
}

/** `retention.ms=259200000`, as it is sent, except for secrets. */
export function settingText({ name, value }: SettingPair): string {
  return `${name}=${isSecret(name) ? '(hidden)' : value}`
}
