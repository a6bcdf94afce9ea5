// Finds the partitions in an unusual state, without visiting the topics that have not changed since the last search.
import type { PartitionImage, TopicImage } from './image.ts'

type PartitionFilter = (topic: Pick<TopicImage, 'partitions'>) => readonly PartitionImage[]

/** The partitions that have no leader, or a replica outside the ISR. */
export const degradedPartitions = cachedFilter(
  ({ leader, isr, replicas }) => leader < 0 || isr.length < replicas.length
)

/** The partitions that their preferred replica does not lead. */
export const displacedPartitions = cachedFilter(({ leader, replicas }) => leader !== replicas[0])

/** Every change of a partition replaces its topic's array, so a cached result never becomes outdated. */
function cachedFilter(matches: (partition: PartitionImage) => boolean): PartitionFilter {
  const cache = new WeakMap<TopicImage['partitions'], readonly PartitionImage[]>()
  return ({ partitions }) => {
    let result = cache.get(partitions)
    if (result === undefined) {
      result = partitions.filter(matches)
      cache.set(partitions, result)
    }
    return result
  }
}
