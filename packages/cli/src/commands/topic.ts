// `streambus topic`: lists, creates, alters and deletes topics. `topic describe` is in topic-describe.ts.
import {
  ADDED_PARTITIONS_WARNING,
  alterConfigs,
  type ConfigChange,
  ConfigResourceType,
  createPartitions,
  createTopics,
  deleteTopics,
  viaController
} from '@streambus/admin'
import { check } from '@streambus/client'
import { type CreateTopicsResponse, Errors } from '@streambus/protocol'
import { withCluster, withController } from '../cluster.ts'
import { confirmConfigUpdate, confirmTopicDeletion, type DataLossOptions } from '../data-loss.ts'
import { ExitCode } from '../exit-codes.ts'
import { type Call, type InternalOption, warn } from '../io.ts'
import { parseSettings, settingText } from '../options/settings.ts'
import { type EffectiveRetention, readEffectiveRetention } from '../output/effective-retention.ts'
import { printIndented, printJson, printList } from '../output/table.ts'
import { UsageError } from '../usage-error.ts'

export async function topicList(call: Call<InternalOption>): Promise<number> {
  const { options } = call
  const { topics } = await withCluster(call, cluster => cluster.retry(() => cluster.metadata(null)))
  const rows = topics
    .filter(topic => options.internal || !topic.isInternal)
    .map(topic => ({
      name: topic.name ?? '',
      id: topic.topicId,
      partitions: topic.partitions.length,
      replicationFactor: topic.partitions[0]?.replicaNodes.length ?? 0,
      isInternal: topic.isInternal
    }))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
  return printList(call, rows, 'no topics; create one with `streambus topic create NAME`', [
    { title: 'TOPIC', value: row => row.name, canTruncate: true },
    { title: 'PARTITIONS', value: row => row.partitions, align: 'right' },
    { title: 'REPLICAS', value: row => row.replicationFactor, align: 'right' },
    { title: 'ID', value: row => row.id, canOmit: true }
  ])
}

interface TopicCreateOptions {
  readonly partitions?: number
  readonly replicationFactor?: number
  readonly config?: readonly string[]
  readonly ifNotExists?: boolean
  readonly dryRun?: boolean
}

/** Creates the named topics, prints the results, then throws the first error. */
export async function topicCreate(call: Call<TopicCreateOptions>): Promise<number> {
  const { args, options } = call
  const configs = parseSettings(options.config ?? [], '--config')
  const { partitions, replicationFactor, timeout: timeoutMs, dryRun: validateOnly = false } = options
  const newTopics = args.map(name => ({ name, partitions, replicationFactor, configs }))
  const isTolerated = (code: number): boolean =>
    options.ifNotExists === true && code === Errors.TOPIC_ALREADY_EXISTS.code
  const { topics, retentions } = await withController(call, async cluster => {
    const results = await createTopics(viaController(cluster), newTopics, validateOnly, timeoutMs)
    const createdTopics = options.dryRun ? [] : results.filter(({ errorCode }) => errorCode === 0)
    const retentionByTopic = new Map<string, EffectiveRetention>()
    for (const { name } of createdTopics) {
      // The topic was created, so a failure to read its retention settings does not fail the command.
      const retention = await readEffectiveRetention(cluster, name).catch(() => null)
      if (retention !== null) retentionByTopic.set(name, retention)
    }
    // Without the DESCRIBE_CONFIGS permission, the response has −1 as the partition count and replication factor.
    const outcomes = results.map(topic =>
      topic.errorCode !== 0 || topic.numPartitions >= 0
        ? topic
        : { ...topic, numPartitions: partitions ?? -1, replicationFactor: replicationFactor ?? -1 }
    )
    return { topics: outcomes, retentions: retentionByTopic }
  })
  const successes = topics.filter(({ errorCode }) => errorCode === 0 || isTolerated(errorCode))
  printCreated(call, successes, { retentions, settings: configs.map(settingText) })
  for (const topic of topics) if (!isTolerated(topic.errorCode)) check(`topic ${topic.name}`, topic)
  return ExitCode.ok
}

function printCreated(
  { io, options }: Call<TopicCreateOptions>,
  topics: CreateTopicsResponse['topics'],
  {
    retentions,
    settings
  }: { readonly retentions: ReadonlyMap<string, EffectiveRetention>; readonly settings: readonly string[] }
): void {
  if (options.json) {
    printJson(
      io.stdout,
      topics.map(topic => ({
        name: topic.name,
        id: topic.topicId,
        partitions: topic.numPartitions,
        replicationFactor: topic.replicationFactor,
        created: topic.errorCode === 0 && !options.dryRun,
        keptAtMost: retentions.get(topic.name)?.bounds ?? null
      }))
    )
  } else {
    for (const { name, errorCode, numPartitions } of topics) {
      const verb = options.dryRun ? 'can be created' : 'created'
      const count = numPartitions < 0 ? '' : `, ${numPartitions} partition(s)`
      io.stdout.line(`topic ${name} ${errorCode === 0 ? verb + count : 'already exists'}`)
      if (errorCode === 0 && settings.length > 0) printIndented(io.stdout, settings.join(', '))
      const text = retentions.get(name)?.text
      if (text) printIndented(io.stdout, `keeps ${text}`)
    }
  }
}

interface TopicAlterOptions extends DataLossOptions {
  readonly partitions?: number
  readonly config?: readonly string[]
  readonly deleteConfig?: readonly string[]
}

/** Changes the settings first, and then adds the partitions. */
export async function topicAlter(call: Call<TopicAlterOptions>): Promise<number> {
  const { io, args, options } = call
  const name = args[0] as string
  const settings = parseSettings(options.config ?? [], '--config')
  const changes: ConfigChange[] = [
    ...settings,
    ...(options.deleteConfig ?? []).map(setting => ({ name: setting, value: null }))
  ]
  const { partitions, dryRun: validateOnly = false } = options
  if (changes.length === 0 && partitions === undefined) {
    throw new UsageError('nothing to change: specify --partitions, --config or --delete-config')
  }
  const update = { type: ConfigResourceType.topic, name, changes }
  if (partitions !== undefined) warn(call.io, ADDED_PARTITIONS_WARNING)
  if (!(await confirmConfigUpdate(call, update))) return ExitCode.failure
  const appliedChanges: string[] = []
  const retention = await withController(call, async cluster => {
    if (changes.length > 0) {
      await alterConfigs(cluster, update, validateOnly)
      appliedChanges.push(`${changes.length} setting(s)`)
    }
    if (partitions !== undefined) {
      const expansion = { name, count: partitions }
      const results = await createPartitions(viaController(cluster), [expansion], validateOnly, options.timeout)
      for (const result of results) check(`topic ${name}`, result)
      appliedChanges.push(`${partitions} partitions`)
    }
    return validateOnly ? null : readEffectiveRetention(cluster, name).catch(() => null)
  })
  if (options.json) {
    printJson(io.stdout, { name, changed: appliedChanges, dryRun: validateOnly, keptAtMost: retention?.bounds ?? null })
    return ExitCode.ok
  }
  const resetTexts = (options.deleteConfig ?? []).map(setting => `${setting} reset to default`)
  const changeTexts = [
    ...settings.map(settingText),
    ...resetTexts,
    ...(partitions === undefined ? [] : [`${partitions} partitions`])
  ]
  io.stdout.line(`topic ${name}: ${validateOnly ? 'valid (dry run)' : 'changed'}: ${changeTexts.join(', ')}`)
  if (retention?.text) printIndented(io.stdout, `keeps ${retention.text}`)
  return ExitCode.ok
}

/** Deletes the named topics, prints the results, then throws the first error. */
export async function topicDelete(call: Call<DataLossOptions & { readonly ifExists?: boolean }>): Promise<number> {
  const { io, args, options } = call
  if (!(await confirmTopicDeletion(call, args))) return ExitCode.failure
  const responses = await withController(call, cluster => deleteTopics(viaController(cluster), args, options.timeout))
  const isTolerated = (code: number): boolean =>
    options.ifExists === true && code === Errors.UNKNOWN_TOPIC_OR_PARTITION.code
  const successes = responses.filter(({ errorCode }) => errorCode === 0 || isTolerated(errorCode))
  const results = successes.map(({ name, errorCode }) => ({ name, deleted: errorCode === 0 }))
  if (options.json) printJson(io.stdout, results)
  else
    for (const { name, deleted } of results) io.stdout.line(`topic ${name} ${deleted ? 'deleted' : 'does not exist'}`)
  for (const topic of responses) if (!isTolerated(topic.errorCode)) check(`topic ${topic.name}`, topic)
  return ExitCode.ok
}
