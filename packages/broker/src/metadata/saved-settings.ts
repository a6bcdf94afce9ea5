// Saves a broker's static topic defaults in the metadata of a backup, and resolves a saved topic's effective settings.
import { CLEANUP_PAUSE, RESTORE_PAUSE, UNTIL_REMOVED } from '../config/cleanup-pause.ts'
import { type ConfigValues, SETTING_NAMES, SETTINGS } from '../config/schema.ts'
import type { Setting } from '../config/setting.ts'
import type { StaticDefaults } from '../config/static-defaults.ts'
import { inheritedValue, TOPIC_SETTING_NAMES, TOPIC_SETTINGS } from '../config/topic-schema.ts'
import type { MetadataImage, TopicImage } from './image.ts'
import { explicitConfigs, MIN_IN_SYNC } from './min-in-sync.ts'
import { type MetadataRecord, RecordCodec } from './records.ts'

/** Exists only in backups. It has the form of a broker's settings, so that earlier releases can restore them too. */
const STATIC_DEFAULTS_RESOURCE = '__static_defaults'
const STATIC_DEFAULTS_KEY = 'json'
const BUILT_IN_VALUES = Object.fromEntries(SETTING_NAMES.map(name => [name, SETTINGS[name].default])) as ConfigValues

export interface SavedTopicSettings {
  /** The settings that a user has set on the topic, without a cleanup pause. */
  readonly own: ReadonlyMap<string, string>
  /** The values that the topic inherited from its brokers, by topic setting name. Unknown values are left out. */
  readonly inherited: ReadonlyMap<string, string>
  /** True if the topic's retention.ms came from static configuration, which earlier releases did not save. */
  readonly isRetentionUnknown: boolean
  /** The value of CLEANUP_PAUSE for the restored topic. */
  readonly pause: string
}

/** The record that adds the defaults to a backup's metadata or, for null, removes them. */
export function staticDefaultsRecord(defaults: StaticDefaults | null): MetadataRecord {
  const value = defaults && JSON.stringify(defaults)
  return { type: 'config', resource: 'broker', name: STATIC_DEFAULTS_RESOURCE, key: STATIC_DEFAULTS_KEY, value }
}

/** Null if the backup does not have them. */
export function savedStaticDefaults(saved: MetadataImage): StaticDefaults | null {
  const text = saved.configsOf('broker', STATIC_DEFAULTS_RESOURCE).get(STATIC_DEFAULTS_KEY)
  return text === undefined ? null : (JSON.parse(text) as StaticDefaults)
}

/** Like `savedStaticDefaults`, for a backup's encoded metadata. Also null if this release cannot decode that. */
export function staticDefaultsIn(metadata: Uint8Array): StaticDefaults | null {
  try {
    const configs = new RecordCodec().decodeAll(metadata).filter(record => record.type === 'config')
    const saved = configs.findLast(({ resource, name }) => resource === 'broker' && name === STATIC_DEFAULTS_RESOURCE)
    return JSON.parse(saved?.value ?? 'null') as StaticDefaults | null
  } catch {
    return null
  }
}

/** `saved` is the metadata of a backup. Per-broker settings are those of the first partition's preferred leader. */
export function savedTopicSettings(saved: MetadataImage, topic: TopicImage): SavedTopicSettings {
  const staticDefaults = savedStaticDefaults(saved)
  const own = new Map([...explicitConfigs(topic)].filter(([name]) => name !== CLEANUP_PAUSE))
  const brokerSettings = new Map([
    ...Object.entries(staticDefaults ?? {}),
    ...saved.configsOf('broker', ''),
    ...saved.configsOf('broker', String(topic.partitions[0]?.replicas[0]))
  ])
  const inherited = new Map<string, string>()
  for (const name of TOPIC_SETTING_NAMES) {
    const { setting, ancestors } = TOPIC_SETTINGS[name]
    const [parent] = ancestors
    if (parent === undefined || own.has(name)) continue
    // The built-in min.insync.replicas depends on the replication factor.
    const isBuiltInKnown = staticDefaults !== null && name !== MIN_IN_SYNC
    const builtIn = isBuiltInKnown ? (setting as Setting<unknown>).format(inheritedValue(name, BUILT_IN_VALUES)) : null
    const value = brokerSettings.get(parent.name) ?? builtIn
    if (value !== null) inherited.set(name, value)
  }
  const effective = new Map([...inherited, ...own])
  const isRetentionUnknown =
    !effective.has('retention.ms') && /delete/i.test(effective.get('cleanup.policy') ?? 'delete')
  // A pause in the backup may be longer than RESTORE_PAUSE, and must not be shortened.
  const isIndefinite = isRetentionUnknown || topic.configs.has(CLEANUP_PAUSE)
  return { own, inherited, isRetentionUnknown, pause: isIndefinite ? UNTIL_REMOVED : RESTORE_PAUSE }
}
