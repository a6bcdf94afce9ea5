// Detects a consumer in a crash loop, and the record that probably causes it.
import { durationText, type GroupDetails, type LagReason } from '@streambus/admin/lag'
import type { ClusterSource } from './cluster-source.ts'

const WINDOW_MS = 30 * 60_000
/** The restarts per member that indicate a crash loop. A deployment causes fewer. */
const RESTARTS_MIN = 3
/** The crash loop counts as over after this many mean restart intervals without a restart. */
const QUIET_INTERVALS = 2
const QUIET_MS_MIN = 60_000

/** Describes a group's crash loop. Resolves to null if its consumers are stable. */
export async function crashLoopReason(
  details: GroupDetails,
  cluster: Pick<ClusterSource, 'topics'>,
  nowMs: number
): Promise<LagReason | null> {
  const departures = details.events.filter(({ kind, timeMs }) => isDeparture(kind) && timeMs > nowMs - WINDOW_MS)
  const [first, last] = [departures[0], departures.at(-1)]
  const restartCount = Math.floor(departures.length / Math.max(1, details.lag.memberCount))
  if (first === undefined || last === undefined || restartCount < RESTARTS_MIN) return null
  const meanIntervalMs = (last.timeMs - first.timeMs) / (departures.length - 1)
  if (nowMs - last.timeMs > Math.max(QUIET_MS_MIN, QUIET_INTERVALS * meanIntervalMs)) return null
  return {
    kind: 'restarting',
    label: 'keeps failing',
    text: `Its consumers left or timed out ${departures.length} times in the last ${durationText(nowMs - first.timeMs)}, and rejoined each time.`,
    next: 'They probably fail on a record. Check the next unread record and their log.',
    record: await suspectedRecord(details, cluster)
  }
}

function isDeparture(kind: GroupDetails['events'][number]['kind']): boolean {
  return kind === 'left' || kind === 'expired'
}

/**
 * The record that probably crashes the consumer: the first record of a partition without a committed offset, or else
 * the next record of the lagging partition with the oldest commit.
 */
async function suspectedRecord(
  { lag, description: { members } }: GroupDetails,
  cluster: Pick<ClusterSource, 'topics'>
): Promise<LagReason['record']> {
  const { partitions } = lag
  const assignedTopics = members.flatMap(member => [...(member.owned?.keys() ?? [])])
  const topics = await cluster.topics([...new Set([...assignedTopics, ...partitions.map(each => each.topic)])])
  for (const { name, partitions: topicPartitions } of topics.value) {
    const committedIndexes = new Set(partitions.filter(each => each.topic === name).map(({ partition }) => partition))
    const unreadPartition = topicPartitions.find(
      ({ index, log }) => !committedIndexes.has(index) && log && log.highWatermark > log.logStartOffset
    )
    if (unreadPartition?.log)
      return { topic: name, partition: unreadPartition.index, offset: unreadPartition.log.logStartOffset }
  }
  const oldestCommit = partitions.filter(each => (each.lag ?? 0) > 0).toSorted((a, b) => a.commitMs - b.commitMs)[0]
  return oldestCommit === undefined
    ? null
    : { topic: oldestCommit.topic, partition: oldestCommit.partition, offset: oldestCommit.committedOffset }
}
