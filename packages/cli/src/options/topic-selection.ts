// Parses --topic options such as `orders:0,1,2` and checks that the partitions exist.
import type { ClusterClient } from '@streambus/wire-client'
import { parseInteger, UsageError } from '../usage-error.ts'

/** Partitions by topic; null selects all partitions of the topic. */
export type TopicSelection = ReadonlyMap<string, readonly number[] | null>

const PARTITION_MAX = 2 ** 31 - 1

/** Parses `--topic orders` and `--topic orders:0,1,2`. Repeating a topic merges its partitions. Throws UsageError. */
export function parseTopics(texts: readonly string[]): TopicSelection {
  const selection = new Map<string, readonly number[] | null>()
  for (const text of texts) {
    const colon = text.indexOf(':')
    const topic = colon < 0 ? text : text.slice(0, colon)
    if (topic === '') throw new UsageError(`--topic is '${text}'; expected TOPIC or TOPIC:0,1,2`)
    const partitions = colon < 0 ? null : parsePartitions(text.slice(colon + 1), text)
    const previousIds = selection.get(topic)
    const isAll = partitions === null || previousIds === null
    selection.set(topic, isAll ? null : [...new Set([...(previousIds ?? []), ...partitions])].sort((a, b) => a - b))
  }
  return selection
}

function parsePartitions(list: string, text: string): number[] {
  return list.split(',').map(part => parseInteger(part, `--topic ${text}: partition`, { min: 0, max: PARTITION_MAX }))
}

/** Throws UsageError for an unknown partition, and BrokerError for an unknown topic. */
export async function resolveTopics(cluster: ClusterClient, selection: TopicSelection): Promise<Map<string, number[]>> {
  const partitionsByTopic = new Map<string, number[]>()
  for (const [name, selectedIds] of selection) {
    const { partitions } = await cluster.topic(name)
    const allIds = partitions.map(({ partitionIndex }) => partitionIndex).sort((a, b) => a - b)
    const unknownId = selectedIds?.find(partition => !allIds.includes(partition))
    if (unknownId !== undefined) {
      throw new UsageError(
        `--topic lists partition ${unknownId}, but topic ${name} has partitions 0 … ${allIds.length - 1}`
      )
    }
    partitionsByTopic.set(name, selectedIds === null ? allIds : [...selectedIds])
  }
  return partitionsByTopic
}
