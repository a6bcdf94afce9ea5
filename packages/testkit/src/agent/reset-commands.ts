// Agent commands that record the cluster's state after the start, and return to it. Each of them can be retried.
import { isDeepStrictEqual } from 'node:util'
import { nodePrng } from '@streambus/base/node'
import { INTERNAL_TOPICS, type MetadataRecord, randomUuid } from '@streambus/broker'
import { type NewRecord, SCHEMAS_TOPIC } from '@streambus/schema-registry/log'
import type { AgentContext } from './context.ts'
import { appendRecords, readRecords } from './record-commands.ts'
import { revertingRecords, type TopicTemplate, topicRecords, topicTemplates } from './reverting-records.ts'

export interface Baseline {
  readonly metadata: readonly MetadataRecord[]
  /** The records of `_schemas`. */
  readonly schemas: readonly NewRecord[]
}

/** How many of a coordinator's shards this broker has cleared. */
export interface ShardCount {
  readonly cleared: number
  readonly total: number
}

export interface ResetCommands {
  /** `timeoutMs`: how long to wait for the leader of `_schemas`. */
  baseline(timeoutMs: number): Promise<Baseline>
  /** Aborts the transactions that this broker coordinates, and deletes their transactional ids. */
  deleteTransactions(): Promise<ShardCount>
  /** Deletes the groups that this broker coordinates, with their members and offsets. */
  deleteGroups(): Promise<ShardCount>
  /** Restores the topics, schemas, dynamic settings, ACLs, users and quotas of the whole cluster. */
  restore(baseline: Baseline): Promise<void>
}

const LEADER_TIMEOUT_MS = 200

export function resetCommands(context: AgentContext): ResetCommands {
  const { parts } = context
  return {
    baseline: async timeoutMs => ({
      metadata: parts().controller.image.records(),
      schemas: await schemaRecords(context, timeoutMs)
    }),
    async deleteTransactions() {
      const { runtime, coordinator, topic } = parts().coordinators.transactions
      const cleared = runtime.activePartitions().length
      const deletions = Array.from(parts().coordinators.transactions.all(), async ({ transactionalId, state }) => {
        // A new epoch aborts the transaction and waits for its markers.
        if (state === 'Ongoing' || state.startsWith('Prepare'))
          await coordinator.init(transactionalId, { timeoutMs: 1, current: null })
        await runtime.execute(transactionalId, shard => shard.delete(transactionalId))
      })
      await Promise.all(deletions)
      return { cleared, total: topic.partitionCount }
    },
    async deleteGroups() {
      const { runtime, topic } = parts().coordinators.groups
      const shards = [...runtime.shards()]
      const deletions = shards
        .flatMap(shard => [...shard.groups()])
        .map(async ({ groupId }) => {
          while (!(await runtime.execute(groupId, shard => shard.deleteGroup(groupId, { withMembers: true }))));
        })
      await Promise.all(deletions)
      return { cleared: shards.length, total: topic.partitionCount }
    },
    restore: baseline => restore(context, baseline)
  }
}

async function restore(context: AgentContext, baseline: Baseline): Promise<void> {
  const { controller } = context.parts()
  const present = topicTemplates(controller.image.records())
  const wanted = topicTemplates(baseline.metadata)
  const schemas = await restoredSchemas(context, baseline.schemas)
  // The registry's topic stays even if the baseline has none, because it holds the highest schema id.
  const schemasTopic = wanted.get(SCHEMAS_TOPIC) ?? present.get(SCHEMAS_TOPIC)
  if (schemasTopic !== undefined) wanted.set(SCHEMAS_TOPIC, schemasTopic)
  const kept = new Set(schemas === null ? [...INTERNAL_TOPICS, SCHEMAS_TOPIC] : INTERNAL_TOPICS)
  const checks = Array.from(wanted.values(), async topic => {
    if (topic.name === SCHEMAS_TOPIC || !isDeepStrictEqual(topic, present.get(topic.name))) return
    if (await isUnwritten(context, topic)) kept.add(topic.name)
  })
  await Promise.all(checks)
  // One batch, so that a connected client cannot auto-create a topic between its deletion and its creation.
  const decide = (): { records: MetadataRecord[]; respond: () => null } => {
    const removed = Array.from(controller.image.topics()).filter(({ name }) => !kept.has(name))
    const created = Array.from(wanted.values()).filter(({ name }) => !kept.has(name))
    const records = [
      ...removed.map(({ id }) => ({ type: 'topic-removed', topicId: id }) as const),
      ...revertingRecords(controller.image.records(), baseline.metadata),
      ...created.flatMap(topic => topicRecords(topic, randomUuid(nodePrng)))
    ]
    return { records, respond: () => null }
  }
  const rejection = await controller.execute<string | null>('create_topics', decide, ({ errorMessage }) => errorMessage)
  if (rejection !== null) throw new Error(rejection)
  if (schemas === null || schemas.length === 0) return
  const placed = schemas.map(record => ({ ...record, partition: 0, timestamp: undefined }))
  await appendRecords(context, SCHEMAS_TOPIC, placed)
}

async function isUnwritten({ parts }: AgentContext, { name, partitions }: TopicTemplate): Promise<boolean> {
  const request = { topic: name, partitions: [...partitions.keys()], timestamp: null }
  const ends = await parts().data.reader.offsets(request, { timeoutMs: LEADER_TIMEOUT_MS })
  return ends.every(end => !(end instanceof Error) && end.highWatermark === 0)
}

async function schemaRecords(context: AgentContext, timeoutMs: number): Promise<NewRecord[]> {
  if (context.parts().controller.image.topicByName(SCHEMAS_TOPIC) === undefined) return []
  const read = { topic: SCHEMAS_TOPIC, partition: 0, isReadCommitted: false, after: null, timeoutMs }
  const { records } = await readRecords(context, read)
  return records.flatMap(({ key, value }) => (key === null ? [] : [{ key, value }]))
}

/** The records for a new `_schemas`; null if the present one has no change. */
async function restoredSchemas(context: AgentContext, baseline: readonly NewRecord[]): Promise<NewRecord[] | null> {
  const present = await schemaRecords(context, LEADER_TIMEOUT_MS)
  if (isDeepStrictEqual(present, baseline)) return null
  // A client may have cached an id, which must never come to mean another schema.
  const { idReservations } = await import('@streambus/schema-registry')
  const restored = [...baseline, ...idReservations([...baseline, ...present])]
  return isDeepStrictEqual(present, restored) ? null : restored
}
