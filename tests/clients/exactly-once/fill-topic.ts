// Writes the records that a client has to work on.
import { Producer } from '@streambus/client'
import type { ClusterClient } from '@streambus/wire-client'

const BATCH_BYTES = 2048

export interface Pair {
  readonly key: string
  readonly value: string
}

/** `partitions` has the records of each partition, in order. */
export async function fillTopic(
  cluster: ClusterClient,
  topic: string,
  partitions: readonly (readonly Pair[])[]
): Promise<void> {
  for (const [partition, pairs] of partitions.entries()) {
    const producer = await Producer.open(cluster, { topic, partition, batchBytes: BATCH_BYTES })
    for (const { key, value } of pairs) producer.append(Buffer.from(key), Buffer.from(value))
    await producer.flush()
  }
}
