// Predicts a topic's effective cleanup settings (retention, compaction, tiering) after changes of topics and brokers.
import { CLEANUP_PAUSE, describeConfigsApi } from '@streambus/protocol'
import { type ConfigEntry, ConfigResourceType, type ConfigUpdate, RESOURCES_PER_REQUEST } from '../requests/configs.ts'
import type { Sender } from '../requests/sender.ts'
import type { EffectiveConfigValues } from './topic-warnings.ts'

/** The cleanup settings of a topic, each with the dynamic broker setting that provides its default. */
const CLEANUP_CONFIGS: ReadonlyMap<string, string | null> = new Map([
  ['cleanup.policy', 'log.cleanup.policy'],
  ['delete.retention.ms', 'log.cleaner.delete.retention.ms'],
  ['min.compaction.lag.ms', 'log.cleaner.min.compaction.lag.ms'],
  ['remote.storage.enable', null],
  ['retention.bytes', 'log.retention.bytes'],
  ['retention.ms', 'log.retention.ms'],
  [CLEANUP_PAUSE, null]
])
const UNIT_MS: Readonly<Record<string, number>> = { 'log.retention.minutes': 60_000, 'log.retention.hours': 3_600_000 }
/** Kafka's ConfigSource codes, in order of precedence. */
const SOURCE = { topic: 1, broker: 2, allBrokers: 3, static: 4 } as const

export interface ConfigTransition {
  readonly before: EffectiveConfigValues
  readonly after: EffectiveConfigValues
}

export function changesCleanup({ type, changes }: ConfigUpdate): boolean {
  const names = [...(type === ConfigResourceType.topic ? CLEANUP_CONFIGS.keys() : CLEANUP_CONFIGS.values())]
  return changes.some(({ name }) => names.includes(name))
}

/** The topics' settings on the broker `brokerId`. Omits a topic if one of its values is unknown. */
export async function predictCleanupConfigs(
  sender: Pick<Sender, 'send'>,
  brokerId: number,
  topics: readonly string[],
  updates: readonly ConfigUpdate[]
): Promise<Map<string, ConfigTransition>> {
  const byResource = new Map(updates.map(update => [`${update.type} ${update.name}`, update]))
  const transitions = new Map<string, ConfigTransition>()
  for (let start = 0; start < topics.length; start += RESOURCES_PER_REQUEST) {
    const resources = topics.slice(start, start + RESOURCES_PER_REQUEST).map(resourceName => {
      return { resourceType: ConfigResourceType.topic, resourceName, configurationKeys: [...CLEANUP_CONFIGS.keys()] }
    })
    const { results } = await sender.send(describeConfigsApi, { resources, includeSynonyms: true })
    for (const { resourceName: topic, errorCode, configs } of results) {
      const bySource = new Map([
        [SOURCE.topic, byResource.get(`${ConfigResourceType.topic} ${topic}`)],
        [SOURCE.broker, byResource.get(`${ConfigResourceType.broker} ${brokerId}`)],
        [SOURCE.allBrokers, byResource.get(`${ConfigResourceType.broker} `)]
      ])
      const before = new Map(configs.map(({ name, value }) => [name, value]))
      const after = new Map(configs.map(entry => [entry.name, valueAfter(entry, bySource)?.toLowerCase() ?? null]))
      if (errorCode === 0 && ![...after.values()].includes(null)) transitions.set(topic, { before, after })
    }
  }
  return transitions
}

/** Returns null if the broker does not report the default that would apply. */
function valueAfter(entry: ConfigEntry, updates: ReadonlyMap<number, ConfigUpdate | undefined>): string | null {
  for (const [source, update] of updates) {
    const name = source === SOURCE.topic ? entry.name : CLEANUP_CONFIGS.get(entry.name)
    const setting =
      update?.changes.find(each => each.name === name) ?? entry.synonyms.find(each => each.source === source)
    if (setting !== undefined && setting.value !== null) return setting.value
  }
  if (entry.configSource >= SOURCE.static) return entry.value
  const { name = '', value = null } = entry.synonyms.find(({ source }) => source >= SOURCE.static) ?? {}
  const unitMs = UNIT_MS[name]
  return unitMs === undefined || value === null ? value : String(Math.max(-1, Number(value) * unitMs))
}
