// Measures the age of unread records from their timestamps, for brokers that do not report lag in seconds.
import { fetchPartition, walkRecords } from '@streambus/client'
import type { ClusterClient } from '@streambus/wire-client'
import type { GroupLag, PartitionLag } from './partition-lag.ts'

/** One batch is read from each of at most this many partitions, those with the largest lag. */
const PARTITIONS_MAX = 50

/** Seconds since the oldest unread record of a group was written; null: not known. */
export async function unreadSeconds(
  cluster: ClusterClient,
  { partitions }: GroupLag,
  nowMs: number
): Promise<number | null> {
  const behind = partitions.filter(({ lag }) => (lag ?? 0) > 0).sort((a, b) => (b.lag ?? 0) - (a.lag ?? 0))
  const times = await Promise.all(
    behind.slice(0, PARTITIONS_MAX).map(partition => writtenMs(cluster, partition).catch(() => null))
  )
  const known = times.filter(time => time !== null && time >= 0) as number[]
  return known.length === 0 ? null : Math.max(0, nowMs - Math.min(...known)) / 1000
}

/** When the first unread record was written. Throws BrokerError and WireError. */
async function writtenMs(
  cluster: ClusterClient,
  { topic, partition, committed }: PartitionLag
): Promise<number | null> {
  if (committed === null) return null
  const { records } = await fetchPartition(cluster, { topic, partition, offset: committed, bytesMax: 1 })
  let found: number | null = null
  walkRecords(records ?? Buffer.alloc(0), ({ offset, timestamp }) => {
    if (offset < committed) return true
    found = timestamp
    return false
  })
  return found
}
