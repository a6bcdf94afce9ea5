// Finds records that the source has beyond the offsets at which its topics were promoted.
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import { type MirrorContext, type MirroredTopic, topicsOf } from '../context.ts'
import { readSourceEnds, type SourceTopic } from './source-ends.ts'

/** A shorter outage of the source needs no operator, because the next check finds what was written meanwhile. */
const OUTAGE_MS_MAX = 300_000
/** How long a write is reported as `late-write`, which pages. Afterwards it is a warning. */
const RECENT_WRITE_MS = 300_000

interface Observation {
  /** For each partition, the offset at which it was promoted, and its last known end offset at the source. */
  readonly ranges: readonly { readonly start: number; readonly end: number }[]
  /** When an end offset last changed. */
  readonly writtenMs: number
}

/** Watches the source of one mirror. */
export class LateWrites {
  readonly #context: MirrorContext
  /** By topic id. */
  readonly #observations = new Map<string, Observation>()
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
      for (const topic of topics) this.#observe(topic, ends.get(topic.name))
    }
    const problems = topics.flatMap(topic => this.#problemsOf(link, topic))
    if (typeof ends !== 'string' || clock.monotonicMs() - this.#lastReadMs < OUTAGE_MS_MAX) return problems
    const message = `late writes cannot be detected, because ${ends}; delete the mirror if its source is retired`
    return [...problems, { kind: 'source-unreachable', subject: '', message }]
  }

  #observe({ id, mirror: { promotion, sourceTopicId } }: MirroredTopic, source: SourceTopic | undefined): void {
    const last = this.#observations.get(id)
    const ranges = (source?.endOffsets ?? []).map((end, index) => {
      // If the topic has another id, a forgotten producer may have auto-created it again, and all its records are late.
      const start = source?.id === sourceTopicId ? (promotion?.endOffsets[index] ?? 0) : 0
      return { start, end: end ?? last?.ranges[index]?.end ?? start }
    })
    // The operator of a forced promotion expects the records that the first check finds.
    const isExpected = last === undefined && promotion?.isForced === true
    const isWritten = !isExpected && ranges.some(({ start, end }, i) => end > start && end !== last?.ranges[i]?.end)
    const writtenMs = isWritten ? this.#lastReadMs : (last?.writtenMs ?? Number.NEGATIVE_INFINITY)
    this.#observations.set(id, { ranges, writtenMs })
  }

  #problemsOf(link: MirrorLink, { id, name }: MirroredTopic): MirrorProblem[] {
    const { ranges = [], writtenMs = 0 } = this.#observations.get(id) ?? {}
    const [first, ...others] = ranges.flatMap(({ start, end }, index) =>
      end > start ? [`offsets ${start} to ${end - 1} of partition ${index}`] : []
    )
    if (first === undefined) return []
    const offsets = others.length === 0 ? first : `${first} (${others.length + 1} partitions are affected)`
    const kind = this.#context.clock.monotonicMs() - writtenMs < RECENT_WRITE_MS ? 'late-write' : 'records-left-behind'
    const remedy = link.isStandby
      ? `stop the source's clients, and save the records with: streambus mirror rejoin ${link.name}`
      : "move any remaining producer here, produce the records again, and delete the source's topic or the mirror"
    const message = `the source has records that the promoted topic lacks: ${offsets}; ${remedy}`
    return [{ kind, subject: name, message }]
  }
}
