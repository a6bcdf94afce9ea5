// Plans what a topic restore brings back of the topic's job queues, and says what it leaves out.
import { type Configs, describeConfigs, setConfigs } from '@streambus/client'
import { DEAD_LETTER_SETTING, Errors, restoreQueueStateApi } from '@streambus/protocol'
import {
  encodeSection,
  partsNotKept,
  type QueueRecord,
  scheduleNames,
  sectionIdOf
} from '@streambus/protocol/group-records'
import { BrokerError, isRetriable } from '@streambus/wire-client'
import { withAddedOccurrences } from './saved-schedules.ts'
import type { SourceLog, TopicCatalog } from './source.ts'
import type { TargetCluster } from './target-cluster.ts'

/** One share group in one restored topic. */
export interface QueuePlan {
  readonly groupId: string
  /** Empty if the cluster cannot restore them. */
  readonly sections: readonly { readonly partition: number; readonly bytes: Buffer }[]
  /** The group's settings to store. Empty if the group already has settings in the cluster. */
  readonly settings: ReadonlyMap<string, string>
  readonly schedules: readonly string[]
  readonly warnings: readonly string[]
}

export interface QueueContext {
  readonly target: TargetCluster
  readonly catalog: TopicCatalog
  /** The topics that the command restores under their own names. */
  readonly restoredNames: readonly string[]
}

/** `records` are those of one topic, whose partitions are `logs`. */
export async function planQueues(
  context: QueueContext,
  records: readonly QueueRecord[],
  logs: readonly SourceLog[]
): Promise<QueuePlan[]> {
  const plans: QueuePlan[] = []
  for (const [groupId, own] of Map.groupBy(records, each => each.groupId)) {
    const { target } = context
    const isSupported = await target.retry(async () => {
      return (await target.coordinator(groupId)).versionOf(restoreQueueStateApi) !== null
    })
    const { settings, problems } = await planSettings(context, groupId)
    problems.push(
      isSupported
        ? `not restored: ${partsNotKept('topicRestore')}`
        : 'completed and cancelled jobs may run again, and its schedules are lost; to keep them, upgrade the brokers first'
    )
    const restored = isSupported ? await withAddedOccurrences(groupId, own, logs) : []
    const bySection = Map.groupBy(
      restored.flatMap(each => withinLog(each, logs)),
      each => sectionIdOf(each).partition
    )
    plans.push({
      groupId,
      sections: Array.from(bySection, ([partition, section]) => ({ partition, bytes: encodeSection(section) })).filter(
        ({ bytes }) => bytes.length > 0
      ),
      settings,
      schedules: isSupported ? scheduleNames(own) : [],
      warnings: problems.map(problem => `queue ${groupId}: ${problem}`)
    })
  }
  return plans
}

/** Progress beyond the restored log would mark new jobs as finished. */
function withinLog(record: QueueRecord, logs: readonly SourceLog[]): QueueRecord[] {
  if (record.kind === 'schedule') return [record]
  const endOffset = logs[record.partition]?.endOffset
  if (endOffset === undefined) return []
  if (record.kind === 'share-page' || record.value === null) return [record]
  const { value } = record
  const offsets = {
    startOffset: Math.min(value.startOffset, endOffset),
    nextOffset: Math.min(value.nextOffset, endOffset)
  }
  return [{ ...record, value: { ...value, ...offsets } }]
}

/** A group with settings of its own may be running on other topics, so its settings stay. */
async function planSettings(
  context: QueueContext,
  groupId: string
): Promise<{ readonly settings: ReadonlyMap<string, string>; readonly problems: string[] }> {
  const saved = context.catalog.groupSettings?.get(groupId) ?? new Map<string, string>()
  const problems = await deadLetterProblems(context, saved.get(DEAD_LETTER_SETTING) ?? '')
  const textOf = (settings: Iterable<readonly [string, string]>): string =>
    Array.from(settings, each => each.join('=')).join(' ')
  if (saved.size === 0) return { settings: saved, problems }
  const { target } = context
  const group = { type: 'group', name: groupId } as const
  try {
    const current: Configs = await target.retry(async () => describeConfigs(await target.coordinator(groupId), group))
    if (![...current.values()].some(({ isOwn }) => isOwn)) {
      await target.retry(async () =>
        setConfigs(await target.coordinator(groupId), group, saved, { validateOnly: true })
      )
      return { settings: saved, problems }
    }
    const others = [...saved].filter(([name, value]) => current.get(name)?.value !== value)
    if (others.length > 0)
      problems.push(`the group keeps its settings in this cluster; the backup has ${textOf(others)}`)
  } catch (error) {
    if (!(error instanceof BrokerError) || isRetriable(error)) throw error
    const needs =
      error.errorName === 'GROUP_AUTHORIZATION_FAILED'
        ? 'that needs DescribeConfigs and AlterConfigs on the group'
        : error.message
    problems.push(
      `its settings are not restored (${needs}), so failed jobs may be discarded; the backup has ${textOf(saved)}`
    )
  }
  return { settings: new Map(), problems }
}

async function deadLetterProblems({ target, catalog, restoredNames }: QueueContext, topic: string): Promise<string[]> {
  if (topic === '' || restoredNames.includes(topic) || catalog.find(topic) === undefined) return []
  const [described] = (await target.retry(() => target.client.metadata([topic]))).topics
  if (described?.errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION.code)
    return [`its dead letters are not restored; restore topic ${topic} too`]
  if (described?.topicId === catalog.find(topic)?.topicId) return []
  return [`topic ${topic} of this cluster may lack the saved dead letters; restore that topic with --as to read them`]
}

const QUEUE_LOSS = 'its completed and cancelled jobs can run again, and its schedules and settings are left out'

/** Says what a restore without these share groups leaves out. */
export function omittedQueueWarnings(topic: string, records: readonly QueueRecord[]): string[] {
  return [...new Set(records.map(({ groupId }) => groupId))]
    .sort()
    .map(groupId => `queue ${groupId} of topic ${topic} is not restored, so ${QUEUE_LOSS}; add --group ${groupId}`)
}

/** The same warning for a backup whose groups cannot be read, so that the topic's queues are unknown. */
export function unknownQueuesWarning(topic: string, { message }: Error): string {
  return `the backup's groups cannot be read (${message}): if topic ${topic} has a queue, ${QUEUE_LOSS}`
}
