// Handles Metadata v0–13: describes brokers and topics, and creates missing topics if allowed. v0: an empty list means
// all topics; from v1 null does. v4: auto-creation can be declined. v10: topic ids in answers; v8: authorized
// operations, of the cluster up to v10; v12: topics asked for by id. v13: a top-level error field. Creation is
// finished before the answer.
import type { Clock } from '@streambus/base'
import {
  Errors,
  type Input,
  type MetadataRequest,
  type MetadataResponse,
  metadataApi,
  ZERO_UUID
} from '@streambus/protocol'
import type { Commands } from '../controller/controller.ts'
import type { InternalTopic } from '../coordinator/runtime/internal-topic.ts'
import type { TopicImage } from '../metadata/image.ts'
import { INTERNAL_TOPICS, OFFSETS_TOPIC } from '../metadata/topic-names.ts'
import { type Access, OPEN_ACCESS } from '../security/access.ts'
import { CLUSTER_NAME } from '../security/acl/terms.ts'
import { ToldBrokers } from './advertised-brokers.ts'
import { clusterOperations, operationsOn } from './authorized-operations.ts'
import { addressOf } from './broker-address.ts'
import type { Answer, Handler, RequestContext } from './handler.ts'
import { missingTopicError } from './missing-topic.ts'
import { encodedInTurns, oneByOne } from './one-by-one.ts'

type TopicAnswer = Input<MetadataResponse>['topics'][number]
type TopicRequest = NonNullable<MetadataRequest['topics']>[number]

/** Only then an answer can go without a name, and a topic may be asked for by its id. */
const IDS_SINCE = 12

/** Describing and encoding that many takes some milliseconds. */
const PARTITIONS_AT_ONCE = 2_000

type MetadataAnswer = Answer<Input<MetadataResponse>>

interface Call {
  readonly request: MetadataRequest
  readonly context: RequestContext
}

export interface MetadataDependencies {
  /** See HandlerDependencies. */
  readonly settled?: () => Promise<void> | null
  readonly controller: Commands
  readonly clock: Clock
  readonly nodeId: number
  readonly offsetsTopic: Pick<InternalTopic, 'ensure'>
  readonly isAutoCreateEnabled: () => boolean
  readonly isOffline: (topic: string, partition: number) => boolean
  /** Some records of this broker's replica are not what was written. Default: none are. */
  readonly isDamaged?: (topic: string, partition: number) => boolean
}

interface Parts extends MetadataDependencies {
  readonly told: ToldBrokers
}

export function metadataHandler(options: MetadataDependencies): Handler<MetadataRequest, MetadataResponse> {
  const dependencies = { ...options, told: new ToldBrokers(options.controller, options.clock) }
  return {
    api: metadataApi,
    handle(request, context) {
      const settled = dependencies.settled?.() ?? null
      const call = { request, context }
      return settled === null ? answer(dependencies, call) : settled.then(() => answer(dependencies, call))
    }
  }
}

function answer(dependencies: Parts, call: Call): MetadataAnswer | Promise<MetadataAnswer> {
  const { topics } = call.request
  const isAll = topics === null || (topics.length === 0 && call.context.apiVersion === 0)
  if (isAll) return answerAll(dependencies, call)
  const missing = missingNames(dependencies, call, topics)
  if (missing.size === 0) return answerSome(dependencies, topics, call)
  return createThenAnswer(dependencies, { topics, missing }, call)
}

/** Topics to create on the way: asked for by name, unknown, possible, and allowed by both sides. */
function missingNames(
  { controller, isAutoCreateEnabled }: Parts,
  { request, context: { access } }: Call,
  topics: readonly TopicRequest[]
): Set<string> {
  const names = new Set<string>()
  if (!request.allowAutoTopicCreation || !isAutoCreateEnabled()) return names
  const { image } = controller
  for (const { name, topicId } of topics) {
    if (name === null || topicId !== ZERO_UUID || image.topicByName(name) !== undefined) continue
    if (name !== OFFSETS_TOPIC && INTERNAL_TOPICS.has(name)) continue
    if (access.wouldAllow('DESCRIBE', 'TOPIC', name) && mayCreate(access, name)) names.add(name)
  }
  return names
}

/** As for CreateTopics: everywhere, or this one. */
function mayCreate(access: Access, name: string): boolean {
  return access.wouldAllow('CREATE', 'CLUSTER', CLUSTER_NAME) || access.isAllowed('CREATE', 'TOPIC', name)
}

async function createThenAnswer(
  dependencies: Parts,
  { topics, missing }: { topics: readonly TopicRequest[]; missing: Set<string> },
  call: Call
): Promise<MetadataAnswer> {
  const { controller, offsetsTopic } = dependencies
  // It has settings of its own, and may be asked for before any group exists.
  const isOffsetsTopicMissing = missing.delete(OFFSETS_TOPIC)
  const refusals = new Map(await controller.ensureTopics([...missing]))
  if (isOffsetsTopicMissing) {
    const errorName = await offsetsTopic.ensure()
    if (errorName !== 'NONE') refusals.set(OFFSETS_TOPIC, Errors[errorName].code)
  }
  return answerSome(dependencies, topics, call, refusals)
}

function answerAll(dependencies: Parts, call: Call): MetadataAnswer | Promise<MetadataAnswer> {
  const { access } = call.context
  const all = [...dependencies.controller.image.topics()]
  const topics = access === OPEN_ACCESS ? all : all.filter(({ name }) => access.wouldAllow('DESCRIBE', 'TOPIC', name))
  return answerWith(dependencies, call, { topics, describe: topic => describe(dependencies, topic, call) })
}

/** At once where there is little to say, as nearly always; else in turns. */
function answerWith<T>(
  dependencies: Parts,
  call: Call,
  { topics, describe: describeTopic }: { readonly topics: readonly T[]; readonly describe: (topic: T) => TopicAnswer }
): MetadataAnswer | Promise<MetadataAnswer> {
  const { clock, controller } = dependencies
  const rest = frame(dependencies, call)
  if (controller.image.partitionCount <= PARTITIONS_AT_ONCE && topics.length <= PARTITIONS_AT_ONCE) {
    return { ...rest, topics: topics.map(describeTopic) }
  }
  const target = { response: metadataApi.response, version: call.context.apiVersion }
  return oneByOne(clock, topics, describeTopic).then(all => encodedInTurns(clock, target, { ...rest, topics: all }))
}

/** Each topic once, however often it is asked for. An id decides: Java sends the empty name with it. */
function answerSome(
  dependencies: Parts,
  asked: readonly TopicRequest[],
  call: Call,
  refusals: ReadonlyMap<string, number> = new Map()
): MetadataAnswer | Promise<MetadataAnswer> {
  const { controller, isAutoCreateEnabled } = dependencies
  const { image } = controller
  const { access, apiVersion } = call.context
  const wouldCreate = call.request.allowAutoTopicCreation && isAutoCreateEnabled()
  const different = new Map(asked.map(each => [each.topicId === ZERO_UUID ? `/${each.name}` : each.topicId, each]))
  const answerFor = ({ name, topicId }: TopicRequest): TopicAnswer => {
    const isById = topicId !== ZERO_UUID
    if ((isById || name === null) && apiVersion < IDS_SINCE) {
      return unknown(name ?? '', topicId, Errors.INVALID_REQUEST.code)
    }
    const topic = isById ? image.topicById(topicId) : image.topicByName(name ?? '')
    if (isById && topic === undefined) return unknown(null, topicId, Errors.UNKNOWN_TOPIC_ID.code)
    if (!access.isAllowed('DESCRIBE', 'TOPIC', topic?.name ?? name ?? '')) {
      return unknown(isById ? null : name, topicId, Errors.TOPIC_AUTHORIZATION_FAILED.code)
    }
    if (topic !== undefined) return describe(dependencies, topic, call)
    if (name === null) return unknown(null, topicId, Errors.UNKNOWN_TOPIC_ID.code)
    if (wouldCreate && !mayCreate(access, name)) return unknown(name, ZERO_UUID, Errors.TOPIC_AUTHORIZATION_FAILED.code)
    return unknown(name, ZERO_UUID, refusals.get(name) ?? missingTopicError(name))
  }
  return answerWith(dependencies, call, { topics: [...different.values()], describe: answerFor })
}

/** Everything but the topics. Addresses are those that clients of the asking listener can reach. */
function frame({ controller, nodeId, told }: Parts, { request, context: { session, access } }: Call) {
  const { image } = controller
  const isAlone = request.topics?.length === 0
  return {
    brokers: told.listFor(session, isAlone).map(broker => {
      const { host, port } = addressOf(broker, session, { nodeId, image })
      return { nodeId: broker.nodeId, host, port, rack: broker.rack }
    }),
    clusterId: image.clusterId,
    controllerId: image.controllerId,
    ...(request.includeClusterAuthorizedOperations ? { clusterAuthorizedOperations: clusterOperations(access) } : {}),
    errorCode: Errors.NONE.code
  }
}

function describe(
  { isOffline, isDamaged, controller, nodeId }: Parts,
  topic: TopicImage,
  { request, context }: Call
): TopicAnswer {
  const { brokers } = controller.image
  return {
    errorCode: Errors.NONE.code,
    name: topic.name,
    topicId: topic.id,
    isInternal: INTERNAL_TOPICS.has(topic.name),
    partitions: topic.partitions.map(partition => {
      const isGone = partition.leader < 0 || isOffline(topic.name, partition.index)
      const isOwnDamaged = isDamaged?.(topic.name, partition.index) === true
      const isAway = (id: number): boolean => brokers.get(id)?.isFenced !== false || (id === nodeId && isOwnDamaged)
      const away = partition.replicas.filter(isAway)
      return {
        errorCode: isGone ? Errors.LEADER_NOT_AVAILABLE.code : Errors.NONE.code,
        partitionIndex: partition.index,
        leaderId: isGone ? -1 : partition.leader,
        leaderEpoch: partition.leaderEpoch,
        replicaNodes: [...partition.replicas],
        isrNodes: [...partition.isr],
        offlineReplicas: isGone && away.length === 0 ? [...partition.replicas] : away
      }
    }),
    ...(request.includeTopicAuthorizedOperations
      ? { topicAuthorizedOperations: operationsOn(context.access, 'TOPIC', topic.name) }
      : {})
  }
}

function unknown(name: string | null, topicId: string, errorCode: number): TopicAnswer {
  return { errorCode, name, topicId, partitions: [] }
}
