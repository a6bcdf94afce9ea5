// Computes the metadata records that return a cluster to an earlier snapshot.
import { isDeepStrictEqual } from 'node:util'
import type { MetadataRecord } from '@streambus/broker'

type RecordOf<Type> = MetadataRecord & { readonly type: Type }

/** A topic's metadata without its id and epochs. Empty topics with equal templates look the same to a test. */
export interface TopicTemplate {
  readonly name: string
  readonly partitions: Pick<RecordOf<'partition'>, 'leader' | 'replicas' | 'isr' | 'isMovable'>[]
  readonly configs: RecordOf<'config'>[]
}

/** Extracts the topics from a metadata snapshot, in which partition and config records follow their topic record. */
export function topicTemplates(snapshot: readonly MetadataRecord[]): Map<string, TopicTemplate> {
  const topics: TopicTemplate[] = []
  for (const record of snapshot) {
    if (record.type === 'topic') topics.push({ name: record.name, partitions: [], configs: [] })
    else if (record.type === 'config' && record.resource === 'topic') topics.at(-1)?.configs.push(record)
    else if (record.type === 'partition') {
      const { leader, replicas, isr, isMovable } = record
      topics.at(-1)?.partitions.push({ leader, replicas, isr, ...(isMovable && { isMovable }) })
    }
  }
  return new Map(topics.map(topic => [topic.name, topic]))
}

/** The metadata records that create an empty topic with its preferred leaders. Every broker must be live. */
export function topicRecords({ name, partitions, configs }: TopicTemplate, id: string): MetadataRecord[] {
  const partitionRecords = partitions.map((partition, index): MetadataRecord => {
    const { replicas } = partition
    const state = { leader: replicas[0] ?? -1, leaderEpoch: 0, partitionEpoch: 0, replicas, isr: replicas }
    return { type: 'partition', topicId: id, index, ...partition, ...state, directories: replicas.map(() => '') }
  })
  return [{ type: 'topic', name, id }, ...partitionRecords, ...configs]
}

/** Reverts the settings of brokers and groups, the ACLs, the SCRAM users, the quotas and the mirrors. */
export function revertingRecords(
  currentRecords: readonly MetadataRecord[],
  desiredRecords: readonly MetadataRecord[]
): MetadataRecord[] {
  const currentEntries = indexByRemovalRecord(currentRecords)
  const desiredEntries = indexByRemovalRecord(desiredRecords)
  const removals = [...currentEntries].flatMap(([key, { removal }]) => (desiredEntries.has(key) ? [] : [removal]))
  const changes = [...desiredEntries].filter(
    ([key, { record }]) => !isDeepStrictEqual(record, currentEntries.get(key)?.record)
  )
  // A second removal makes the cluster forget a deleted mirror.
  const mirrorRemovals = removals.filter(({ type }) => type === 'mirror-link')
  return [...removals, ...mirrorRemovals, ...changes.map(([, { record }]) => record)]
}

/** Indexes a snapshot's records by the JSON of the record that would remove each, which is a unique key. */
function indexByRemovalRecord(
  snapshot: readonly MetadataRecord[]
): Map<string, Record<'record' | 'removal', MetadataRecord>> {
  return new Map(
    snapshot.flatMap(record => {
      const removal = removalOf(record)
      return removal === null ? [] : [[JSON.stringify(removal), { record, removal }]]
    })
  )
}

function removalOf(record: MetadataRecord): MetadataRecord | null {
  if (record.type === 'config' && record.resource !== 'topic') return { ...record, value: null }
  if (record.type === 'mirror-link') return { ...record, link: null }
  if (record.type === 'mirror-user') return { ...record, copy: null }
  if (record.type === 'acl') return { ...record, type: 'acl-removed' }
  if (record.type === 'scram-user') return { ...record, credential: null }
  return record.type === 'quota' ? { ...record, limit: null } : null
}
