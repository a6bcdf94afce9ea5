// Detects records that need a schema registry of which the mirror knows nothing, such as that of a managed service.
import { findInRegistry } from '@streambus/admin'
import { pipelined } from '@streambus/client'
import { Errors } from '@streambus/protocol'
import { isControl, readRecords, walkBatches } from '@streambus/protocol/records'
import { SCHEMAS_TOPIC } from '@streambus/schema-registry/log'
import { readSchemaId, schemaPath } from '@streambus/schema-registry/schema-id'
import type { MirrorLink, TopicMirror } from '../../rpc/mirror/link-shapes.ts'
import { type Blocker, blocker, command } from '../blockers.ts'
import type { MirrorContext, MirroredTopic } from '../context.ts'
import { errorText } from '../link/copy-result.ts'
import type { ProgressOf } from './checks.ts'

/** The sample begins two offsets before the end, because the last offset may be a transaction marker. */
const SAMPLED_OFFSETS = 2
/**
 * A value with a schema id begins with a zero byte and the id. A serialized long can look the same: 2^24 reads as
 * schema id 1. So values of this length prove nothing.
 */
const NUMBER_BYTES = 8

/** The schema id in each topic's last sample, or null. A status reuses it, because it is requested every minute. */
const samples = new WeakMap<TopicMirror, number | null>()

/** Applies if the mirror expects the schemas in the source's `_schemas`, and the source has no such topic. */
export async function foreignSchemaBlockers(
  context: MirrorContext,
  link: MirrorLink,
  topics: readonly MirroredTopic[],
  { progressOf, isDryRun }: { readonly progressOf: ProgressOf; readonly isDryRun: boolean }
): Promise<Blocker[]> {
  if (link.schemaRegistry !== null || link.isStandby) return []
  const alter = (value: string): string => command(`mirror alter ${link.name} --schema-registry-from ${value}`)
  const remedy = `name the source's registry with ${alter('URL')}, or run ${alter('none')} to copy no schemas`
  try {
    const source = context.source(link)
    const [schemasTopic] = (await source.retry(() => source.metadata([SCHEMAS_TOPIC]))).topics
    if (schemasTopic?.errorCode !== Errors.UNKNOWN_TOPIC_OR_PARTITION.code) return []
    const results = await pipelined(topics, async topic => {
      if (!isDryRun || !samples.has(topic.mirror)) await sample(context, topic, progressOf)
      const id = samples.get(topic.mirror) ?? null
      if (id === null || (await findInRegistry(context.registry, 'GET', schemaPath(id))) !== null) return []
      const cause = `its records seem to use schema id ${id}, but the source has no topic ${SCHEMAS_TOPIC} to copy it from`
      return [blocker('schema-not-copied', topic.name, { cause, remedy })]
    })
    return results.flat()
  } catch (error) {
    const cause = `the mirror cannot check whether the records need schemas: ${errorText(error)}`
    return [blocker('schema-not-copied', '', { cause, remedy: `try again, or ${remedy}` })]
  }
}

/** Reads the last values of the longest partition in this cluster. */
async function sample({ data }: MirrorContext, topic: MirroredTopic, progressOf: ProgressOf): Promise<void> {
  const ends = topic.partitions.map(({ index }) => progressOf(topic.id, index)?.highWatermark ?? 0)
  const end = Math.max(...ends)
  if (end === 0) return
  const request = { topic: topic.name, partition: ends.indexOf(end), fromOffset: Math.max(0, end - SAMPLED_OFFSETS) }
  const batches = Buffer.from((await data.reader.read({ ...request, isReadCommitted: false })).batches)
  const values: Buffer[] = []
  walkBatches(batches, (at, sizeBytes) => {
    if (isControl(batches, at)) return
    for (const { value } of readRecords(batches.subarray(at, at + sizeBytes))) if (value !== null) values.push(value)
  })
  const ids = values.map(value => readSchemaId(value)?.id)
  // With a schema registry's serializer, every value has an id.
  const hasIds =
    ids.every(id => typeof id === 'number' && id > 0) && values.some(({ length }) => length !== NUMBER_BYTES)
  samples.set(topic.mirror, hasIds ? (ids.at(-1) as number) : null)
}
