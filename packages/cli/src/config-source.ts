// Names the source of a setting's value, and whether the value is an override.
import type { ConfigEntry } from './config-resource.ts'

/** Kafka's ConfigSource values. */
const SOURCES: ReadonlyMap<number, string> = new Map([
  [1, 'topic'],
  [2, 'broker'],
  [3, 'all brokers'],
  [4, 'file, environment or flag'],
  [5, 'default'],
  [6, 'broker logger'],
  [8, 'group']
])

/** Topic-level and group-level overrides. */
const OWN_SOURCES: ReadonlySet<number> = new Set([1, 8])
/** Per-broker, cluster-wide and static broker settings. */
const BROKER_SOURCES: ReadonlySet<number> = new Set([2, 3, 4])

/** The display name of a ConfigSource. */
export function sourceName(source: number): string {
  return SOURCES.get(source) ?? `source ${source}`
}

/** Whether a topic or group overrides the setting. */
export function isChanged({ configSource }: ConfigEntry): boolean {
  return OWN_SOURCES.has(configSource)
}

/** Whether a broker's setting differs from the built-in default. */
export function isChangedOnBroker({ configSource }: ConfigEntry): boolean {
  return BROKER_SOURCES.has(configSource)
}
