// Decides whether a mirrored topic can be promoted without losing records.
import { DELETION_PROTECTION } from '@streambus/protocol'
import type { PartitionProgress } from '../../rpc/mirror/copy-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import type { MirroredTopic } from '../context.ts'
import type { SourceEnds } from './source-ends.ts'

/** Looks up what the leader of a partition has reported. */
export type ProgressOf = (topicId: string, index: number) => PartitionProgress | undefined

export interface Observations {
  /** The source's end offsets at the start and at the end of the checks. */
  readonly earlierEnds: SourceEnds
  readonly ends: SourceEnds
  readonly progressOf: ProgressOf
}

type Cause = readonly [kind: string, message: string]

export function indexProgress(progress: readonly PartitionProgress[]): ProgressOf {
  const byPartition = new Map(progress.map(each => [`${each.topicId}/${each.index}`, each]))
  return (topicId, index) => byPartition.get(`${topicId}/${index}`)
}

/** Returns at most one blocker of each kind, which names the first partition that it applies to. */
export function topicBlockers(topic: MirroredTopic, observations: Observations): MirrorProblem[] {
  const subject = topic.name
  const cause = topicCause(topic, observations)
  if (cause !== null) return [{ kind: cause[0], subject, message: cause[1] }]
  const causes = topic.partitions.flatMap(({ index }) => {
    const [kind, message] = partitionCause(topic, index, observations) ?? []
    return kind === undefined ? [] : [{ kind, message: `partition ${index} ${message}` }]
  })
  return [...Map.groupBy(causes, each => each.kind)].map(([kind, [first, ...others]]) => {
    const suffix = others.length === 0 ? '' : ` (${others.length + 1} partitions are affected)`
    return { kind, subject, message: `${first?.message}${suffix}` }
  })
}

function topicCause({ name, mirror, partitions }: MirroredTopic, { ends }: Observations): Cause | null {
  const source = ends.get(name)
  if (mirror.state === 'failed') return ['failed', `the copy has stopped: ${mirror.failure?.message}`]
  if (mirror.state === 'demoted') return ['demoted', 'the topic is demoted for a switch; complete or cancel it']
  if (source?.id !== mirror.sourceTopicId)
    return ['source-topic-deleted', 'the source has deleted the topic, so only a forced promotion is possible']
  if (source.endOffsets.length === partitions.length) return null
  return ['partition-count', `the source has ${source.endOffsets.length} partitions, and the copy ${partitions.length}`]
}

function partitionCause({ id, name, cut }: MirroredTopic, index: number, observations: Observations): Cause | null {
  const [earlierEnd = null, end = null] = [observations.earlierEnds, observations.ends].map(
    ends => ends.get(name)?.endOffsets[index]
  )
  const start = observations.earlierEnds.get(name)?.startOffsets[index] ?? null
  const progress = observations.progressOf(id, index)
  if (start === null || earlierEnd === null || end === null) return ['source-offline', 'is offline at the source']
  if (end !== earlierEnd) return ['source-active', 'is still receiving records at the source; stop its producers']
  if (progress === undefined) return ['offline', 'has no reachable leader in this cluster']
  const { highWatermark, logEndOffset, sourceEndOffset, problem } = progress
  if (problem !== null) return ['not-copying', `is not being copied: ${problem}`]
  if (highWatermark < end) return ['lag', `is copied up to offset ${highWatermark} of ${end}; wait for the copy`]
  if (logEndOffset > end) return ['source-behind', `ends at offset ${logEndOffset}, but at ${end} at the source`]
  // Equal offsets do not prove equal records. Only the leader's fetch detects a divergence.
  if (sourceEndOffset !== end)
    return ['unconfirmed', "has not been compared with the source's current log yet; try again"]
  if ((progress.logStartOffset ?? start) < start)
    return ['unconfirmed', pendingDeletion(start, cut !== undefined && (cut.startOffsets[index] ?? 0) < start)]
  if (!progress.hasOpenTransaction) return null
  return ['open-transaction', 'has an open transaction; commit or abort it at the source, or wait for its timeout']
}

/** A standby deletes records only up to the log start of its stored cut, and its cuts may be stalled. */
function pendingDeletion(start: number, needsCut: boolean): string {
  const remedy = needsCut
    ? `try again after the next cut, or keep them by setting ${DELETION_PROTECTION}=true on the topic here`
    : 'try again'
  return `still has records below offset ${start}, which the source has deleted; ${remedy}`
}
