// Takes cuts of a standby's source, and stores each one that this cluster has copied completely.

import type { MetadataRecord } from '../../metadata/records.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import type { MirroredTopic, MirrorPart } from '../context.ts'
import { rewindRecords } from '../reverse/rewind.ts'
import { CutPipeline, type StandbyContext } from './cut-pipeline.ts'

export class Standby implements MirrorPart {
  readonly #context: StandbyContext
  /** By mirror name. Empty unless this broker is the active controller. */
  readonly #pipelines = new Map<string, CutPipeline>()

  constructor(context: StandbyContext) {
    this.#context = context
  }

  tick(): void {
    const { image, isActiveController, report } = this.#context
    const links = [...image.mirrors.links.values()].filter(
      link => link.isStandby && !link.isPromoted && isActiveController()
    )
    for (const [name, pipeline] of this.#pipelines) {
      if (links.some(link => link.name === name)) continue
      pipeline.stop()
      this.#pipelines.delete(name)
      report(name, 'standby', [])
    }
    for (const link of links) {
      const pipeline = this.#pipelines.get(link.name) ?? new CutPipeline(this.#context)
      this.#pipelines.set(link.name, pipeline)
      pipeline.tick(link)
      report(link.name, 'standby', pipeline.problems)
    }
  }

  stop(): void {
    for (const pipeline of this.#pipelines.values()) pipeline.stop()
  }

  /** The time since the stored cut was taken. Null unless this broker has stored it, as the active controller. */
  cutAgeMs(link: string): number | null {
    return this.#pipelines.get(link)?.cutAgeMs ?? null
  }

  /** The records that return topics to their stored cut, for the batch in which a forced promotion begins. */
  failoverRecords(topics: readonly MirroredTopic[]): MetadataRecord[] {
    return topics.flatMap(topic => (topic.cut === undefined ? [] : rewindRecords(topic, topic.cut.endOffsets)))
  }

  /** Imports the stored cut's group offsets. A forced promotion repeats this until no problem remains. */
  importCutOffsets(link: MirrorLink): Promise<readonly MirrorProblem[]> {
    return this.#context.groups.importCut(link)
  }
}
