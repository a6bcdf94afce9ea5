// Says which topic settings a mirror copies from its source.
import type { TopicSettingName } from './topic-schema.ts'

/** They decide which records a topic accepts and keeps, so a mirror and an export include even their defaults. */
export const RECORD_SETTINGS: ReadonlySet<string> = new Set<TopicSettingName>([
  'cleanup.policy',
  'compression.type',
  'delete.retention.ms',
  'max.compaction.lag.ms',
  'max.message.bytes',
  'message.timestamp.after.max.ms',
  'message.timestamp.before.max.ms',
  'message.timestamp.type',
  'min.compaction.lag.ms',
  'retention.bytes',
  'retention.ms'
])

export const TIERING_SETTING = /^(remote|local)\./
const OPERATIONAL_SETTING = /^(min\.insync|unclean|flush|(leader|follower)\.replication|streambus\.(backup|deletion))\./

/** Whether the setting follows the source. The others describe how a cluster stores the topic, and are copied once. */
export function followsSource(name: string): boolean {
  return !TIERING_SETTING.test(name) && !OPERATIONAL_SETTING.test(name)
}
