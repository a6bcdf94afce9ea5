// Agent commands that capture the cluster's initial state and restore it. Each command can be retried.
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

/** How many partitions of a coordinator's internal topic this broker has cleared, out of the total. */
export interface ShardCount {
  readonly cleared: number
  readonly total: number
}

const LEADER_TIMEOUT_MS = 200

export function resetCommands(context: AgentContext) {
  const { parts } = context
  return {
    /** Captures the state that `reset()` restores. Waits up to `timeoutMs` for the leader of `_schemas`. */
    baseline: async (timeoutMs: number): Promise<Baseline> => ({
      metadata: parts().controller.image.records(),
      schemas: await schemaRecords(context, timeoutMs)
    }),
    /** Aborts the transactions that this broker coordinates, and deletes their transactional ids. */
    async deleteTransactions(): Promise<ShardCount> {
      const { runtime, coordinator, topic } = parts().coordinators.transactions
      const cleared = runtime.activePartitions().length
      const deletions = Array.from(parts().coordinators.transactions.all(), async ({ transactionalId, state }) => {
        // Bumping the producer epoch aborts the open transaction and waits for its markers.
        if (state === 'Ongoing' || state.startsWith('Prepare'))
          await coordinator.init(transactionalId, { timeoutMs: 1, current: null })
        await runtime.execute(transactionalId, shard => shard.delete(transactionalId))
      })
      await Promise.all(deletions)
      return { cleared, total: topic.partitionCount }
    },
    /** Deletes the schedules that this broker coordinates, and waits for the occurrences that are being added. */
    async deleteSchedules(): Promise<ShardCount> {
      const { runtime, topic } = parts().coordinators.groups
      const shards = [...runtime.shards()]
      for (const { groupId } of shards.flatMap(shard => [...shard.groups()])) {
        while (runtime.shardOf(groupId)?.schedules.has(groupId))
          await runtime.execute(groupId, shard => ({ records: shard.schedules.deletion(groupId), response: null }))
      }
      await parts().scheduler.catchUp()
      return { cleared: shards.length, total: topic.partitionCount }
    },
    /** Deletes the groups that this broker coordinates, with their members and offsets. */
    async deleteGroups(): Promise<ShardCount> {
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
    /** Restores the topics, schemas, dynamic settings, ACLs, users and quotas of the whole cluster. */
    restore: (baseline: Baseline) => restore(context, baseline)
  }
}

async function restore(context: AgentContext, baseline: Baseline): Promise<void> {
  const { controller } = context.parts()
  const currentTopics = topicTemplates(controller.image.records())
  const desiredTopics = topicTemplates(baseline.metadata)
  const schemas = await restoredSchemas(context, baseline.schemas)
  // Keep `_schemas` even if it did not exist initially, because it records the highest schema id assigned so far.
  const schemasTopic = desiredTopics.get(SCHEMAS_TOPIC) ?? currentTopics.get(SCHEMAS_TOPIC)
  if (schemasTopic !== undefined) desiredTopics.set(SCHEMAS_TOPIC, schemasTopic)
  const unchangedTopics = new Set(schemas === null ? [...INTERNAL_TOPICS, SCHEMAS_TOPIC] : INTERNAL_TOPICS)
  const checks = Array.from(desiredTopics.values(), async topic => {
    if (topic.name === SCHEMAS_TOPIC || !isDeepStrictEqual(topic, currentTopics.get(topic.name))) return
    if (await isUnwritten(context, topic)) unchangedTopics.add(topic.name)
  })
  await Promise.all(checks)
  // Commit one batch, so that a client cannot auto-create a topic between its deletion and its re-creation.
  const decide = (): { records: MetadataRecord[]; respond: () => null } => {
    const topicsToRemove = Array.from(controller.image.topics()).filter(({ name }) => !unchangedTopics.has(name))
    const topicsToCreate = Array.from(desiredTopics.values()).filter(({ name }) => !unchangedTopics.has(name))
    const records = [
      ...topicsToRemove.map(({ id }) => ({ type: 'topic-removed', topicId: id }) as const),
      ...Array.from(
        controller.image.retained.all(),
        ({ topic }) => ({ type: 'topic-purged', topicId: topic.id }) as const
      ),
      ...revertingRecords(controller.image.records(), baseline.metadata),
      ...topicsToCreate.flatMap(topic => topicRecords(topic, randomUuid(nodePrng)))
    ]
    return { records, respond: () => null }
  }
  const rejection = await controller.execute<string | null>('create_topics', decide, ({ errorMessage }) => errorMessage)
  if (rejection !== null) throw new Error(rejection)
  if (schemas === null || schemas.length === 0) return
  const schemaLog = schemas.map(record => ({ ...record, partition: 0, timestamp: undefined }))
  await appendRecords(context, SCHEMAS_TOPIC, schemaLog)
}

async function isUnwritten({ parts }: AgentContext, { name, partitions }: TopicTemplate): Promise<boolean> {
  const request = { topic: name, partitions: [...partitions.keys()], timestamp: null }
  const endOffsets = await parts().data.reader.offsets(request, { timeoutMs: LEADER_TIMEOUT_MS })
  return endOffsets.every(end => !(end instanceof Error) && end.highWatermark === 0)
}

async function schemaRecords(context: AgentContext, timeoutMs: number): Promise<NewRecord[]> {
  if (context.parts().controller.image.topicByName(SCHEMAS_TOPIC) === undefined) return []
  const read = { topic: SCHEMAS_TOPIC, partition: 0, isReadCommitted: false, after: null, timeoutMs }
  const { records } = await readRecords(context, read)
  return records.flatMap(({ key, value }) => (key === null ? [] : [{ key, value }]))
}

/** The records for a re-created `_schemas` topic, or null if the current topic needs no change. */
async function restoredSchemas(context: AgentContext, baseline: readonly NewRecord[]): Promise<NewRecord[] | null> {
  const currentRecords = await schemaRecords(context, LEADER_TIMEOUT_MS)
  if (isDeepStrictEqual(currentRecords, baseline)) return null
  // Reserve the schema ids used so far. Clients may have cached them, so they must never be reused.
  const { idReservations } = await import('@streambus/schema-registry')
  const restoredRecords = [...baseline, ...idReservations([...baseline, ...currentRecords])]
  return isDeepStrictEqual(currentRecords, restoredRecords) ? null : restoredRecords
}
