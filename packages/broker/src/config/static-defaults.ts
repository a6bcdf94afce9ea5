// The part of a broker's static configuration that a backup saves, because the cluster's metadata does not contain it.
import { crc32 } from 'node:zlib'
import { type Disk, DiskError, readWhole, replaceWhole } from '@streambus/base'
import { isResourceExhausted, STATIC_DEFAULTS_FILE } from '@streambus/storage-log'
import type { Config } from './load.ts'
import type { Setting } from './setting.ts'
import { inheritedValue, TOPIC_SETTING_NAMES, TOPIC_SETTINGS } from './topic-schema.ts'

/** Values by broker setting name. */
export type StaticDefaults = Readonly<Record<string, string>>

/** Settings that decide what is deleted, but are not dynamic, so that a restore can only print them. */
export const STARTUP_ONLY_DEFAULTS = ['log.cleaner.enable', 'offsets.retention.minutes'] as const

/** A cut also saves these, for the next active controller. A restore does not apply them. */
export const CUT_COUNT_SETTINGS = ['remote.backup.daily.cuts', 'remote.backup.weekly.cuts'] as const

/** Each topic default is named by its dynamic setting: `log.retention.hours=1` becomes `log.retention.ms=3600000`. */
export function staticDefaultsOf({ values, sources }: Pick<Config, 'values' | 'sources'>): StaticDefaults {
  const defaults: Record<string, string> = {}
  for (const name of TOPIC_SETTING_NAMES) {
    const { setting, ancestors } = TOPIC_SETTINGS[name]
    const [parent] = ancestors
    if (parent === undefined || !ancestors.some(each => sources.has(each.name))) continue
    defaults[parent.name] = (setting as Setting<unknown>).format(inheritedValue(name, values)) ?? ''
  }
  for (const name of STARTUP_ONLY_DEFAULTS) if (sources.has(name)) defaults[name] = String(values[name])
  return defaults
}

/** Stores the defaults in a log directory, for a backup of its files. Throws DiskError, unless the disk is full. */
export function writeStaticDefaults(disk: Disk, logDirectory: string, defaults: StaticDefaults): void {
  const path = `${logDirectory}/${STATIC_DEFAULTS_FILE}`
  const text = JSON.stringify(defaults)
  if (JSON.stringify(readStaticDefaults(disk, logDirectory)) === text) return
  try {
    replaceWhole(disk, path, Buffer.from(`${text}\n${crc32(text)}\n`))
  } catch (error) {
    if (!(error instanceof DiskError && isResourceExhausted(error))) throw error
    // A restore reports missing defaults, but would trust outdated ones.
    if (disk.exists(path)) disk.unlink(path)
  }
}

/** Null if the file is missing or corrupt. */
export function readStaticDefaults(disk: Disk, logDirectory: string): StaticDefaults | null {
  const path = `${logDirectory}/${STATIC_DEFAULTS_FILE}`
  if (!disk.exists(path)) return null
  const [text = '', checksum] = readWhole(disk, path).toString().split('\n')
  return text !== '' && checksum === String(crc32(text)) ? (JSON.parse(text) as StaticDefaults) : null
}
