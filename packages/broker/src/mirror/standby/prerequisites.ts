// Copies the new topics, partitions and schemas that a cut's transactions and records may refer to.
import { mark } from '@streambus/base'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import type { MirroredTopic } from '../context.ts'
import type { Links } from '../link/links.ts'
import { topicSelector } from '../link/topics.ts'
import type { SourceCut } from './source-cut.ts'

/** After this time, cuts continue without a prerequisite, so that it cannot stall all topics. */
const PREREQUISITE_WAIT_MS = 30_000
/** No topic has this name. */
const SCHEMAS = ''

export class Prerequisites {
  readonly #links: Pick<Links, 'discover' | 'copySchemas'>
  /** When each missing prerequisite was first needed, by topic name or `SCHEMAS`. */
  #missingSinceMs: ReadonlyMap<string, number> = new Map()
  #copiedSchemasOffset = 0
  /** What the cuts lack, because it could not be copied in time. */
  problems: readonly MirrorProblem[] = []

  constructor(links: Pick<Links, 'discover' | 'copySchemas'>) {
    this.#links = links
  }

  /** Rejects if the cut must be discarded. `topics`: the mirror's topics, in any state, before the cut was taken. */
  async require(link: MirrorLink, topics: readonly MirroredTopic[], cut: SourceCut): Promise<void> {
    const missing = missingTopics(link, topics, cut)
    if (!(await this.#copySchemas(link, cut))) missing.push(SCHEMAS)
    this.#missingSinceMs = new Map(missing.map(name => [name, this.#missingSinceMs.get(name) ?? cut.atMs]))
    const isOverdue = (name: string): boolean =>
      cut.atMs - (this.#missingSinceMs.get(name) as number) >= PREREQUISITE_WAIT_MS
    this.problems = missing.filter(isOverdue).map(problemOf)
    const awaited = missing.find(name => !isOverdue(name))
    if (awaited === undefined) return
    if (awaited === SCHEMAS) throw new Error("the source's latest schemas are not copied yet")
    mark('a cut waits for a new topic or partition')
    await this.#links.discover(link)
    throw new Error(`topic ${awaited} or its new partitions are not mirrored yet`)
  }

  async #copySchemas(link: MirrorLink, { schemasEndOffset }: SourceCut): Promise<boolean> {
    if (schemasEndOffset === this.#copiedSchemasOffset) return true
    if (schemasEndOffset === null || (await this.#links.copySchemas(link)).length > 0) return false
    this.#copiedSchemasOffset = schemasEndOffset
    return true
  }
}

function missingTopics(link: MirrorLink, topics: readonly MirroredTopic[], { sourceTopics }: SourceCut): string[] {
  const isSelected = topicSelector(link)
  const byName = new Map(topics.map(topic => [topic.name, topic]))
  const missing = sourceTopics.filter(({ name, partitions }) => {
    const topic = byName.get(name)
    if (topic === undefined) return isSelected(name)
    return (
      topic.mirror.state === 'demoted' ||
      (topic.mirror.state === 'mirroring' && topic.partitions.length < partitions.length)
    )
  })
  return missing.map(({ name }) => name)
}

function problemOf(subject: string): MirrorProblem {
  const message =
    subject === SCHEMAS
      ? "the source's latest schemas cannot be copied, so records may lack their schemas after a failover: grant the mirror's user Describe on _schemas, and resolve the mirror's schema problems"
      : `topic ${subject} cannot be mirrored, so a failover may split its transactions: grant the mirror's user Read on it, resolve its other problems, or exclude it`
  return { kind: 'cut-incomplete', subject, message }
}
