// Finds and names the offline partitions that a result of the `txn` commands lacks.
import type { MetadataResponse } from '@streambus/protocol'
import { printable } from '../output/format.ts'

const NAMED_MAX = 20

export interface OfflinePartition {
  readonly topic: string
  readonly partition: number
  readonly replicas: readonly number[]
}

export function offlineIn(topics: MetadataResponse['topics']): OfflinePartition[] {
  return topics.flatMap(({ name, partitions }) =>
    partitions
      .filter(({ leaderId }) => leaderId < 0)
      .map(({ partitionIndex, replicaNodes }) => ({
        topic: name ?? '',
        partition: partitionIndex,
        replicas: replicaNodes
      }))
  )
}

/** `orders:0, orders:3 are offline (assigned to broker 2)`. */
export function offlineText(offline: readonly OfflinePartition[]): string {
  const names = offline.slice(0, NAMED_MAX).map(({ topic, partition }) => `${printable(topic)}:${partition}`)
  const more = offline.length > NAMED_MAX ? ` and ${offline.length - NAMED_MAX} more` : ''
  const brokers = [...new Set(offline.flatMap(({ replicas }) => replicas))].sort((a, b) => a - b)
  const verb = offline.length === 1 ? 'is' : 'are'
  return `${names.join(', ')}${more} ${verb} offline (assigned to broker ${brokers.join(', ')})`
}

/** One line; none if the result is complete. */
export function offlineNotice(offline: readonly OfflinePartition[]): string[] {
  return offline.length === 0 ? [] : [`partial result: ${offlineText(offline)}`]
}
