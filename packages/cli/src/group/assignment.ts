// Formats the partitions assigned to a group member.
import type { TopicPartitions } from '@streambus/protocol/consumer-protocol'

/** As Kafka's tools write it: `orders:0,1,2 clicks:0`. */
export function assignmentText(assignment: readonly TopicPartitions[]): string {
  return assignment.map(({ topic, partitions }) => `${topic}:${partitions.join(',')}`).join(' ')
}

export function partitionCount(assignment: readonly TopicPartitions[]): number {
  return assignment.reduce((count, { partitions }) => count + partitions.length, 0)
}
