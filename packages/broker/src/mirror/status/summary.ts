// Combines the metadata and the brokers' reports into the status of a mirror.
import type { MirroredTopicStatus, MirrorProgress, MirrorStatus } from '@streambus/admin/requests'
import type { PartitionProgress } from '../../rpc/mirror/copy-shapes.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem, MirrorReport } from '../../rpc/mirror/status-shapes.ts'
import type { MirroredTopic } from '../context.ts'
import { isWarning } from '../link/users.ts'

const UNKNOWN: MirrorProgress = { offsetsLeft: null, bytesLeft: null, bytesPerSecond: null, lagMs: null }

export interface Observation extends Pick<MirrorStatus, 'movedGroups' | 'blockers' | 'missingBrokers'> {
  readonly link: MirrorLink
  readonly topics: readonly MirroredTopic[]
  readonly progress: readonly PartitionProgress[]
  readonly reports: readonly MirrorReport[]
  /** What a standby's topics would lose in a forced failover. */
  readonly failoverWarnings?: readonly MirrorProblem[]
}

/** The progress of each partition of a topic, or undefined if its leader did not respond. */
type Partitions = readonly (PartitionProgress | undefined)[]

export function summarize({
  link,
  topics,
  progress,
  reports,
  failoverWarnings = [],
  ...rest
}: Observation): MirrorStatus {
  const { name, sourceClusterId, isPaused, isPromoted, ...definition } = link
  // During a failover two brokers may report a partition. The higher leader epoch wins.
  const byPartition = new Map(
    progress.toSorted((a, b) => a.leaderEpoch - b.leaderEpoch).map(each => [`${each.topicId} ${each.index}`, each])
  )
  const partitionsOf = ({ id, partitions }: MirroredTopic): Partitions =>
    partitions.map(({ index }) => byPartition.get(`${id} ${index}`))
  const sortedTopics = topics.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  const statuses = sortedTopics.map(topic => topicStatus(topic, partitionsOf(topic)))
  const copying = statuses.filter(({ state }) => state === 'mirroring' || state === 'demoted')
  const hasState = (state: string): boolean => statuses.some(topic => topic.state === state)
  const total = totalOf(copying.length === 0 ? statuses : copying)
  const measured = (key: 'catchUpRate' | 'cutAgeMs'): number | null =>
    reports.find(report => report[key] !== null)?.[key] ?? null
  const problems = [
    ...sortedTopics.flatMap(topic => topicProblems(topic, isPaused ? [] : partitionsOf(topic))),
    ...reports.flatMap(report => report.problems)
  ]
  const distinct = [...new Map(problems.map(each => [`${each.kind} ${each.subject} ${each.message}`, each])).values()]
  return {
    name,
    state: hasState('promoting') ? 'promoting' : isPromoted ? 'promoted' : isPaused ? 'paused' : 'mirroring',
    sourceClusterId,
    definition,
    ...total,
    timeLeftMs: isPaused ? null : timeLeftMs(total, measured('catchUpRate')),
    cutAgeMs: measured('cutAgeMs'),
    topics: statuses.map(topic => (isPaused && topic.state === 'mirroring' ? { ...topic, state: 'paused' } : topic)),
    problems: distinct.filter(each => !isWarning(link, each)),
    warnings: [...failoverWarnings, ...distinct.filter(each => isWarning(link, each))],
    ...rest
  }
}

function topicStatus(
  { name, mirror: { state, promotion } }: MirroredTopic,
  partitions: Partitions
): MirroredTopicStatus {
  // A forced promotion does not know what it has left at the source.
  const isComplete = (state === 'promoting' || state === 'promoted') && promotion?.isForced !== true
  const progress = isComplete ? totalOf([]) : state === 'mirroring' ? totalOf(partitions.map(progressOf)) : UNKNOWN
  return { name, state, partitions: partitions.length, ...progress }
}

function progressOf(partition: PartitionProgress | undefined): MirrorProgress {
  if (partition === undefined) return UNKNOWN
  const { sourceEndOffset, highWatermark } = partition
  return { ...partition, offsetsLeft: sourceEndOffset === null ? null : Math.max(0, sourceEndOffset - highWatermark) }
}

function totalOf(parts: readonly MirrorProgress[]): MirrorProgress {
  const combine = (key: keyof MirrorProgress, add = (a: number, b: number): number => a + b): number | null =>
    parts.reduce<number | null>((sum, { [key]: value }) => (sum === null || value === null ? null : add(sum, value)), 0)
  return {
    offsetsLeft: combine('offsetsLeft'),
    bytesLeft: combine('bytesLeft'),
    bytesPerSecond: combine('bytesPerSecond'),
    lagMs: combine('lagMs', Math.max)
  }
}

/**
 * Uses the catch-up rate, because the source's producers keep adding records. With 600 MB left, a copy rate of 10 MB/s
 * and producers that write 4 MB/s, the time left is 100 s and not 60 s.
 */
function timeLeftMs({ bytesLeft, bytesPerSecond }: MirrorProgress, catchUpRate: number | null): number | null {
  if (bytesLeft === null) return null
  // A mirror of a busy source always has some bytes in flight, so one second's worth counts as caught up.
  if (bytesLeft <= (bytesPerSecond ?? 0)) return 0
  return catchUpRate !== null && catchUpRate >= 1 ? (bytesLeft / catchUpRate) * 1000 : null
}

function topicProblems({ name: subject, mirror }: MirroredTopic, partitions: Partitions): MirrorProblem[] {
  if (mirror.state === 'failed') return [{ kind: 'topic-failed', subject, message: mirror.failure?.message ?? '' }]
  if (mirror.state !== 'mirroring') return []
  const causes = partitions.map(each => (each === undefined ? 'a partition has no leader that responds' : each.problem))
  const message = causes.find(cause => cause !== null)
  return message === undefined ? [] : [{ kind: 'copy-stalled', subject, message }]
}
