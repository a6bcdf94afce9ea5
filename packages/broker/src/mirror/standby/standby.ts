// Takes cuts of a standby's source, and stores each one that this cluster has copied completely.

import type { MetadataRecord } from '../../metadata/records.ts'
import type { PartitionProgress } from '../../rpc/mirror/copy-shapes.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import { command } from '../blockers.ts'
import type { MirrorContext } from '../context.ts'
import { type MirroredTopic, topicsOf } from '../context.ts'
import { indexProgress } from '../promotion/checks.ts'
import { rewindRecords } from '../reverse/rewind.ts'
import { Workers } from '../workers.ts'
import { CutPipeline, type StandbyParts } from './cut-pipeline.ts'
import { isInCut } from './cut-rules.ts'
import { queueWarnings } from './queue-warnings.ts'

export class Standby {
  readonly workers: Workers<CutPipeline>
  readonly #context: MirrorContext
  readonly #parts: StandbyParts

  constructor(context: MirrorContext, parts: StandbyParts) {
    this.#context = context
    this.#parts = parts
    const isNeeded = (link: MirrorLink): boolean => link.isStandby && !link.isPromoted && context.isActiveController()
    this.workers = new Workers(context, () => new CutPipeline(context, parts), isNeeded)
  }

  /** The time since the stored cut was taken. Null unless this broker has stored it, as the active controller. */
  cutAgeMs(link: string): number | null {
    return this.workers.byName.get(link)?.cutAgeMs ?? null
  }

  /** Why a forced promotion would not return the topics to one complete cut. A null `names` selects all topics. */
  async failoverWarnings(link: string, names: readonly string[] | null): Promise<MirrorProblem[]> {
    const hasCuts = topicsOf(this.#context.image, link).some(({ cut }) => cut !== undefined)
    return hasCuts ? this.warningsAt(link, names, await this.#parts.copier.progress(link)) : []
  }

  /** Like `failoverWarnings`, for a caller that has the progress. */
  warningsAt(link: string, names: readonly string[] | null, progress: readonly PartitionProgress[]): MirrorProblem[] {
    const topics = topicsOf(this.#context.image, link).filter(({ cut }) => cut !== undefined)
    if (topics.length === 0) return []
    const progressOf = indexProgress(progress)
    // A restore fails all topics at the same cut.
    const isOneCut = topics.length === 1 || topics.every(({ mirror }) => mirror.failure?.reason === 'restored')
    const cutWarnings = topics.flatMap(topic => {
      const { id, name: subject, mirror, cut } = topic
      const splits = (cause: string, remedy: string): MirrorProblem => {
        return {
          kind: 'cut-incomplete',
          subject,
          message: `${cause}, so the failover may split its transactions; ${remedy}`
        }
      }
      const recopy = `while the primary runs, copy it again with ${command('mirror recopy', link, subject)}`
      if (names?.includes(subject) === false)
        return splits('the topic is not promoted with the others', 'omit --topics')
      if (!isInCut(topic)) {
        const message =
          'the topic is in no stored cut yet, so a forced promotion leaves it empty; wait for its first cut'
        return { kind: 'no-cut', subject, message }
      }
      if (mirror.state === 'failed' && !isOneCut)
        return splits('the topic has failed, and returns to an older cut than the others', recopy)
      const isShort = cut?.endOffsets.some((offset, index) => (progressOf(id, index)?.logEndOffset ?? offset) < offset)
      return isShort
        ? splits(
            'the topic has lost records of the stored cut in this cluster',
            'wait until the mirror has copied them again'
          )
        : []
    })
    const promoted = topics.filter(({ name }) => names?.includes(name) !== false)
    return [...cutWarnings, ...promoted.flatMap(topic => queueWarnings(this.#context.image, topic))]
  }

  /** The records that return topics to their stored cut, for the batch in which a forced promotion begins. */
  failoverRecords(topics: readonly MirroredTopic[]): MetadataRecord[] {
    return topics.flatMap(topic => (topic.cut === undefined ? [] : rewindRecords(topic, topic.cut.endOffsets)))
  }

  /** Imports the stored cut's group offsets. A forced promotion repeats this until no problem remains. */
  importCutOffsets(link: MirrorLink): Promise<readonly MirrorProblem[]> {
    return this.#parts.groups.importCut(link)
  }
}
