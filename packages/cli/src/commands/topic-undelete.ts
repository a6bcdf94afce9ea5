// `streambus topic list-deleted`, `undelete` and `purge`: the commands for deleted topics whose files still exist.
import { findTopicReaders, replacementWarnings } from '@streambus/admin'
import { counted, formatBytes, formatDuration, formatTimestamp, partialNotice, printable } from '@streambus/base/format'
import { check } from '@streambus/client'
import {
  type ApiSchema,
  Errors,
  type Input,
  type ListDeletedTopicsResponse,
  listDeletedTopicsApi,
  type Message,
  purgeTopicApi,
  undeleteTopicApi,
  ZERO_UUID
} from '@streambus/protocol'
import { BrokerError, type ClusterClient, sleep } from '@streambus/wire-client'
import { withCluster, withController } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printIndented, printJson, printList } from '../output/table.ts'
import { confirmChange } from '../prompt.ts'
import { UsageError } from '../usage-error.ts'

const POLL_MS = 100
const CHOICES_MAX = 5

type DeletedTopic = ListDeletedTopicsResponse['topics'][number]
type UndeleteRequest = Message<typeof undeleteTopicApi.request>

interface UndeleteOptions {
  readonly id?: string
  readonly as?: string
  readonly replace?: boolean
  readonly allowIncomplete?: boolean
  readonly dryRun?: boolean
  readonly yes?: boolean
}

interface PurgeOptions {
  readonly id?: string
  readonly all?: boolean
  readonly yes?: boolean
}

export async function topicListDeleted(call: Call): Promise<number> {
  const list = await withCluster(call, listDeleted)
  const rows = list.topics.map(({ name, topicId: id, partitionCount: partitions, ...facts }) => {
    return { name, id, partitions, ...facts, missingBrokers: list.missingBrokers }
  })
  for (const line of partialNotice(list.missingBrokers)) call.io.stderr.line(line)
  return printList(call, rows, `no deleted topics; ${retentionText(list)}`, [
    { title: 'TOPIC', value: row => row.name, canTruncate: true },
    { title: 'ID', value: row => row.id },
    { title: 'DELETED', value: row => formatTimestamp(row.deletedMs) },
    { title: 'PURGED IN', value: row => formatDuration(Math.max(0, row.expiresMs - call.io.clock.wallMs())) },
    { title: 'ON DISK', value: row => formatBytes(row.sizeBytes), align: 'right' },
    {
      title: 'PARTITIONS',
      value: row => `${row.partitions - row.incompletePartitions.length} of ${row.partitions} complete`
    }
  ])
}

export async function topicUndelete(call: Call<UndeleteOptions>): Promise<number> {
  const { io, args, options } = call
  const name = args[0] as string
  const { as: newName = name, allowIncomplete = false, dryRun = false } = options
  const { topicId, incompletePartitions, replacedId } = await withController(call, async cluster => ({
    ...onlyOne(await findDeleted(cluster, name, options.id)),
    replacedId: options.replace ? ((await liveTopic(cluster, newName))?.topicId ?? null) : null
  }))
  const request = { name, topicId, newName, replacedId: replacedId ?? ZERO_UUID, allowIncomplete, validateOnly: dryRun }
  if (replacedId !== null && !(await confirmReplacement(call, request))) return ExitCode.failure
  const result = await withController(call, async cluster => {
    const letters = `dlq.${name}`
    if ((await listDeleted(cluster)).topics.some(each => each.name === letters))
      io.stderr.line(`topic ${letters} was deleted too; to keep the queue's dead letters, undelete it as well`)
    await send(cluster, `topic ${name}`, undeleteTopicApi, request)
    const incomplete = allowIncomplete ? incompletePartitions : []
    const isOnline = !dryRun && (await awaitLeaders(call, cluster, { name: newName, topicId, incomplete }))
    return { name: newName, id: topicId, replacedId, incompletePartitions: incomplete, isOnline, dryRun }
  })
  if (options.json) printJson(io.stdout, result)
  else {
    io.stdout.line(`topic ${name} ${dryRun ? 'can be ' : ''}undeleted${newName === name ? '' : ` as ${newName}`}`)
    if (replacedId !== null)
      printIndented(io.stdout, `it replaces the topic with id ${replacedId}, which can be undeleted in turn`)
    if (result.incompletePartitions.length > 0)
      printIndented(io.stdout, `these partitions are offline or have lost records: ${incompletePartitions.join(', ')}`)
    if (!dryRun)
      printIndented(io.stdout, `retention and compaction are paused; see \`streambus topic describe ${newName}\``)
  }
  if (dryRun || result.isOnline) return ExitCode.ok
  io.stderr.line(`some partitions of ${newName} have no leader yet: start the brokers that have their replicas`)
  return ExitCode.failure
}

/** Returns false if the user declines. Throws BrokerError instead of asking about an invalid request. */
async function confirmReplacement(call: Call<UndeleteOptions>, request: UndeleteRequest): Promise<boolean> {
  const { name, newName, validateOnly } = request
  const { stderr } = call.io
  const { byTopic } = await withController(call, async cluster => {
    await send(cluster, `topic ${name}`, undeleteTopicApi, { ...request, validateOnly: true })
    return findTopicReaders(cluster)
  })
  for (const line of replacementWarnings(newName)) stderr.line(line)
  for (const { kind, groupId, memberCount } of byTopic.get(newName) ?? []) {
    if (memberCount > 0)
      printIndented(stderr, `${kind} ${printable(groupId)} still has ${counted(memberCount, 'member')}`)
  }
  return validateOnly || confirmChange(call, `replace topic ${newName}?`)
}

export async function topicPurge(call: Call<PurgeOptions>): Promise<number> {
  const { io, args, options } = call
  const [selectedName] = args
  if (options.all ? (selectedName ?? options.id) !== undefined : selectedName === undefined)
    throw new UsageError('pass either a topic name, optionally with --id, or --all')
  const topics = await withCluster(call, async cluster =>
    selectedName === undefined ? (await listDeleted(cluster)).topics : findDeleted(cluster, selectedName, options.id)
  )
  const question = `Permanently erase ${counted(topics.length, 'deleted topic')}${options.all ? '' : ` named ${selectedName}`}?`
  if (topics.length === 0) io.stderr.line('no deleted topics')
  else if (!(await confirmChange(call, question, 'purged'))) return ExitCode.failure
  await withController(call, async cluster => {
    for (const { name, topicId } of topics) {
      await send(cluster, `topic ${name}`, purgeTopicApi, { name, topicId })
      if (!options.json) io.stdout.line(`deleted topic ${name} (${topicId}) purged`)
    }
  })
  if (options.json)
    printJson(
      io.stdout,
      topics.map(({ name, topicId: id }) => ({ name, id, purged: true }))
    )
  return ExitCode.ok
}

/** Retries retriable errors, which is safe because these requests name a topic by its id. */
function send<Request, Response extends { readonly errorCode: number }>(
  cluster: ClusterClient,
  subject: string,
  api: ApiSchema<Request, Response>,
  request: Input<Request>
): Promise<Response> {
  return cluster.retry(async () => {
    const response = await (await cluster.any()).send(api, request)
    check(subject, response)
    return response
  })
}

function listDeleted(cluster: ClusterClient): Promise<ListDeletedTopicsResponse> {
  return send(cluster, 'deleted topics', listDeletedTopicsApi, {})
}

/** Resolves with at least one topic. */
async function findDeleted(cluster: ClusterClient, name: string, id: string | undefined): Promise<DeletedTopic[]> {
  const list = await listDeleted(cluster)
  const topics = list.topics.filter(topic => topic.name === name && topic.topicId === (id ?? topic.topicId))
  if (topics.length > 0) return topics
  const problem = `\`streambus topic list-deleted\` has no topic with this name${id === undefined ? '' : ' and id'}`
  throw new BrokerError(Errors.RESOURCE_NOT_FOUND, `topic ${name}`, `${problem}; ${retentionText(list)}`)
}

function onlyOne(topics: readonly DeletedTopic[]): DeletedTopic {
  const [topic] = topics as [DeletedTopic]
  if (topics.length === 1) return topic
  const choices = topics.map(
    ({ topicId, deletedMs, sizeBytes }) =>
      `--id ${topicId} (deleted ${formatTimestamp(deletedMs)}, ${formatBytes(sizeBytes)})`
  )
  const option =
    topics.length > CHOICES_MAX ? '--id with an id from `streambus topic list-deleted`' : choices.join(' or ')
  throw new UsageError(`${topics.length} deleted topics are named ${topic.name}: add ${option}`)
}

function retentionText({ retentionMs }: ListDeletedTopicsResponse): string {
  return retentionMs === 0
    ? 'this cluster erases deleted topics at once: set delete.topic.retention.ms to keep them'
    : `deleted topics are kept for ${formatDuration(retentionMs)}`
}

type TopicMetadata = Awaited<ReturnType<ClusterClient['metadata']>>['topics'][number]

async function liveTopic(cluster: ClusterClient, name: string): Promise<TopicMetadata | undefined> {
  const { topics } = await cluster.retry(() => cluster.metadata([name]))
  return topics.find(({ topicId }) => topicId !== ZERO_UUID)
}

/** Resolves with false if a complete partition has no leader by the timeout. */
async function awaitLeaders(
  { io: { clock }, options }: Call,
  cluster: ClusterClient,
  {
    name,
    topicId,
    incomplete
  }: { readonly name: string; readonly topicId: string; readonly incomplete: readonly number[] }
): Promise<boolean> {
  for (const deadlineMs = clock.monotonicMs() + options.timeout; clock.monotonicMs() < deadlineMs;) {
    const topic = await liveTopic(cluster, name)
    const hasLeaders = topic?.partitions.every(each => each.leaderId >= 0 || incomplete.includes(each.partitionIndex))
    if (topic?.topicId === topicId && hasLeaders === true) return true
    await sleep(clock, POLL_MS)
  }
  return false
}
