// The names of the topics in which the group and transaction coordinators store their state.

export const OFFSETS_TOPIC = '__consumer_offsets'
export const TRANSACTIONS_TOPIC = '__transaction_state'
/** The topic of the end-to-end probe. Unlike the others, it is written with Produce requests. */
export const PROBE_TOPIC = '__streambus_probe'

/** Includes those that only Apache Kafka has. */
const INTERNAL_TOPICS: ReadonlySet<string> = new Set([
  OFFSETS_TOPIC,
  TRANSACTIONS_TOPIC,
  PROBE_TOPIC,
  '__share_group_state',
  '__cluster_metadata'
])

export function isInternalTopic(name: string): boolean {
  return INTERNAL_TOPICS.has(name)
}
