// The settings that a restore adds to the new cluster's metadata: the old brokers' topic defaults, and cleanup pauses.
import { CLEANUP_PAUSE } from '../config/cleanup-pause.ts'
import { CUT_COUNT_SETTINGS, STARTUP_ONLY_DEFAULTS } from '../config/static-defaults.ts'
import type { MetadataState } from '../metadata/image.ts'
import { savedStaticDefaults, savedTopicSettings, staticDefaultsRecord } from '../metadata/saved-settings.ts'
import { isManagedTopic } from '../metadata/topic-names.ts'

/** The value of `--cleanup-pause` with which no topic is paused, even if it was in the backup. */
export const NO_PAUSE = 'none'

export interface RestoredSettings {
  /** Static topic defaults that are now dynamic defaults of the cluster. Null if the backup does not have them. */
  readonly clusterDefaults: Readonly<Record<string, string>> | null
  /** Static settings that the operator has to configure again. */
  readonly startupSettings: Readonly<Record<string, string>>
  /** The paused topics, by the value of their pause. */
  readonly pausedTopics: Readonly<Record<string, readonly string[]>>
}

/**
 * Changes `state`, the metadata of a backup. The defaults are not copied into each topic, because new topics need them
 * too, and because a topic's own segment.ms or segment.bytes acts differently from an inherited one.
 */
export function restoreSettings(state: MetadataState, cleanupPause?: string): RestoredSettings {
  const pausedTopics: Record<string, string[]> = {}
  for (const topic of Array.from(state.topics())) {
    const { name } = topic
    if (isManagedTopic(name)) continue
    const value = cleanupPause ?? savedTopicSettings(state, topic).pause
    state.apply({
      type: 'config',
      resource: 'topic',
      name,
      key: CLEANUP_PAUSE,
      value: value === NO_PAUSE ? null : value
    })
    if (value === NO_PAUSE) continue
    pausedTopics[value] ??= []
    pausedTopics[value].push(name)
  }
  const staticDefaults = savedStaticDefaults(state)
  const clusterDefaults: Record<string, string> = {}
  const startupSettings: Record<string, string> = {}
  for (const [key, value] of Object.entries(staticDefaults ?? {})) {
    if (CUT_COUNT_SETTINGS.some(name => name === key)) continue
    if (STARTUP_ONLY_DEFAULTS.some(name => name === key)) startupSettings[key] = value
    else if (!state.configsOf('broker', '').has(key)) {
      state.apply({ type: 'config', resource: 'broker', name: '', key, value })
      clusterDefaults[key] = value
    }
  }
  state.apply(staticDefaultsRecord(null))
  return { clusterDefaults: staticDefaults && clusterDefaults, startupSettings, pausedTopics }
}
