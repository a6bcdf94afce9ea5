// Findings about records that a consumer group or a queue will never finish: skipped, dead or deleted ones. An
// operator's offset reset, cancellation or discard is deliberate, and is no finding.
import { counted, formatDuration, formatTimestamp, shellArguments, shellWord } from '@streambus/base/format'
import type { ExceptionRange } from '../fates.ts'
import { finding, type Observation, REPEATS_MIN, type Subject } from './finding.ts'

/** A skip or a deletion is reported for this long. */
export const UNFINISHED_WINDOW_MS = 3_600_000
/** Dead jobs are an incident from this share of the jobs that ended within DEAD_WINDOW_MS, and a hint below it. */
const DEAD_SHARE_MIN = 0.05
export const DEAD_WINDOW_MS = 600_000
const RESET_STEP =
  'To process the skipped records, stop the consumers and reset the offsets. A reset repeats later records, and skips none.'

export interface TopicDeletion {
  readonly topic: string
  readonly timeMs: number
  /** The records that the reader had not finished. */
  readonly records: number
  readonly canBeUndeleted: boolean
  readonly isNameTaken: boolean
}

export interface UnfinishedWork {
  readonly subject: Subject
  /** The skipped and the dead records of any age. */
  readonly ranges: readonly ExceptionRange[]
  /** The topics that were deleted within UNFINISHED_WINDOW_MS, while the reader was using them. */
  readonly deletions: readonly TopicDeletion[]
  /** The dead jobs of any age that wait for a retry or a discard, and their topics. */
  readonly deadJobs: { readonly count: number; readonly topics: readonly string[] }
  /** About how many records got a final fate within DEAD_WINDOW_MS. */
  readonly endedCount: number
}

export function unfinishedFindings(work: UnfinishedWork, nowMs: number): Observation[] {
  return [
    ...work.deletions.flatMap(deletion => deletionFindings(work.subject, deletion)),
    ...skipFindings(work, nowMs),
    ...deadFindings(work, nowMs)
  ]
}

/** A finding for the topic, which is the same for all its readers, and one for this reader's loss. */
function deletionFindings(reader: Subject, deleted: TopicDeletion): Observation[] {
  const { topic, timeMs, records, canBeUndeleted, isNameTaken } = deleted
  const command = `streambus topic undelete ${isNameTaken ? '--as NEW_NAME ' : ''}${shellArguments([topic])}`
  const deletion = finding({
    cause: 'topic-deleted',
    severity: 'critical',
    subject: { kind: 'topic', name: topic },
    title: `Topic ${topic} was deleted while it was in use`,
    evidence: [
      `It was deleted at ${formatTimestamp(timeMs)}.`,
      ...(isNameTaken ? ['A new topic has taken its name, and has none of these records.'] : [])
    ],
    isOver: isNameTaken,
    next: canBeUndeleted
      ? `Unless that was intended, bring it back before delete.topic.retention.ms ends: \`${command}\`.`
      : 'It cannot be undeleted. Restore it from a backup, or produce the records again.',
    topics: [topic]
  })
  const isQueue = reader.kind === 'queue'
  const [kind, noun] = isQueue ? (['Queue', 'job'] as const) : (['Group', 'record'] as const)
  const loss = {
    cause: isQueue ? 'queue-jobs-deleted' : 'records-lost',
    subject: reader,
    title: `${kind} ${reader.name}: ${counted(records, noun)} deleted unfinished`,
    evidence: [`They were deleted with topic ${topic}.`],
    next: 'They return if their topic is undeleted.'
  } as const
  return [deletion, { ...deletion, ...loss }]
}

/** A skip for lack of a committed offset is an incident. A seek may be intended, so it is a hint unless it repeats. */
function skipFindings({ subject, ranges }: UnfinishedWork, nowMs: number): Observation[] {
  const isRecent = ({ timeMs }: ExceptionRange): boolean => nowMs - timeMs < UNFINISHED_WINDOW_MS
  const unplanned = ranges.filter(each => each.reason === 'no-offset' && isRecent(each))
  const seeks = ranges.filter(({ reason }) => reason === 'seek')
  const repeated = byPartition(seeks).flatMap(own => repeatedSeeks(own, nowMs))
  const isRepeated = repeated.length > 0
  const skips = unplanned.length > 0 ? unplanned : isRepeated ? repeated : seeks.filter(isRecent)
  const [first] = skips.toSorted((a, b) => a.timeMs - b.timeMs)
  if (first === undefined) return []
  const { topic, partition, fromOffset, timeMs, clientId } = first
  const how =
    unplanned.length > 0
      ? 'had no valid committed offset, in which case auto.offset.reset=latest skips the waiting records'
      : `${isRepeated ? 'repeatedly ' : ''}committed past them without fetching them`
  const firstStep = unplanned.length > 0 ? '' : 'If the consumer should not seek, correct it first. '
  const target = `--topic ${shellWord(`${topic}:${partition}`)} --to-offset ${fromOffset}`
  const group = shellArguments([subject.name])
  return [
    finding({
      cause: 'records-skipped',
      isHint: unplanned.length === 0 && !isRepeated,
      subject,
      title: `Group ${subject.name}: ${counted(sizeOf(skips), 'record')} skipped`,
      evidence: [
        `${clientId ? `Client ${clientId}` : 'A client'} ${how}. That happened in ${counted(byPartition(skips).length, 'partition')}.`,
        `The first is offset ${fromOffset} of partition ${partition} of ${topic}, skipped at ${formatTimestamp(timeMs)}.`
      ],
      next: [
        `${firstStep}${RESET_STEP} \`streambus group reset-offsets ${target} ${group}\` previews the reset of the first partition.`,
        "Add --execute to apply it. The group's page in the console lists the latest skipped records."
      ].join(' '),
      topics: [...new Set(skips.map(each => each.topic))],
      record: { topic, partition, offset: fromOffset }
    })
  ]
}

function byPartition(ranges: readonly ExceptionRange[]): ExceptionRange[][] {
  return [...Map.groupBy(ranges, each => `${each.topic} ${each.partition}`).values()]
}

/**
 * The seeks of a partition's current series, from its start. In a series, REPEATS_MIN consecutive seeks lie within the
 * window. Seeks before it may have been intended. The ranges of one seek have the same time.
 */
function repeatedSeeks(seeks: readonly ExceptionRange[], nowMs: number): ExceptionRange[] {
  const times = [...new Set(seeks.map(({ timeMs }) => timeMs))].sort((a, b) => a - b)
  const endMsOf = (index: number): number => times[index + REPEATS_MIN - 1] ?? Infinity
  const isSeriesAt = (index: number): boolean => endMsOf(index) - (times[index] ?? -Infinity) < UNFINISHED_WINDOW_MS
  let start = times.findIndex((_, index) => isSeriesAt(index) && nowMs - endMsOf(index) < UNFINISHED_WINDOW_MS)
  while (isSeriesAt(start - 1)) start--
  return seeks.filter(({ timeMs }) => timeMs >= (times[start] ?? Infinity))
}

function deadFindings({ subject, ranges, deadJobs, endedCount }: UnfinishedWork, nowMs: number): Observation[] {
  const recent = ranges.filter(({ timeMs }) => nowMs - timeMs < DEAD_WINDOW_MS)
  // Count only the jobs that the broker has discarded. An operator's discard has a client id.
  const discarded = recent.filter(({ reason, clientId }) => reason === 'discarded' && clientId === null)
  const discardedCount = sizeOf(discarded)
  const recentCount = sizeOf(recent.filter(({ reason }) => reason === 'dead-lettered')) + discardedCount
  if (deadJobs.count + discardedCount === 0) return []
  const queue = shellArguments([subject.name])
  const period = formatDuration(DEAD_WINDOW_MS)
  const [list, retryAll] = ['jobs', 'retry --all'].map(command => `\`streambus queues ${command} ${queue}\``)
  const retry = `${list} shows their errors. Remove the cause, and then run ${retryAll}.`
  const total = Math.max(recentCount, endedCount)
  return [
    finding({
      cause: 'queue-jobs-dead',
      isHint: recentCount === 0 || recentCount < DEAD_SHARE_MIN * total,
      subject,
      title: `Queue ${subject.name}: ${counted(deadJobs.count + discardedCount, 'job')} failed for good`,
      evidence: [
        `In the last ${period}, ${recentCount} of about ${counted(total, 'job')} failed for good.`,
        ...(deadJobs.count > 0
          ? [`The dead-letter topic has ${counted(deadJobs.count, 'job')} to retry or discard.`]
          : []),
        ...(discardedCount > 0 ? [`No dead-letter topic has kept ${discardedCount} of them.`] : [])
      ],
      next: deadJobs.count > 0 ? retry : "Check the workers' log, and give the queue a dead-letter topic.",
      topics: [...new Set([...deadJobs.topics, ...discarded.map(each => each.topic)])]
    })
  ]
}

function sizeOf(ranges: readonly ExceptionRange[]): number {
  return ranges.reduce((sum, { fromOffset, toOffset }) => sum + toOffset - fromOffset, 0)
}
