// Computes the effective min.insync.replicas of a partition. Leaders, the controller and metrics all use this file.
import type { PartitionImage, TopicImage } from './image.ts'

export const MIN_IN_SYNC = 'min.insync.replicas'
/**
 * From this replication factor on, min.insync.replicas defaults to 2: committed records then survive the loss of one
 * disk, and writes continue while one broker is down.
 */
const REPLICAS_FOR_MIN_ISR_2 = 3

/** The configured min.insync.replicas, or null if it is unset and the default for the replication factor applies. */
export type MinInSyncSetting = number | null

type TopicConfigs = Pick<TopicImage, 'configs' | 'automatic'>
type Assignment = Pick<PartitionImage, 'replicas' | 'adding'>

/** Replicas that a reassignment is adding do not count, or writes would stop until they have caught up. */
export function replicationFactorOf({ replicas, adding }: Assignment): number {
  return replicas.length - (adding?.length ?? 0)
}

export function defaultMinInSync(replicationFactor: number): number {
  return replicationFactor < REPLICAS_FOR_MIN_ISR_2 ? 1 : 2
}

/** The smallest ISR with which the partition commits records. As in Kafka 4, it is capped at the replication factor. */
export function effectiveMinInSync(setting: MinInSyncSetting, partition: Assignment): number {
  const replicationFactor = replicationFactorOf(partition)
  return Math.min(setting ?? defaultMinInSync(replicationFactor), replicationFactor)
}

/**
 * A topic's min.insync.replicas, or else `brokerSetting`. If the topic's value is a default that the controller stored
 * for brokers of older releases (see MinInSyncPolicy), the larger of the two applies, because the controller may assume
 * that at least the stored value is enforced.
 */
export function minInSyncOfTopic(
  { configs, automatic }: TopicConfigs,
  brokerSetting: MinInSyncSetting
): MinInSyncSetting {
  const topicSetting = parseMinInSync(configs.get(MIN_IN_SYNC))
  if (topicSetting === null) return brokerSetting
  return automatic?.has(MIN_IN_SYNC) === true ? Math.max(topicSetting, brokerSetting ?? topicSetting) : topicSetting
}

/** Returns null for a missing or unparsable value. As with every stored setting, both count as unset. */
export function parseMinInSync(text: string | null | undefined): MinInSyncSetting {
  const value = Number(text ?? Number.NaN)
  return Number.isInteger(value) && value >= 1 ? value : null
}

/** The settings that a user has set on the topic, without stored defaults. */
export function explicitConfigs({ configs, automatic }: TopicConfigs): ReadonlyMap<string, string> {
  if (automatic === undefined || automatic.size === 0) return configs
  return new Map([...configs].filter(([key]) => !automatic.has(key)))
}
