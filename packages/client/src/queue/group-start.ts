// Initializes a share group at a topic's log start. Unlike share.auto.offset.reset, that needs only the Read ACLs.
import { BrokerError } from '@streambus/wire-client'
import { EARLIEST, logOffsets } from '../admin/list-offsets.ts'
import { MissingBrokers } from '../admin/missing-brokers.ts'
import { alterShareOffsets, fetchShareOffsets } from '../admin/share-groups.ts'
import { isDenied } from './explain.ts'
import type { QueueClient } from './queue-client.ts'

/**
 * Does nothing if the group has state for the topic. Resolves to false if it still has none because it has members,
 * which then consume other topics.
 */
export async function initializeGroup(client: QueueClient, groupId: string, topic: string): Promise<boolean> {
  const { cluster } = client
  const hasState = async (): Promise<boolean> =>
    (await fetchShareOffsets(cluster, [groupId])).some(each => each.topic === topic)
  const initialize = async (): Promise<boolean> => {
    if (await hasState()) return true
    const partitions = (await cluster.topic(topic)).partitions.map((_, partition) => partition)
    const starts = await logOffsets(cluster, new Map([[topic, partitions]]), EARLIEST, new MissingBrokers())
    // The leader of a partition that is offline now moves offset 0 up to its log start.
    const offsets = partitions.map(partition => ({ topic, partition, offset: starts.get(topic, partition) ?? 0 }))
    // AlterShareGroupOffsets is unconditional, and a slow leader may have left another worker time to come and go.
    if (await hasState()) return true
    const [rejected] = await alterShareOffsets(cluster, groupId, offsets)
    if (rejected !== undefined) throw rejected.error
    return true
  }
  try {
    return await client.retry(initialize)
  } catch (error) {
    const name = error instanceof BrokerError ? error.errorName : null
    if (name === 'NON_EMPTY_GROUP') return client.retry(hasState)
    // A producer needs no group, and a worker reports a missing ACL or an unusable group when it joins.
    if (isDenied(error) || name === 'GROUP_ID_NOT_FOUND' || name === 'UNSUPPORTED_VERSION') return true
    throw error
  }
}
