// Findings about unfinished jobs that hold back retention, or that were deleted.
import { counted, formatBytes, formatDuration } from '@streambus/base/format'
import { finding, type Observation } from './finding.ts'

/** Not imported from the protocol package, whose types the console's pages cannot load. */
export const KEEP_JOBS_SETTING = 'streambus.retention.keep.unfinished.jobs'
/** Records that are kept beyond their retention are reported after this time, or from KEPT_BYTES on. */
const OVERDUE_MS = 86_400_000
const KEPT_BYTES = 64 * 1024 * 1024
/** The hold time while a coordinator does not respond. It is longer than a failover. */
const UNKNOWN_HOLD_MS = 60_000

/** The records of a partition that retention would delete if its share groups had finished them. */
export interface KeptJobs {
  readonly topic: string
  readonly partition: number
  readonly bytes: number
  /** How long ago `retention.ms` ended for the oldest of these records. */
  readonly overdueMs: number
  /** The group with the lowest start offset, or the reason why there is none. */
  readonly holder: { readonly groupId: string } | 'no-group' | 'unknown'
}

/** One finding for each topic that has kept records for long, or many of them. It describes the largest partition. */
export function keptJobsFindings(partitions: readonly KeptJobs[]): Observation[] {
  const notable = partitions.filter(({ bytes, overdueMs }) => bytes >= KEPT_BYTES || overdueMs >= OVERDUE_MS)
  return Array.from(Map.groupBy(notable, ({ topic }) => topic).values(), each =>
    keptJobsFinding(each.reduce((largest, other) => (other.bytes > largest.bytes ? other : largest)))
  )
}

function keptJobsFinding({ topic, partition, bytes, overdueMs, holder }: KeptJobs): Observation {
  const overdueText = overdueMs > 0 ? `, the oldest for ${formatDuration(overdueMs)}` : ''
  const [reason, next] = explanationOf(holder)
  return finding({
    cause: 'queue-retention-held',
    subject: { kind: 'topic', name: topic },
    title: `Topic ${topic}: unfinished jobs hold back retention`,
    evidence: [
      `Partition ${partition} keeps ${formatBytes(bytes)} beyond its retention${overdueText}.`,
      reason,
      'If these records fill a disk, its broker rejects writes.'
    ],
    next,
    topics: [topic],
    ...(holder === 'unknown' && { holdMs: UNKNOWN_HOLD_MS })
  })
}

function explanationOf(holder: KeptJobs['holder']): [reason: string, next: string] {
  if (holder === 'unknown') return ['A group coordinator did not respond.', 'Look for a broker that is down.']
  if (holder === 'no-group')
    return ['No share group consumes the topic.', 'Start a worker, or delete the topic, which deletes these jobs.']
  const next =
    'Let workers finish the oldest jobs of that group, or delete the group if it is abandoned. Retention then deletes its jobs.'
  return [`Share group ${holder.groupId} has not finished the oldest of these records.`, next]
}

/** @deprecated Only brokers of release 0.3.0 evict jobs. */
export function evictedJobsFinding(topic: string, brokerId: number, recordCount: number): Observation {
  const records = `${counted(recordCount, 'expired record')} that it had kept for unfinished jobs`
  return finding({
    cause: 'queue-jobs-evicted',
    severity: 'critical',
    subject: { kind: 'topic', name: topic },
    title: `Topic ${topic}: unfinished jobs were deleted to free disk space`,
    evidence: [
      `The disk of broker ${brokerId} was almost full, so the broker deleted ${records}.`,
      'These jobs are lost if the broker leads their partition, or becomes its leader before they are finished.'
    ],
    next: 'Free or add disk space. Then start workers, or delete the share groups whose jobs may be lost.',
    brokers: [brokerId],
    topics: [topic]
  })
}

/** `losses` has, for each partition of a queue, the number of unfinished jobs that were recently deleted. */
export function deletedJobsFindings(
  groupId: string,
  losses: readonly { readonly topic: string; readonly count: number }[]
): Observation[] {
  const byTopic = Map.groupBy(
    losses.filter(({ count }) => count > 0),
    ({ topic }) => topic
  )
  if (byTopic.size === 0) return []
  const evidence = Array.from(byTopic, ([topic, partitions]) => {
    const jobCount = partitions.reduce((sum, { count }) => sum + count, 0)
    return `Topic ${topic} lost ${counted(jobCount, 'unfinished job')}.`
  })
  const remedy = `To keep jobs from retention, set ${KEEP_JOBS_SETTING}=true on the topic.`
  return [
    finding({
      cause: 'queue-jobs-deleted',
      severity: 'critical',
      subject: { kind: 'queue', name: groupId },
      title: `Queue ${groupId}: unfinished jobs were deleted`,
      evidence,
      next: `Add the jobs again. ${remedy} If it is set, look for DeleteRecords or compaction.`,
      topics: [...byTopic.keys()]
    })
  ]
}
