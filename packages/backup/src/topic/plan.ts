// Decides what a topic restore creates, and checks it against the backup and the cluster before anything is changed.
import { createHash } from 'node:crypto'
import { beginTopicRestoreApi } from '@streambus/protocol'
import { BrokerError } from '@streambus/wire-client'
import { BackupUsageError } from '../errors.ts'
import { readSavedGroups, type SavedGroups, type SavedOffset } from './group-offsets.ts'
import { omittedQueueWarnings, planQueues, type QueuePlan, unknownQueuesWarning } from './saved-queues.ts'
import { requireSameSchemas } from './schema-ids.ts'
import type { CatalogTopic, SourceLog, TopicSource } from './source.ts'
import type { RestoreList, TargetCluster } from './target-cluster.ts'

/** These settings name replicas of the original topic. */
const THROTTLED_REPLICAS = /\.throttled\.replicas$/
const REMEDIES: Readonly<Record<string, string>> = {
  TOPIC_ALREADY_EXISTS: 'Restore it under another name with --as, or delete it first',
  INVALID_CONFIG: 'Override a saved setting with -c NAME=VALUE'
}

export interface TopicRestoreOptions {
  /** The topics' names in the backup. */
  readonly names: readonly string[]
  /** The new name, if there is one topic. */
  readonly as?: string | undefined
  readonly replicationFactor?: number | undefined
  /** Overrides of the saved settings. */
  readonly configs?: ReadonlyMap<string, string>
  /** The groups whose offsets or queues are restored. Default: none. */
  readonly groups?: readonly string[] | 'all' | undefined
  readonly ignoreSchemas?: boolean | undefined
}

export interface TopicPlan {
  readonly savedName: string
  readonly name: string
  /** Equal for two runs only if they create the same topic, so that one may continue the other. */
  readonly restoreId: string
  readonly replicationFactor: number
  readonly configs: readonly { readonly key: string; readonly value: string; readonly isInherited: boolean }[]
  readonly cleanupPause: string
  /** The timestamp of the markers that end open transactions. */
  readonly cutMs: number
  readonly logs: readonly SourceLog[]
  readonly offsets: readonly SavedOffset[]
  readonly queues?: readonly QueuePlan[]
  readonly warnings: readonly string[]
}

/** The cut, or the time of the backup directory, that an unfinished restore reads. */
export function pointOf(restoreId: string): string {
  return restoreId.split(' ')[2] ?? ''
}

/** Rejects with BackupUsageError, CorruptBackupError or BrokerError. */
export async function planTopicRestore(
  source: TopicSource,
  target: TargetCluster,
  options: TopicRestoreOptions
): Promise<TopicPlan[]> {
  const list = await target.list()
  const plans: TopicPlan[] = []
  for (const savedName of options.names) {
    const plan = await planTopic(savedName, source, list, options)
    const { restoreId } = list.topics.find(({ name }) => name === plan.name) ?? plan
    if (restoreId !== plan.restoreId) {
      const remedy = `Repeat that command without --at, or run \`streambus topic restores --cancel ${plan.name}\``
      throw new BackupUsageError(
        `topic ${plan.name} has an unfinished restore from ${pointOf(restoreId)}, with another source or other options. ${remedy}`
      )
    }
    await beginRestore(target, plan, true)
    plans.push(plan)
  }
  if (source.catalog.clusterId !== list.clusterId && options.ignoreSchemas !== true)
    await requireSameSchemas(source, options.names, target.client)
  const saved = await selectGroups(source, options)
  const { groups = [] } = options
  const isSelected = ({ groupId }: { readonly groupId: string }): boolean =>
    groups === 'all' || groups.includes(groupId)
  const context = { target, catalog: source.catalog, restoredNames: options.as === undefined ? options.names : [] }
  const withGroups = async (plan: TopicPlan): Promise<TopicPlan> => {
    const records = saved.queueRecords.filter(({ topicId }) => topicId === source.catalog.find(plan.savedName)?.topicId)
    const queues = await planQueues(context, records.filter(isSelected), plan.logs)
    const omissions = omittedQueueWarnings(
      plan.savedName,
      records.filter(each => !isSelected(each))
    )
    const warnings = [...plan.warnings, ...queues.flatMap(queue => queue.warnings), ...omissions]
    if (saved.readError !== undefined) warnings.push(unknownQueuesWarning(plan.savedName, saved.readError))
    return { ...plan, offsets: offsetsOf(plan, saved.offsets.filter(isSelected)), queues, warnings }
  }
  return Promise.all(plans.map(withGroups))
}

/** Resolves with the id of the hidden topic, which an earlier run may have created. */
export async function beginRestore(target: TargetCluster, plan: TopicPlan, validateOnly: boolean): Promise<string> {
  const { name, restoreId, replicationFactor, configs, logs } = plan
  const request = { name, restoreId, partitionCount: logs.length, replicationFactor, configs, validateOnly }
  try {
    return (await target.retry(() => target.send(`topic ${name}`, beginTopicRestoreApi, request))).topicId
  } catch (error) {
    if (error instanceof BrokerError && error.errorName in REMEDIES) error.message += `. ${REMEDIES[error.errorName]}`
    throw error
  }
}

async function planTopic(
  savedName: string,
  source: TopicSource,
  { brokerCount }: RestoreList,
  options: TopicRestoreOptions
): Promise<TopicPlan> {
  const { catalog, point, createdAt } = source
  const topic = catalog.find(savedName)
  if (topic === undefined) throw new BackupUsageError(`the backup of ${createdAt} has no topic ${savedName}`)
  const { as: name = savedName, configs: overrides = new Map<string, string>() } = options
  const { replicationFactor = Math.min(topic.replicationFactor, brokerCount) } = options
  const { pauseKey, pause, isRetentionUnknown } = topic.settings
  const logs = await source.logsOf(savedName)
  const warnings = logs.flatMap(log => log.warnings ?? [])
  if (options.replicationFactor === undefined && replicationFactor < topic.replicationFactor)
    warnings.push(
      `${name} gets replication factor ${replicationFactor}, the number of brokers, instead of ${topic.replicationFactor}`
    )
  if (isRetentionUnknown && !overrides.has(pauseKey))
    warnings.push(
      `the backup does not record the retention.ms of ${savedName}: check it on ${name}, then delete the setting ${pauseKey}`
    )
  const content = [catalog.clusterId, topic.topicId, createdAt, logs.map(log => [log.startOffset, log.endOffset])]
  const choices = [options.replicationFactor, Array.from(overrides, String).sort()]
  const hash = createHash('sha256')
    .update(JSON.stringify([content, choices]))
    .digest('hex')
    .slice(0, 16)
  return {
    savedName,
    name,
    restoreId: `${savedName} at ${point} (${hash})`,
    replicationFactor,
    configs: configsOf(topic, overrides),
    cleanupPause: overrides.get(pauseKey) ?? pause,
    cutMs: Date.parse(createdAt),
    logs,
    offsets: [],
    warnings
  }
}

function configsOf({ settings }: CatalogTopic, overrides: ReadonlyMap<string, string>): TopicPlan['configs'] {
  const own = new Map([...[...settings.own].filter(([key]) => !THROTTLED_REPLICAS.test(key)), ...overrides])
  return Array.from(new Map([...settings.inherited, ...own]), ([key, value]) => ({
    key,
    value,
    isInherited: !own.has(key)
  }))
}

/** Without selected groups, reads only if the backup may have a queue to warn of: a queue stores group settings. */
async function selectGroups(
  source: TopicSource,
  { names, groups }: TopicRestoreOptions
): Promise<SavedGroups & { readonly readError?: Error }> {
  const { catalog } = source
  const read = (): Promise<SavedGroups> =>
    readSavedGroups(source, new Map(names.map(name => [catalog.find(name)?.topicId ?? '', name])), catalog.offsetOwners)
  if (groups === undefined) {
    const none = { offsets: [], queueRecords: [] }
    // The records of the topics must stay restorable if the backup's groups are missing or corrupt.
    return (catalog.groupSettings?.size ?? 0) === 0
      ? none
      : read().catch((readError: Error) => ({ ...none, readError }))
  }
  const saved = await read()
  const savedIds = new Set([...saved.offsets, ...saved.queueRecords].map(({ groupId }) => groupId))
  const missingGroup = groups === 'all' ? undefined : groups.find(id => !savedIds.has(id))
  if (missingGroup === undefined) return saved
  throw new BackupUsageError(`the backup has no offsets of group ${missingGroup} in ${names.join(' or ')}`)
}

/** A group with an offset beyond the restored log would skip new records. */
function offsetsOf({ savedName, logs }: TopicPlan, offsets: readonly SavedOffset[]): SavedOffset[] {
  return offsets.flatMap(each => {
    const log = each.topic === savedName ? logs[each.partition] : undefined
    return log === undefined ? [] : [{ ...each, offset: Math.min(each.offset, log.endOffset) }]
  })
}
