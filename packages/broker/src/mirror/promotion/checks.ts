// Decides whether a mirrored topic can be promoted without losing records.
import { DELETION_PROTECTION } from '@streambus/protocol'
import type { PartitionProgress } from '../../rpc/mirror/copy-shapes.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import {
  type Blocker,
  type BlockerKind,
  blocker,
  command,
  forcedPromotion,
  lagRemedy,
  sourceCommand
} from '../blockers.ts'
import type { MirroredTopic } from '../context.ts'
import type { SourceEnds } from './source-ends.ts'

/** Looks up what the leader of a partition has reported. */
export type ProgressOf = (topicId: string, index: number) => PartitionProgress | undefined

export interface Observations {
  readonly link: MirrorLink
  /** The source's end offsets at the start and at the end of the checks. */
  readonly earlierEnds: SourceEnds
  readonly ends: SourceEnds
  readonly progressOf: ProgressOf
}

type Cause = readonly [kind: BlockerKind, cause: string, remedy: string]

export function indexProgress(progress: readonly PartitionProgress[]): ProgressOf {
  const byPartition = new Map(progress.map(each => [`${each.topicId}/${each.index}`, each]))
  return (topicId, index) => byPartition.get(`${topicId}/${index}`)
}

/** Returns at most one blocker of each kind, which names the first partition that it applies to. */
export function topicBlockers(topic: MirroredTopic, observations: Observations): Blocker[] {
  const whole = topicCause(topic, observations)
  if (whole !== null) return [blocker(whole[0], topic.name, { cause: whole[1], remedy: whole[2] })]
  const causes = topic.partitions.flatMap(({ index }) => {
    const found = partitionCause(topic, index, observations)
    return found === null ? [] : [{ kind: found[0], cause: `partition ${index} ${found[1]}`, remedy: found[2] }]
  })
  return [...Map.groupBy(causes, each => each.kind).values()].flatMap(all => {
    const suffix = all.length === 1 ? '' : ` (${all.length} partitions are affected)`
    return all
      .slice(0, 1)
      .map(({ kind, cause, remedy }) => blocker(kind, topic.name, { cause: cause + suffix, remedy }))
  })
}

function topicCause({ name, mirror, partitions }: MirroredTopic, { link, ends }: Observations): Cause | null {
  const source = ends.get(name)
  const keep = (): string => `keep the copy as it is with ${forcedPromotion(link.name, name)}`
  const recopy = (): string => `copy it again with ${command('mirror recopy', link.name, name)}, or ${keep()}`
  if (mirror.state === 'demoted') {
    const run = (option: string): string => command(`mirror switch ${link.name}${option}`)
    const remedy = `on the cluster that was the standby, complete it with ${run('')}, or run ${run(' --cancel')}`
    return ['demoted', 'the topic is demoted for a switch', remedy]
  }
  // Check this before the failure, whose message advises a new copy. A deleted topic cannot be copied again.
  if (source === undefined) {
    const remedy = `delete the copy with ${command('topic delete', name)}, or ${keep()}`
    return ['source-topic-deleted', 'the source has deleted the topic', remedy]
  }
  if (mirror.state === 'failed') return ['failed', `the copy has stopped: ${mirror.failure?.message}`, `or ${keep()}`]
  if (source.id !== mirror.sourceTopicId)
    return ['source-topic-deleted', 'the source has deleted the topic and created it again', recopy()]
  const { length } = source.endOffsets
  if (length === partitions.length) return null
  const remedy = length > partitions.length ? 'try again when the mirror has added them' : recopy()
  return ['partition-count', `the source has ${length} partitions, and the copy ${partitions.length}`, remedy]
}

function partitionCause(topic: MirroredTopic, index: number, observations: Observations): Cause | null {
  const { id, name, cut } = topic
  const { link } = observations
  const [earlierEnd = null, end = null] = [observations.earlierEnds, observations.ends].map(
    ends => ends.get(name)?.endOffsets[index]
  )
  const start = observations.earlierEnds.get(name)?.startOffsets[index] ?? null
  const progress = observations.progressOf(id, index)
  if (start === null || earlierEnd === null || end === null) {
    const remedy = `start its brokers there, or give up its uncopied records with ${forcedPromotion(link.name, name)}`
    return ['source-offline', 'is offline at the source', remedy]
  }
  if (end !== earlierEnd) return ['source-active', 'is still receiving records at the source', 'stop its producers']
  if (progress === undefined) {
    const remedy = `start the brokers that ${command('cluster status')} reports as down`
    return ['offline', 'has no reachable leader in this cluster', remedy]
  }
  const { highWatermark, logEndOffset, sourceEndOffset, problem } = progress
  if (problem !== null) {
    const remedy = `correct that and try again, or promote the copy as it is with ${forcedPromotion(link.name, name)}`
    return ['not-copying', `is not being copied: ${problem}`, remedy]
  }
  if (highWatermark < end) return ['lag', `is copied up to offset ${highWatermark} of ${end}`, lagRemedy(link)]
  if (logEndOffset > end) {
    const remedy = `try again; if the source has lost those records, run ${command('mirror recopy', link.name, name)}`
    return ['source-behind', `ends at offset ${logEndOffset}, but at ${end} at the source`, remedy]
  }
  // Equal offsets do not prove equal records. Only the leader's fetch detects a divergence.
  if (sourceEndOffset !== end)
    return ['unconfirmed', "has not been compared with the source's current log yet", 'try again']
  if ((progress.logStartOffset ?? start) < start)
    return pendingDeletion(name, start, cut !== undefined && (cut.startOffsets[index] ?? 0) < start)
  if (!progress.hasOpenTransaction) return null
  const abortion = sourceCommand(link, `txn abort --hanging --topic ${name}`)
  const remedy =
    `end it at the source, or wait for its timeout. If it hangs, run ${abortion}; ` +
    `that needs Kafka 3.0, but ${forcedPromotion(link.name, name)} aborts it too`
  return ['open-transaction', 'has an open transaction', remedy]
}

/** A standby deletes records only up to the log start of its stored cut, and its cuts may be stalled. */
function pendingDeletion(topic: string, start: number, needsCut: boolean): Cause {
  const protection = command(`topic alter --config ${DELETION_PROTECTION}=true`, topic)
  const remedy = needsCut ? `try again after the next cut, or keep them with ${protection}` : 'try again'
  return ['unconfirmed', `still has records below offset ${start}, which the source has deleted`, remedy]
}
