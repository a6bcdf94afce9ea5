// Handles CreateTopics v0–7: creates topics, or only checks whether they could be created. v1: validate_only. −1
// counts mean the broker's defaults: from v4 on by the protocol, before that for clients such as KafkaJS. v5: the
// settings in force. v7: the id.
import type { Clock } from '@streambus/base'
import {
  type CreateTopicsRequest,
  type CreateTopicsResponse,
  createTopicsApi,
  Errors,
  type Input,
  ZERO_UUID
} from '@streambus/protocol'
import { storedText } from '../config/stored-text.ts'
import type { Commands, CreatedTopic, NewTopic, PlannedBefore, Refusal } from '../controller/controller.ts'
import type { TopicImage } from '../metadata/image.ts'
import { explicitConfigs } from '../metadata/min-in-sync.ts'
import { CLUSTER_NAME } from '../security/acl/terms.ts'
import type { ConfigCatalogue } from './config-catalogue.ts'
import { invalid } from './config-resource.ts'
import type { Handler, RequestContext } from './handler.ts'
import { encodedInTurns, oneByOne } from './one-by-one.ts'
import { NOT_ALLOWED, THROTTLED } from './refusals.ts'

const CONFIGS_SINCE = 5
/** Older clients do not know the error for too many changes. */
const THROTTLED_SINCE = 6

/** They are there, or not, together after a crash; and nobody else is served while they are planned. */
const TOPICS_PER_COMMAND = 200

type TopicRequest = CreateTopicsRequest['topics'][number]
type SameName = readonly [TopicRequest, ...TopicRequest[]]
type TopicAnswer = Input<CreateTopicsResponse>['topics'][number]
type ConfigAnswer = NonNullable<TopicAnswer['configs']>[number]

export interface CreateTopicsDependencies {
  readonly clock: Clock
  readonly controller: Commands
  readonly configs: ConfigCatalogue
  /** `num.partitions`. */
  readonly partitionCountDefault: () => number
}

/** Topics that are answered without an error take records at once. */
export function createTopicsHandler(
  dependencies: CreateTopicsDependencies
): Handler<CreateTopicsRequest, CreateTopicsResponse> {
  return {
    api: createTopicsApi,
    async handle({ topics, validateOnly }, context) {
      const { controller, configs, clock } = dependencies
      const { access } = context
      const configsOf = configDescriber(configs, context)
      const createsAll = access.wouldAllow('CREATE', 'CLUSTER', CLUSTER_NAME)
      const mayCreate = (name: string): boolean => createsAll || access.isAllowed('CREATE', 'TOPIC', name)
      const mayAdd = ({ name, partitionCount, assignments }: NewTopic): boolean => {
        if (validateOnly || controller.image.topicByName(name) !== undefined) return true
        const count = partitionCount === -1 ? dependencies.partitionCountDefault() : partitionCount
        return context.mayChange(assignments?.length ?? count, context.apiVersion >= THROTTLED_SINCE)
      }
      let before: PlannedBefore = { names: [], partitions: 0 }
      const some = async (requests: readonly SameName[]): Promise<TopicAnswer[]> => {
        const wishes = requests.map(same => {
          const wish = same.length > 1 || mayCreate(same[0].name) ? wishOf(same) : NOT_ALLOWED
          return 'errorCode' in wish || mayAdd(wish) ? wish : THROTTLED
        })
        const possible = wishes.filter((wish): wish is NewTopic => !('errorCode' in wish))
        const created = possible.length === 0 ? [] : await controller.createTopics(possible, { validateOnly, before })
        before = withCreated(before, created)
        const answers = created.values()
        return wishes.map((wish, i) => {
          const answer = 'errorCode' in wish ? wish : (answers.next().value as CreatedTopic)
          if ('topic' in answer) {
            const described = describe(answer.topic, { validateOnly, configsOf })
            return access.wouldAllow('DESCRIBE_CONFIGS', 'TOPIC', answer.topic.name)
              ? described
              : hidden(described, context)
          }
          return { name: (requests[i] as SameName)[0].name, ...answer, configs: null }
        })
      }
      const answers = await oneByOne(clock, partsOf([...byName(topics).values()]), some)
      return encodedInTurns(
        clock,
        { response: createTopicsApi.response, version: context.apiVersion },
        { topics: answers.flat() }
      )
    }
  }
}

/** The topic is there, and its settings are not for the client to see. */
function hidden({ name, topicId }: TopicAnswer, { apiVersion }: RequestContext): TopicAnswer {
  const errorCode = Errors.NONE.code
  if (apiVersion < CONFIGS_SINCE) return { name, topicId, errorCode, errorMessage: null, configs: null }
  const topicConfigErrorCode = Errors.TOPIC_AUTHORIZATION_FAILED.code
  return { name, topicId, errorCode, errorMessage: null, configs: null, topicConfigErrorCode }
}

function withCreated({ names, partitions }: PlannedBefore, created: readonly CreatedTopic[]): PlannedBefore {
  const topics = created.flatMap(each => ('topic' in each ? [each.topic] : []))
  return {
    names: [...names, ...topics.map(({ name }) => name)],
    partitions: topics.reduce((sum, topic) => sum + topic.partitions.length, partitions)
  }
}

function* partsOf(requests: readonly SameName[]): Generator<readonly SameName[], void> {
  for (let at = 0; at < requests.length; at += TOPICS_PER_COMMAND) yield requests.slice(at, at + TOPICS_PER_COMMAND)
}

function byName(topics: readonly TopicRequest[]): ReadonlyMap<string, SameName> {
  const requests = new Map<string, [TopicRequest, ...TopicRequest[]]>()
  for (const topic of topics) {
    const same = requests.get(topic.name)
    if (same === undefined) requests.set(topic.name, [topic])
    else same.push(topic)
  }
  return requests
}

/** What the topic shall be, or what is wrong with the request itself. The controller judges the rest. */
function wishOf([topic, ...others]: SameName): NewTopic | Refusal {
  if (others.length > 0) return invalid(`topic ${topic.name} appears twice in the request`)
  const { name, numPartitions: partitionCount, replicationFactor } = topic
  const assignments = assignmentsOf(topic)
  if (assignments !== null && 'errorCode' in assignments) return assignments
  const configs = new Map<string, string>()
  for (const { name: key, value } of topic.configs) {
    if (configs.has(key)) return invalid(`${key} is set twice for topic ${name}`)
    if (value === null)
      return { errorCode: Errors.INVALID_CONFIG.code, errorMessage: `${key} is null; omit it to use the default` }
    configs.set(key, storedText('topic', key, value))
  }
  return { name, partitionCount, replicationFactor, assignments, configs }
}

/** Replicas by partition; null when the request leaves them to the broker. */
function assignmentsOf(topic: TopicRequest): (readonly number[])[] | Refusal | null {
  const { assignments, numPartitions, replicationFactor } = topic
  if (assignments.length === 0) return null
  if (numPartitions !== -1 || replicationFactor !== -1) {
    return invalid('with replica assignments, the partition count and the replication factor must be -1')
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

function describe(
  topic: TopicImage,
  {
    validateOnly,
    configsOf
  }: { readonly validateOnly: boolean; readonly configsOf: (topic: TopicImage) => ConfigAnswer[] | null }
): TopicAnswer {
  return {
    name: topic.name,
    // A topic that was not created has no id that anybody could use.
    topicId: validateOnly ? ZERO_UUID : topic.id,
    errorCode: Errors.NONE.code,
    errorMessage: null,
    numPartitions: topic.partitions.length,
    replicationFactor: topic.partitions[0]?.replicas.length ?? -1,
    configs: configsOf(topic)
  }
}

/** Topics without settings of their own, which are nearly all, share one description per replication factor. */
function configDescriber(
  configs: ConfigCatalogue,
  { apiVersion }: RequestContext
): (topic: TopicImage) => ConfigAnswer[] | null {
  const rowsOf = (topic: TopicImage): ConfigAnswer[] =>
    configs.describeTopic(explicitConfigs(topic), topic).map(({ name, value, isReadOnly, source, isSensitive }) => {
      return { name, value: isSensitive ? null : value, readOnly: isReadOnly, configSource: source, isSensitive }
    })
  const plain = new Map<number, ConfigAnswer[]>()
  return topic => {
    if (apiVersion < CONFIGS_SINCE) return null
    if (explicitConfigs(topic).size > 0) return rowsOf(topic)
    const replicationFactor = topic.partitions.reduce((most, { replicas }) => Math.max(most, replicas.length), 0)
    const rows = plain.get(replicationFactor) ?? rowsOf(topic)
    plain.set(replicationFactor, rows)
    return rows
  }
}
