// Counts partitions for people, who expect the number of their own: __consumer_offsets alone adds 50.
import { countedWithInternal } from '@streambus/base/format'
import { isInternalTopic } from '@streambus/protocol/internal-topics'

interface OfTopic {
  readonly topic: string
}

/** The partitions that are not those of an internal topic. */
export function userPartitions<Partition extends OfTopic>(partitions: readonly Partition[]): Partition[] {
  return partitions.filter(({ topic }) => !isInternalTopic(topic))
}

/** Such as '3 partitions (+50 internal)'. */
export function countedPartitions(partitions: readonly OfTopic[]): string {
  const { length } = userPartitions(partitions)
  return countedWithInternal(length, partitions.length - length, 'partition')
}
