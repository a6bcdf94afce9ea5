// Handles Metadata v0–13: describes brokers and topics, and creates missing topics if allowed. v0: an empty list means
// all topics; from v1 null does. v4: auto-creation can be declined. v10: topic ids in responses; v8: authorized
// operations, of the cluster up to v10; v12: topics requested by id. v13: a top-level error field. Creation is finished
// before the response.

import { CLUSTER_NAME } from '@streambus/admin/acl'
import { Errors, type MetadataRequest, metadataApi, ZERO_UUID } from '@streambus/protocol'
import type { TopicImage } from '../metadata/image.ts'
import { reservingMirror } from '../metadata/mirrored-names.ts'
import { INTERNAL_TOPICS, OFFSETS_TOPIC } from '../metadata/topic-names.ts'
import { type Access, OPEN_ACCESS } from '../security/access.ts'
import { AdvertisedBrokers, addressOf } from './advertised-brokers.ts'
import { authorizedOperationsOf, clusterOperations } from './authorized-operations.ts'
import { missingTopicError } from './errors.ts'
import { type HandlerOf, type HandlerResponse, handler, type RequestContext, type ResponseOf } from './handler.ts'
import type { Services } from './services.ts'
import { encodeSliced, mapSequentially } from './time-slicing.ts'

type TopicResponse = ResponseOf<typeof metadataApi>['topics'][number]
type TopicRequest = NonNullable<MetadataRequest['topics']>[number]

/** From this version on, a topic may be requested by id, and its name in the response may be null. */
const TOPIC_ID_SINCE = 12

/**
 * Describing and encoding this many partitions takes a few milliseconds. Larger responses are built over several event
 * loop turns.
 */
const UNSLICED_PARTITIONS_MAX = 2_000

type Response = HandlerResponse<ResponseOf<typeof metadataApi>>

interface MetadataCall {
  readonly request: MetadataRequest
  readonly context: RequestContext
}

type MetadataServices = Services<
  'nodeId' | 'clock' | 'settings' | 'controller' | 'settled' | 'partitions' | 'offsetsTopic' | 'onAutoCreation'
>

/** An invalid name or the rate limit stops an auto-creation before the controller runs it. */
const NOT_ATTEMPTED_ERRORS = new Set<number>([
  Errors.INVALID_TOPIC_EXCEPTION.code,
  Errors.UNKNOWN_TOPIC_OR_PARTITION.code
])

interface MetadataSources extends MetadataServices {
  readonly advertised: AdvertisedBrokers
}

export function metadataHandler(options: MetadataServices): HandlerOf<typeof metadataApi> {
  const services = { ...options, advertised: new AdvertisedBrokers(options.controller, options.clock) }
  return handler(metadataApi, (request, context) => {
    const leadersReady = services.settled()
    const call = { request, context }
    return leadersReady === null ? respond(services, call) : leadersReady.then(() => respond(services, call))
  })
}

function respond(services: MetadataSources, call: MetadataCall): Response | Promise<Response> {
  const { topics } = call.request
  const isAllTopics = topics === null || (topics.length === 0 && call.context.apiVersion === 0)
  if (isAllTopics) return describeAll(services, call)
  const missing = missingNames(services, call, topics)
  if (missing.size === 0) return describeRequested(services, topics, call)
  return createAndDescribe(services, { topics, missing }, call)
}

/** The topics to auto-create: requested by name, unknown, and allowed by the request, the broker and the ACLs. */
function missingNames(
  { controller, settings }: MetadataSources,
  { request, context: { access } }: MetadataCall,
  topics: readonly TopicRequest[]
): Set<string> {
  const names = new Set<string>()
  if (!request.allowAutoTopicCreation || !settings()['auto.create.topics.enable']) return names
  const { image } = controller
  for (const { name, topicId } of topics) {
    if (name === null || topicId !== ZERO_UUID || image.topicByName(name) !== undefined) continue
    if (name !== OFFSETS_TOPIC && INTERNAL_TOPICS.has(name)) continue
    if (reservingMirror(image, name) !== undefined) continue
    if (access.wouldAllow('DESCRIBE', 'TOPIC', name) && mayCreate(access, name)) names.add(name)
  }
  return names
}

/** As for CreateTopics, the client needs the Create permission on the cluster or on the topic. */
function mayCreate(access: Access, name: string): boolean {
  return access.wouldAllow('CREATE', 'CLUSTER', CLUSTER_NAME) || access.isAllowed('CREATE', 'TOPIC', name)
}

async function createAndDescribe(
  services: MetadataSources,
  { topics, missing }: { topics: readonly TopicRequest[]; missing: Set<string> },
  call: MetadataCall
): Promise<Response> {
  const { controller, offsetsTopic } = services
  // The offsets topic has its own settings, and may be requested before any group exists.
  const isOffsetsTopicMissing = missing.delete(OFFSETS_TOPIC)
  const creationErrors = new Map(await controller.ensureTopics([...missing]))
  for (const name of missing) {
    const errorCode = creationErrors.get(name) ?? Errors.NONE.code
    if (!NOT_ATTEMPTED_ERRORS.has(errorCode)) services.onAutoCreation(name, errorCode, call.context)
  }
  if (isOffsetsTopicMissing) {
    const errorName = await offsetsTopic.ensure()
    if (errorName !== 'NONE') creationErrors.set(OFFSETS_TOPIC, Errors[errorName].code)
  }
  return describeRequested(services, topics, call, creationErrors)
}

function describeAll(services: MetadataSources, call: MetadataCall): Response | Promise<Response> {
  const { access } = call.context
  const allTopics = [...services.controller.image.topics()]
  const topics =
    access === OPEN_ACCESS ? allTopics : allTopics.filter(({ name }) => access.wouldAllow('DESCRIBE', 'TOPIC', name))
  return buildResponse(services, call, { topics, describe: topic => describe(services, topic, call) })
}

/** Builds a small response synchronously, and a large one over several event loop turns. */
function buildResponse<T>(
  services: MetadataSources,
  call: MetadataCall,
  { topics, describe: describeTopic }: { readonly topics: readonly T[]; readonly describe: (topic: T) => TopicResponse }
): Response | Promise<Response> {
  const { clock, controller } = services
  const commonFields = clusterFields(services, call)
  if (controller.image.partitionCount <= UNSLICED_PARTITIONS_MAX && topics.length <= UNSLICED_PARTITIONS_MAX) {
    return { ...commonFields, topics: topics.map(describeTopic) }
  }
  return mapSequentially(clock, topics, describeTopic).then(topicResponses =>
    encodeSliced(clock, metadataApi, call.context.apiVersion, { ...commonFields, topics: topicResponses })
  )
}

/** Describes each requested topic once. The id has precedence, because the Java client sends an empty name with it. */
function describeRequested(
  services: MetadataSources,
  requestedTopics: readonly TopicRequest[],
  call: MetadataCall,
  creationErrors: ReadonlyMap<string, number> = new Map()
): Response | Promise<Response> {
  const { controller, settings } = services
  const { image } = controller
  const { access, apiVersion } = call.context
  const wouldCreate = call.request.allowAutoTopicCreation && settings()['auto.create.topics.enable']
  const uniqueTopics = new Map(
    requestedTopics.map(topic => [topic.topicId === ZERO_UUID ? `/${topic.name}` : topic.topicId, topic])
  )
  const describeTopic = ({ name, topicId }: TopicRequest): TopicResponse => {
    const isById = topicId !== ZERO_UUID
    if ((isById || name === null) && apiVersion < TOPIC_ID_SINCE) {
      return topicError(name ?? '', topicId, Errors.INVALID_REQUEST.code)
    }
    const topic = isById ? image.topicById(topicId) : image.topicByName(name ?? '')
    if (isById && topic === undefined) return topicError(null, topicId, Errors.UNKNOWN_TOPIC_ID.code)
    if (!access.isAllowed('DESCRIBE', 'TOPIC', topic?.name ?? name ?? '')) {
      return topicError(isById ? null : name, topicId, Errors.TOPIC_AUTHORIZATION_FAILED.code)
    }
    if (topic !== undefined) return describe(services, topic, call)
    if (name === null) return topicError(null, topicId, Errors.UNKNOWN_TOPIC_ID.code)
    if (wouldCreate && !mayCreate(access, name))
      return topicError(name, ZERO_UUID, Errors.TOPIC_AUTHORIZATION_FAILED.code)
    return topicError(name, ZERO_UUID, creationErrors.get(name) ?? missingTopicError(name))
  }
  return buildResponse(services, call, { topics: [...uniqueTopics.values()], describe: describeTopic })
}

/** All response fields but the topics. Broker addresses are those of the client's listener. */
function clusterFields(
  { controller, nodeId, advertised }: MetadataSources,
  { request, context: { session, access } }: MetadataCall
) {
  const { image } = controller
  const isBrokersOnly = request.topics?.length === 0
  return {
    brokers: advertised.listFor(session, isBrokersOnly).map(broker => {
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
  { partitions, controller, nodeId }: MetadataSources,
  topic: TopicImage,
  { request, context }: MetadataCall
): TopicResponse {
  const { brokers } = controller.image
  return {
    errorCode: Errors.NONE.code,
    name: topic.name,
    topicId: topic.id,
    isInternal: INTERNAL_TOPICS.has(topic.name),
    partitions: topic.partitions.map(partition => {
      const isLocalOffline = partitions.isOffline(topic.name, partition.index)
      const isLeaderless = partition.leader < 0 || (isLocalOffline && partition.leader === nodeId)
      const isLocalCorrupt = partitions.find(topic.name, partition.index)?.isCorrupt === true
      const isReplicaOffline = (id: number): boolean =>
        brokers.get(id)?.isFenced !== false || (id === nodeId && (isLocalOffline || isLocalCorrupt))
      const offlineIds = partition.replicas.filter(isReplicaOffline)
      return {
        errorCode: isLeaderless ? Errors.LEADER_NOT_AVAILABLE.code : Errors.NONE.code,
        partitionIndex: partition.index,
        leaderId: isLeaderless ? -1 : partition.leader,
        leaderEpoch: partition.leaderEpoch,
        replicaNodes: [...partition.replicas],
        isrNodes: [...partition.isr],
        offlineReplicas: isLeaderless && offlineIds.length === 0 ? [...partition.replicas] : offlineIds
      }
    }),
    ...(request.includeTopicAuthorizedOperations
      ? { topicAuthorizedOperations: authorizedOperationsOf(context.access, 'TOPIC', topic.name) }
      : {})
  }
}

function topicError(name: string | null, topicId: string, errorCode: number): TopicResponse {
  return { errorCode, name, topicId, partitions: [] }
}
