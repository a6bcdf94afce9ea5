// Reads the source's schemas, from its registry's REST API or from its `_schemas` topic, and imports them.
import { inProcessRegistry, type Registry } from '@streambus/admin'
import { check, EARLIEST, LATEST, listOffsets, readPartition } from '@streambus/client'
import { Errors } from '@streambus/protocol'
import { SCHEMAS_TOPIC } from '@streambus/schema-registry/log'
import type { ClusterClient } from '@streambus/wire-client'
import { isActive } from '../../metadata/mirror-table.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import { avoidStaleBroker } from '../stale-brokers.ts'
import { type CopyResult, copyResult, isDenied, missingAcl, type Pass } from './copy-result.ts'
import { importSchemas } from './schema-import.ts'

/** The interval between full comparisons, which take several requests for each subject. */
const FULL_COMPARISON_MS = 60_000

interface Comparison {
  readonly atMs: number
  /** The id, leader epoch and end offset of the source's `_schemas`; '' for a REST API. */
  readonly position: string
  readonly findings: CopyResult[]
}

export class SchemaCopier {
  /** The last full comparison for each definition. */
  readonly #comparisons = new WeakMap<MirrorLink, Comparison>()
  /** By mirror name: the last import, and the one that waits for its predecessor. */
  readonly #lastImports = new Map<string, Promise<unknown>>()
  readonly #waitingImports = new Map<string, Promise<CopyResult[]>>()

  /** Imports run one at a time, because each reads before it writes. A caller gets one that starts after its call. */
  copy(pass: Pass): Promise<CopyResult[]> {
    const { context, link, isDryRun } = pass
    if (isDryRun) return this.#copy(pass)
    const { name } = link
    const next =
      this.#waitingImports.get(name) ??
      Promise.allSettled([this.#lastImports.get(name)]).then(() => {
        this.#waitingImports.delete(name)
        return this.#copy({ context, link: context.image.mirrors.links.get(name) ?? link, isDryRun })
      })
    this.#waitingImports.set(name, next)
    this.#lastImports.set(name, next)
    return next
  }

  async #copy(pass: Pass): Promise<CopyResult[]> {
    const { link, isDryRun } = pass
    const { image, clock } = pass.context
    if (link.schemaRegistry === 'none') return []
    // Throw instead of returning no findings, which a lookup or a cut would take to mean that all schemas are here.
    if (!isDryRun && !isActive(image.mirrors.links.get(link.name))) throw new Error('the mirror is not running')
    const last = this.#comparisons.get(link)
    const isFullDue = last === undefined || clock.monotonicMs() - last.atMs >= FULL_COMPARISON_MS
    const compare = async (source: Registry, position: string, isFull: boolean): Promise<CopyResult[]> => {
      const findings = await importSchemas({ source, target: pass.context.registry, isDryRun, isFull })
      if (isFull && !isDryRun) this.#comparisons.set(link, { atMs: clock.monotonicMs(), position, findings })
      return findings
    }
    const hasFailed = last?.findings.some(({ outcome }) => outcome === 'failed') === true
    if (link.schemaRegistry !== null)
      return compare(await pass.context.sourceRegistry(link), '', isFullDue || hasFailed)
    const remedy = 'name its registry with --schema-registry-from URL'
    try {
      const position = await positionOf(pass.context.source(link))
      if (position === null)
        return [
          copyResult('schema', '', 'skipped', `the source has no topic ${SCHEMAS_TOPIC}; if it has schemas, ${remedy}`)
        ]
      if (!isFullDue && !hasFailed && position === last.position) return last.findings
      return await compare(await registryOfTopic(pass.context.source(link)), position, true)
    } catch (error) {
      if (!isDenied(error)) throw error
      // Without Describe, it is unknown whether the topic exists.
      const message = `${missingAcl('Read', `topic ${SCHEMAS_TOPIC}`)}; or ${remedy}, or none if it has no schemas`
      return [copyResult('schema', '', 'denied', message)]
    }
  }
}

async function positionOf(source: ClusterClient): Promise<string | null> {
  await avoidStaleBroker(source)
  const [topic] = (await source.retry(() => source.metadata([SCHEMAS_TOPIC]))).topics
  if (topic?.errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION.code) return null
  check(`topic ${SCHEMAS_TOPIC}`, topic)
  const ends = await listOffsets(source, SCHEMAS_TOPIC, { partitions: [0], timestampMs: LATEST })
  return `${topic.topicId} ${topic.partitions[0]?.leaderEpoch} ${ends.get(0)}`
}

async function registryOfTopic(source: ClusterClient): Promise<Registry> {
  const { memoryRegistry } = await import('@streambus/schema-registry')
  const starts = await listOffsets(source, SCHEMAS_TOPIC, { partitions: [0], timestampMs: EARLIEST })
  const read = { topic: SCHEMAS_TOPIC, partition: 0, offset: starts.get(0) ?? 0, purpose: 'schemas' }
  const records = await readPartition(source, read)
  const api = memoryRegistry(records.map(({ key, value, timestamp }) => ({ key, value, timestampMs: timestamp })))
  return inProcessRegistry(request => api.handle(request))
}
