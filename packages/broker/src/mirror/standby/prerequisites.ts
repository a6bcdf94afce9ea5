// Copies the new topics, partitions and schemas that a cut's transactions and records may refer to.
import { mark } from '@streambus/base'
import type { PartitionProgress } from '../../rpc/mirror/copy-shapes.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import type { MirroredTopic } from '../context.ts'
import type { Links } from '../link/links.ts'
import { topicSelector } from '../link/topics.ts'
import { isInCut } from './cut-rules.ts'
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
  async require(
    link: MirrorLink,
    topics: readonly MirroredTopic[],
    cut: SourceCut,
    backfilling: ReadonlySet<string> = new Set()
  ): Promise<void> {
    const missing = [...new Set([...missingTopics(link, topics, cut), ...backfilling])]
    if (!(await this.#copySchemas(link, cut))) missing.push(SCHEMAS)
    this.#missingSinceMs = new Map(missing.map(name => [name, this.#missingSinceMs.get(name) ?? cut.atMs]))
    const isOverdue = (name: string): boolean =>
      cut.atMs - (this.#missingSinceMs.get(name) as number) >= PREREQUISITE_WAIT_MS
    this.problems = missing.filter(isOverdue).map(name => problemOf(name, backfilling.has(name)))
    const awaited = missing.find(name => !isOverdue(name))
    if (awaited === undefined) return
    if (awaited === SCHEMAS) throw new Error("the source's latest schemas are not copied yet")
    if (backfilling.has(awaited)) throw new Error(`the first copy of topic ${awaited} has not caught up`)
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

/**
 * The names of the topics that were added to a running standby, and whose first copy is still far behind. If cuts
 * waited for them, a failover during a copy of several hours would lose those hours in all other topics.
 */
export async function backfillingTopics(
  topics: readonly MirroredTopic[],
  readProgress: () => Promise<readonly PartitionProgress[]>
): Promise<Set<string>> {
  const addedNames = new Map(topics.filter(topic => !isInCut(topic)).map(({ id, name }) => [id, name]))
  if (addedNames.size === 0 || addedNames.size === topics.length) return new Set()
  const lagging = (await readProgress()).filter(({ lagMs }) => lagMs !== null && lagMs > PREREQUISITE_WAIT_MS)
  return new Set(lagging.flatMap(({ topicId }) => addedNames.get(topicId) ?? []))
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

function problemOf(subject: string, isBackfilling: boolean): MirrorProblem {
  const remedy = isBackfilling
    ? 'wait until its first copy has caught up'
    : "grant the mirror's user Read on it, resolve its other problems, or exclude it"
  const message =
    subject === SCHEMAS
      ? "the source's latest schemas cannot be copied, so records may lack their schemas after a failover: grant the mirror's user Describe on _schemas, and resolve the mirror's schema problems"
      : `cuts continue without topic ${subject}, so a failover may split its transactions: ${remedy}`
  return { kind: 'cut-incomplete', subject, message }
}
