// Collects the sizes of replicas from the brokers that hold them, with one request per broker.
export interface PartitionId {
  readonly topicId: string
  readonly index: number
}

/**
 * Reads replica sizes from one broker, in request order. A size is null if the replica's log is not open. The result is
 * null if the broker does not respond.
 */
export type ReplicaSizeSource = (
  brokerId: number,
  partitions: readonly PartitionId[]
) => Promise<readonly (number | null)[] | null>

export interface ReplicaSizes {
  /** The replica's size in bytes; null if unknown. */
  get(partition: PartitionId, brokerId: number): number | null
  readonly missingBrokers: readonly number[]
}

/** Reads the replicas' sizes. Skips the broker id −1, which stands for the leader of an offline partition. */
export async function collectSizes(
  source: ReplicaSizeSource,
  requests: readonly (PartitionId & { readonly brokers: readonly number[] })[]
): Promise<ReplicaSizes> {
  const keyOf = ({ topicId, index }: PartitionId, brokerId: number): string => `${topicId} ${index} ${brokerId}`
  const replicas = requests.flatMap(({ topicId, index, brokers }) =>
    brokers.filter(brokerId => brokerId !== -1).map(brokerId => ({ brokerId, partition: { topicId, index } }))
  )
  const sizes = new Map<string, number | null>()
  const missingBrokers: number[] = []
  await Promise.all(
    Array.from(
      Map.groupBy(replicas, ({ brokerId }) => brokerId),
      async ([brokerId, brokerReplicas]) => {
        const partitions = brokerReplicas.map(({ partition }) => partition)
        const response = await source(brokerId, partitions)
        if (response === null) missingBrokers.push(brokerId)
        for (const [position, partition] of partitions.entries())
          sizes.set(keyOf(partition, brokerId), response?.[position] ?? null)
      }
    )
  )
  return {
    get: (partition, brokerId) => sizes.get(keyOf(partition, brokerId)) ?? null,
    missingBrokers: missingBrokers.sort((a, b) => a - b)
  }
}

/** Sums each partition's size on its leader, multiplied by `copies`. */
export async function measure(
  source: ReplicaSizeSource,
  partitions: readonly (PartitionId & { readonly leader: number; readonly copies: number })[]
): Promise<{ readonly bytes: number; readonly unknownPartitions: number }> {
  const countedPartitions = partitions.filter(({ copies }) => copies > 0)
  const sizes = await collectSizes(
    source,
    countedPartitions.map(partition => ({ ...partition, brokers: [partition.leader] }))
  )
  const total = { bytes: 0, unknownPartitions: 0 }
  for (const partition of countedPartitions) {
    const size = sizes.get(partition, partition.leader)
    if (size === null) total.unknownPartitions++
    else total.bytes += size * partition.copies
  }
  return total
}
