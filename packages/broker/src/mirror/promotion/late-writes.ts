// Finds records that the source has beyond the offsets at which its topics were promoted.
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import { type MirrorContext, type MirroredTopic, topicsOf } from '../context.ts'
import { readSourceEnds, type SourceTopic } from './source-ends.ts'

/** A shorter outage of the source needs no operator, because the next check finds what was written meanwhile. */
const OUTAGE_MS_MAX = 300_000

/** Watches the source of one mirror. */
export class LateWrites {
  readonly #context: MirrorContext
  /** By topic id. */
  readonly #findings = new Map<string, MirrorProblem>()
  #lastReadMs: number

  constructor(context: MirrorContext) {
    this.#context = context
    this.#lastReadMs = context.clock.monotonicMs()
  }

  /** Includes earlier findings for the topics that cannot be read now. */
  async check(link: MirrorLink): Promise<MirrorProblem[]> {
    const { image, source, clock } = this.#context
    const topics = topicsOf(image, link.name).filter(
      ({ mirror }) => mirror.state === 'promoted' && mirror.promotion !== null
    )
    const ends = topics.length === 0 ? new Map<string, SourceTopic>() : await readSourceEnds(source(link), topics)
    if (typeof ends !== 'string') {
      this.#lastReadMs = clock.monotonicMs()
      for (const topic of topics) this.#compare(topic, ends.get(topic.name))
    }
    const problems = topics.flatMap(({ id }) => this.#findings.get(id) ?? [])
    if (typeof ends !== 'string' || clock.monotonicMs() - this.#lastReadMs < OUTAGE_MS_MAX) return problems
    const message = `late writes cannot be detected, because ${ends}; delete the mirror if its source is retired`
    return [...problems, { kind: 'source-unreachable', subject: '', message }]
  }

  #compare({ id, name, mirror }: MirroredTopic, source: SourceTopic | undefined): void {
    // A forgotten producer may have auto-created the topic again.
    const promotedEnds = source?.id === mirror.sourceTopicId ? mirror.promotion?.endOffsets : []
    const [first, ...others] = (source?.endOffsets ?? []).flatMap((end, index) => {
      const start = promotedEnds?.[index] ?? 0
      return end !== null && end > start ? [`offsets ${start} to ${end - 1} of partition ${index}`] : []
    })
    if (first !== undefined) {
      const ranges = others.length === 0 ? first : `${first} (${others.length + 1} partitions are affected)`
      const remedy = 'move any remaining producer to this cluster, and produce those records again'
      const message = `the source has records that the promoted topic lacks: ${ranges}; ${remedy}`
      this.#findings.set(id, { kind: 'late-write', subject: name, message })
    } else if (source?.endOffsets.includes(null) !== true) this.#findings.delete(id)
  }
}
