// Detects a consumer in a crash loop, and the record that probably causes it.

import { agoText, type GroupDetails, type LagReason } from '@streambus/admin/lag'
import type { ClusterSource } from './cluster-source.ts'

const WATCHED_MS = 30 * 60_000
/** Deployments do not replace every consumer this often. */
const TIMES_MIN = 3
/** The loop is over after this many times the usual interval between two failures. */
const PATIENCE = 2
const PATIENCE_MS_MIN = 60_000

/** Null: the group's consumers are stable. */
export async function ofRestarts(
  details: GroupDetails,
  cluster: Pick<ClusterSource, 'topics'>,
  nowMs: number
): Promise<LagReason | null> {
  const gone = details.events.filter(({ kind, timeMs }) => isGone(kind) && timeMs > nowMs - WATCHED_MS)
  const [first, last] = [gone[0], gone.at(-1)]
  const times = Math.floor(gone.length / Math.max(1, details.lag.memberCount))
  if (first === undefined || last === undefined || times < TIMES_MIN) return null
  const usualMs = (last.timeMs - first.timeMs) / (gone.length - 1)
  if (nowMs - last.timeMs > Math.max(PATIENCE_MS_MIN, PATIENCE * usualMs)) return null
  return {
    kind: 'restarting',
    label: 'keeps failing',
    text: `Its consumers left or timed out ${gone.length} times in the last ${agoText(nowMs - first.timeMs)}, and rejoined each time.`,
    next: 'They probably fail on a record. Check the next unread record and their log.',
    record: await suspectOf(details, cluster)
  }
}

function isGone(kind: GroupDetails['events'][number]['kind']): boolean {
  return kind === 'left' || kind === 'expired'
}

/** The next record of a partition without a commit, or else of the lagging partition with the oldest commit. */
async function suspectOf(
  { lag, description: { members } }: GroupDetails,
  cluster: Pick<ClusterSource, 'topics'>
): Promise<LagReason['record']> {
  const { partitions } = lag
  const owned = members.flatMap(member => [...(member.owned?.keys() ?? [])])
  const topics = await cluster.topics([...new Set([...owned, ...partitions.map(each => each.topic)])])
  for (const { name, partitions: all } of topics.value) {
    const committed = new Set(partitions.filter(each => each.topic === name).map(({ partition }) => partition))
    const unread = all.find(({ index, log }) => !committed.has(index) && log && log.highWatermark > log.logStartOffset)
    if (unread?.log) return { topic: name, partition: unread.index, offset: unread.log.logStartOffset }
  }
  const behind = partitions.filter(each => (each.lag ?? 0) > 0).toSorted((a, b) => a.commitMs - b.commitMs)[0]
  return behind === undefined
    ? null
    : { topic: behind.topic, partition: behind.partition, offset: behind.committedOffset }
}
