// Copies numbers from one topic into another, each doubled, with the offsets in the same transaction.
import { check, coordinatorOf } from '@streambus/client'
import { offsetFetchApi } from '@streambus/protocol'
import type { ClusterClient } from '@streambus/wire-client'
import { fillTopic } from './fill-topic.ts'
import type { Job, JobResources } from './job.ts'

const PARTITIONS = 4
const KEYS = 100

/**
 * Record `i` has the key `i % 100`, and each key stays in one partition. The client's group is named after the output
 * topic.
 */
export function copyJob(records: number, { input, output }: JobResources): Job {
  const numbers = Array.from({ length: PARTITIONS }, (_, partition) =>
    Array.from({ length: Math.ceil((records - partition) / PARTITIONS) }, (__, i) => i * PARTITIONS + partition)
  )
  const doubled = (number: number): string => `${number % KEYS}=${number * 2}`
  return {
    topics: { [input]: PARTITIONS, [output]: PARTITIONS },
    output,
    offsets: '__consumer_offsets',
    expected: new Map(numbers.map((all, partition) => [`partition ${partition}`, all.map(doubled)])),
    arguments: worker => [input, output, `${output}-${worker}`],
    prepare: cluster =>
      fillTopic(
        cluster,
        input,
        numbers.map(all => all.map(number => ({ key: String(number % KEYS), value: String(number) })))
      ),
    placeOf: ({ partition, key, value }) => [`partition ${partition}`, `${key}=${value}`],
    async problems(cluster) {
      const committed = await committedOffsets(cluster, output, input)
      return numbers.flatMap(({ length }, partition) => {
        const offset = committed.get(partition)
        return offset === length ? [] : [`the group is at ${offset} of ${length} in partition ${partition}`]
      })
    }
  }
}

/** The group's offsets by partition. Waits for pending transactional commits. */
function committedOffsets(
  cluster: ClusterClient,
  groupId: string,
  topic: string
): Promise<ReadonlyMap<number, number>> {
  return cluster.retry(async () => {
    const partitionIndexes = Array.from({ length: PARTITIONS }, (_, partition) => partition)
    const groups = [{ groupId, topics: [{ name: topic, partitionIndexes }] }]
    const connection = await coordinatorOf(cluster, groupId)
    const response = await connection.send(offsetFetchApi, { groups, requireStable: true }, { version: 8 })
    const partitions = response.groups[0]?.topics[0]?.partitions ?? []
    for (const result of partitions) check(`offsets of ${groupId}`, result)
    return new Map(partitions.map(({ partitionIndex, committedOffset }) => [partitionIndex, committedOffset]))
  })
}
