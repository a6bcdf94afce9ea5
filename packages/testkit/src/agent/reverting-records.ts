// Computes the metadata records that return a cluster to an earlier snapshot.
import { isDeepStrictEqual } from 'node:util'
import type { MetadataRecord } from '@streambus/broker'

type RecordOf<Type> = MetadataRecord & { readonly type: Type }

/** A topic without its id and epochs: equal templates are topics that a test cannot tell apart while empty. */
export interface TopicTemplate {
  readonly name: string
  readonly partitions: Pick<RecordOf<'partition'>, 'leader' | 'replicas' | 'isr'>[]
  readonly configs: RecordOf<'config'>[]
}

/** `snapshot`: the records of an image, in which partitions and settings follow their topic. */
export function topicTemplates(snapshot: readonly MetadataRecord[]): Map<string, TopicTemplate> {
  const topics: TopicTemplate[] = []
  for (const record of snapshot) {
    if (record.type === 'topic') topics.push({ name: record.name, partitions: [], configs: [] })
    else if (record.type === 'config' && record.resource === 'topic') topics.at(-1)?.configs.push(record)
    else if (record.type === 'partition') {
      const { leader, replicas, isr } = record
      topics.at(-1)?.partitions.push({ leader, replicas, isr })
    }
  }
  return new Map(topics.map(topic => [topic.name, topic]))
}

/** Creates the topic, empty and with its preferred leaders. Every broker must be live. */
export function topicRecords({ name, partitions, configs }: TopicTemplate, id: string): MetadataRecord[] {
  const created = partitions.map(({ replicas }, index): MetadataRecord => {
    const state = { leader: replicas[0] ?? -1, leaderEpoch: 0, partitionEpoch: 0, replicas, isr: replicas }
    return { type: 'partition', topicId: id, index, ...state, directories: replicas.map(() => '') }
  })
  return [{ type: 'topic', name, id }, ...created, ...configs]
}

/** Reverts the settings of brokers and groups, the ACLs, the SCRAM users and the quotas. */
export function revertingRecords(
  current: readonly MetadataRecord[],
  desired: readonly MetadataRecord[]
): MetadataRecord[] {
  const [before, after] = [byRemoval(current), byRemoval(desired)]
  const removals = [...before].flatMap(([key, { removal }]) => (after.has(key) ? [] : [removal]))
  const changes = [...after].filter(([key, { record }]) => !isDeepStrictEqual(record, before.get(key)?.record))
  return [...removals, ...changes.map(([, { record }]) => record)]
}

/** The record that removes an entry also identifies it. */
function byRemoval(snapshot: readonly MetadataRecord[]): Map<string, Record<'record' | 'removal', MetadataRecord>> {
  return new Map(
    snapshot.flatMap(record => {
      const removal = removalOf(record)
      return removal === null ? [] : [[JSON.stringify(removal), { record, removal }]]
    })
  )
}

function removalOf(record: MetadataRecord): MetadataRecord | null {
  if (record.type === 'config' && record.resource !== 'topic') return { ...record, value: null }
  if (record.type === 'acl') return { ...record, type: 'acl-removed' }
  if (record.type === 'scram-user') return { ...record, credential: null }
  return record.type === 'quota' ? { ...record, limit: null } : null
}
