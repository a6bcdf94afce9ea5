// Handles CreateTopics v0–7: creates topics, or only checks whether they could be created. v1: validate_only. −1 counts
// mean the broker's defaults: from v4 on by the protocol, before that for clients such as KafkaJS. v5: the effective
// settings. v7: the id.

import { CLUSTER_NAME } from '@streambus/admin/acl'
import { type CreateTopicsRequest, createTopicsApi, Errors, ZERO_UUID } from '@streambus/protocol'
import type { ApiError, CreatedTopic, EarlierTopics, NewTopic } from '../controller/controller.ts'
import type { TopicImage } from '../metadata/image.ts'
import { explicitConfigs } from '../metadata/min-in-sync.ts'
import type { ConfigCatalogue } from './config-catalogue.ts'
import { storedText } from './config-changes.ts'
import { invalidRequestError, QUOTA_EXCEEDED_ERROR, TOPIC_CHANGE_DENIED } from './errors.ts'
import { type HandlerOf, handler, type RequestContext, type ResponseOf } from './handler.ts'
import type { Services } from './services.ts'
import { batchesOf, encodeSliced, mapSequentially } from './time-slicing.ts'

const CONFIGS_SINCE = 5
/** Older versions do not have THROTTLING_QUOTA_EXCEEDED. */
const THROTTLED_SINCE = 6

/** The most topics per controller command. A command is atomic, and blocks the event loop while it plans its topics. */
const TOPICS_PER_COMMAND = 200

type TopicRequest = CreateTopicsRequest['topics'][number]
type TopicEntries = [TopicRequest, ...TopicRequest[]]
type TopicResponse = ResponseOf<typeof createTopicsApi>['topics'][number]
type ConfigResponse = NonNullable<TopicResponse['configs']>[number]

/** A topic accepts records as soon as the response reports its creation. */
export function createTopicsHandler(
  services: Services<'clock' | 'controller' | 'configs' | 'settings'>
): HandlerOf<typeof createTopicsApi> {
  return handler(createTopicsApi, async ({ topics, validateOnly }, context) => {
    const { controller, configs, clock } = services
    const { access } = context
    const configsOf = configDescriber(configs, context)
    const mayCreateAny = access.wouldAllow('CREATE', 'CLUSTER', CLUSTER_NAME)
    const mayCreate = (name: string): boolean => mayCreateAny || access.isAllowed('CREATE', 'TOPIC', name)
    const isWithinQuota = ({ name, partitionCount, assignments }: NewTopic): boolean => {
      if (validateOnly || controller.image.topicByName(name) !== undefined) return true
      const count = partitionCount === -1 ? services.settings()['num.partitions'] : partitionCount
      return context.mayChange(assignments?.length ?? count, context.apiVersion >= THROTTLED_SINCE)
    }
    let before: EarlierTopics = { names: [], partitions: 0 }
    const createBatch = async (requests: readonly TopicEntries[]): Promise<TopicResponse[]> => {
      const newTopics = requests.map(entries => {
        const newTopic = entries.length > 1 || mayCreate(entries[0].name) ? parseTopic(entries) : TOPIC_CHANGE_DENIED
        return 'errorCode' in newTopic || isWithinQuota(newTopic) ? newTopic : QUOTA_EXCEEDED_ERROR
      })
      const validTopics = newTopics.filter((newTopic): newTopic is NewTopic => !('errorCode' in newTopic))
      const creationResults =
        validTopics.length === 0 ? [] : await controller.createTopics(validTopics, { validateOnly, before })
      before = withCreatedTopics(before, creationResults)
      const results = creationResults.values()
      return newTopics.map((newTopic, i) => {
        const result = 'errorCode' in newTopic ? newTopic : (results.next().value as CreatedTopic)
        if ('topic' in result) {
          const description = describe(result.topic, configsOf(result.topic), validateOnly)
          return access.wouldAllow('DESCRIBE_CONFIGS', 'TOPIC', result.topic.name)
            ? description
            : withoutConfigs(description, context)
        }
        return { name: (requests[i] as TopicEntries)[0].name, ...result, configs: null }
      })
    }
    // The cast is safe, because `Map.groupBy` never creates an empty group.
    const byName = Map.groupBy(topics, ({ name }) => name) as Map<string, TopicEntries>
    const results = await mapSequentially(clock, batchesOf([...byName.values()], TOPICS_PER_COMMAND), createBatch)
    return encodeSliced(clock, createTopicsApi, context.apiVersion, { topics: results.flat() })
  })
}

/** The response for a created topic whose settings the client may not describe. */
function withoutConfigs({ name, topicId }: TopicResponse, { apiVersion }: RequestContext): TopicResponse {
  const errorCode = Errors.NONE.code
  if (apiVersion < CONFIGS_SINCE) return { name, topicId, errorCode, errorMessage: null, configs: null }
  const topicConfigErrorCode = Errors.TOPIC_AUTHORIZATION_FAILED.code
  return { name, topicId, errorCode, errorMessage: null, configs: null, topicConfigErrorCode }
}

function withCreatedTopics(
  { names, partitions }: EarlierTopics,
  creationResults: readonly CreatedTopic[]
): EarlierTopics {
  const topics = creationResults.flatMap(each => ('topic' in each ? [each.topic] : []))
  return {
    names: [...names, ...topics.map(({ name }) => name)],
    partitions: topics.reduce((sum, topic) => sum + topic.partitions.length, partitions)
  }
}

/** Parses the request's entries for one topic name. The controller does the remaining validation. */
function parseTopic([topic, ...duplicates]: TopicEntries): NewTopic | ApiError {
  if (duplicates.length > 0) return invalidRequestError(`topic ${topic.name} appears twice in the request`)
  const { name, numPartitions: partitionCount, replicationFactor } = topic
  const assignments = assignmentsOf(topic)
  if (assignments !== null && 'errorCode' in assignments) return assignments
  const configs = new Map<string, string>()
  for (const { name: key, value } of topic.configs) {
    if (configs.has(key)) return invalidRequestError(`${key} is set twice for topic ${name}`)
    if (value === null)
      return { errorCode: Errors.INVALID_CONFIG.code, errorMessage: `${key} is null; omit it to use the default` }
    configs.set(key, storedText('topic', key, value))
  }
  return { name, partitionCount, replicationFactor, assignments, configs }
}

/** The requested replica ids of each partition, or null if the request has no manual assignment. */
function assignmentsOf(topic: TopicRequest): (readonly number[])[] | ApiError | null {
  const { assignments, numPartitions, replicationFactor } = topic
  if (assignments.length === 0) return null
  if (numPartitions !== -1 || replicationFactor !== -1) {
    return invalidRequestError('with replica assignments, the partition count and the replication factor must be -1')
  }
  const byIndex = new Map(assignments.map(({ partitionIndex, brokerIds }) => [partitionIndex, brokerIds]))
  const replicas: (readonly number[])[] = []
  for (let index = 0; index < assignments.length; index++) {
    const brokerIds = byIndex.get(index)
    if (brokerIds === undefined) {
      const errorMessage = `${assignments.length} assignments must be for partitions 0…${assignments.length - 1}, each once; ${index} is missing`
      return { errorCode: Errors.INVALID_REPLICA_ASSIGNMENT.code, errorMessage }
    }
    replicas.push(brokerIds)
  }
  return replicas
}

function describe(topic: TopicImage, configs: ConfigResponse[] | null, validateOnly: boolean): TopicResponse {
  return {
    name: topic.name,
    // A topic that was only validated has no id.
    topicId: validateOnly ? ZERO_UUID : topic.id,
    errorCode: Errors.NONE.code,
    errorMessage: null,
    numPartitions: topic.partitions.length,
    replicationFactor: topic.partitions[0]?.replicas.length ?? -1,
    configs
  }
}

/** Returns a function that describes a topic's configs. Results without overrides are cached by replication factor. */
function configDescriber(
  configs: ConfigCatalogue,
  { apiVersion }: RequestContext
): (topic: TopicImage) => ConfigResponse[] | null {
  const rowsOf = (topic: TopicImage): ConfigResponse[] =>
    configs.describeTopic(explicitConfigs(topic), topic).map(({ name, value, isReadOnly, source, isSensitive }) => {
      return { name, value: isSensitive ? null : value, readOnly: isReadOnly, configSource: source, isSensitive }
    })
  const defaultRows = new Map<number, ConfigResponse[]>()
  return topic => {
    if (apiVersion < CONFIGS_SINCE) return null
    if (explicitConfigs(topic).size > 0) return rowsOf(topic)
    const replicationFactor = topic.partitions.reduce((max, { replicas }) => Math.max(max, replicas.length), 0)
    const rows = defaultRows.get(replicationFactor) ?? rowsOf(topic)
    defaultRows.set(replicationFactor, rows)
    return rows
  }
}
