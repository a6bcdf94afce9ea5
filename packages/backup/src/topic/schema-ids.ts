// Checks that the schema ids in the records of another cluster mean the same schemas in the target cluster.
import { readPartition } from '@streambus/client'
import { Errors } from '@streambus/protocol'
import { type BatchRecord, isControl, readRecords } from '@streambus/protocol/records'
import { SCHEMAS_TOPIC } from '@streambus/schema-registry/log'
import { decodeRecord, guidOf } from '@streambus/schema-registry/records'
import type { ClusterClient } from '@streambus/wire-client'
import { BackupUsageError } from '../errors.ts'
import { batchesOf, type TopicSource } from './source.ts'

/** The subjects of other contexts, which have ids of their own, begin with this. */
const CONTEXT_PREFIX = ':.'

interface SchemaVersion {
  readonly subject: string
  readonly id: number
  /** A hash of the schema. */
  readonly guid: string
}

/** Compares the subjects that are named after the topics. Rejects with BackupUsageError if an id differs. */
export async function requireSameSchemas(
  source: TopicSource,
  names: readonly string[],
  cluster: ClusterClient
): Promise<void> {
  const savedRecords: BatchRecord[] = []
  for (const log of await source.logsOf(SCHEMAS_TOPIC))
    for await (const batch of batchesOf(log)) if (!isControl(batch, 0)) savedRecords.push(...readRecords(batch))
  // A subject is the topic's name, a hyphen, and `key`, `value` or a record name.
  const usedSchemas = versionsIn(savedRecords).filter(({ subject }) => names.includes(subject.replace(/-[^-]+$/, '')))
  if (usedSchemas.length === 0) return
  const { topics } = await cluster.retry(() => cluster.metadata([SCHEMAS_TOPIC]))
  const isRegistryEmpty = topics[0]?.errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION.code
  const records = isRegistryEmpty ? [] : await readPartition(cluster, { topic: SCHEMAS_TOPIC, partition: 0, offset: 0 })
  const guidById = new Map(versionsIn(records).map(({ id, guid }) => [id, guid]))
  const problems = usedSchemas
    .filter(({ id, guid }) => guidById.get(id) !== guid)
    .map(({ id, subject }) => `id ${id} of ${subject} is ${guidById.has(id) ? 'another schema' : 'missing'}`)
  if (problems.length === 0) return
  const remedy = 'Import the schemas with their ids, or pass --ignore-schemas if consumers use another registry'
  throw new BackupUsageError(
    `consumers could not decode the records with this cluster's schema registry: ${problems.join(', ')}. ${remedy}`
  )
}

function versionsIn(records: readonly BatchRecord[]): SchemaVersion[] {
  const versions = new Map<string, SchemaVersion>()
  for (const record of records.map(each => decodeRecord({ ...each, timestampMs: each.timestamp }))) {
    if (record?.kind !== 'schema' || record.subject.startsWith(CONTEXT_PREFIX)) continue
    const { subject, version, value } = record
    if (value === null) versions.delete(`${version} ${subject}`)
    else versions.set(`${version} ${subject}`, { subject, id: value.id, guid: guidOf(value) })
  }
  return [...versions.values()]
}
