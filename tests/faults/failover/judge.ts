// Compares the acknowledged records with the final contents of the topic.
import { readPartition } from '@streambus/client'
import type { ClusterClient } from '@streambus/wire-client'

const FETCH_BYTES = 8 << 20

export interface TopicFaults {
  /** Records that were acknowledged but are missing. */
  readonly lost: number
  /** Duplicate records. */
  readonly doubled: number
  /** Records that follow a higher number in the same partition. */
  readonly outOfOrder: number
}

export async function verifyTopic(
  client: ClusterClient,
  { topic, partitions }: { readonly topic: string; readonly partitions: number },
  acknowledged: readonly number[]
): Promise<TopicFaults> {
  const found = new Set<number>()
  let doubled = 0
  let outOfOrder = 0
  for (let partition = 0; partition < partitions; partition++) {
    let largest = -1
    for (const number of await numbersIn(client, topic, partition)) {
      if (found.has(number)) doubled++
      else if (number < largest) outOfOrder++
      found.add(number)
      largest = Math.max(largest, number)
    }
  }
  return { lost: acknowledged.filter(number => !found.has(number)).length, doubled, outOfOrder }
}

async function numbersIn(client: ClusterClient, topic: string, partition: number): Promise<number[]> {
  const records = await readPartition(client, { topic, partition, offset: 0, bytesMax: FETCH_BYTES })
  return records.map(({ value }) => Number(value))
}
