// Rejects a request, or one of its topics, with an injected error. The rejected part never reaches the handler.
import { EncodedResponse, type HandlerResponse, NoResponse } from '@streambus/broker'
import { type AnyApi, metadataApi, shareAcknowledgeApi, shareFetchApi } from '@streambus/protocol'
import { concatAt, entriesAt, filterAt, type Struct, shapeOf, type TopicNameResolver, topicOf } from './api-shapes.ts'
import { type ErrorSpec, errorResponse, isTopicError } from './error-response.ts'

export type HandleRequest = (request: Struct) => Promise<HandlerResponse<object>>

export interface Injection extends Omit<ErrorSpec, 'isPerTopic'> {
  /** The topic to reject. If undefined, the whole request fails. */
  readonly topic: string | undefined
  readonly names: TopicNameResolver
}

/** Whether the error can be injected. A topic-level error needs a request with topics, unlike an idle ShareFetch. */
export function canInjectError(request: Struct, { api, version, error }: Omit<ErrorSpec, 'isPerTopic'>): boolean {
  if (!(api === metadataApi || hasShareSession(api)) || !isTopicError(api.name, error)) return true
  return isForAllTopics(request, version) || entriesAt(request, ['topics']).length > 0
}

export async function injectError(
  request: Struct,
  injection: Injection,
  serve: HandleRequest
): Promise<HandlerResponse<object>> {
  const body = await responseOf(request, injection, serve)
  // A producer with acks=0 learns of an error only from the closed connection.
  return request['acks'] === 0 ? new NoResponse(body, true) : body
}

export function bodyOf(response: HandlerResponse<object>): Struct {
  return (response instanceof EncodedResponse || response instanceof NoResponse ? response.body : response) as Struct
}

async function responseOf(request: Struct, injection: Injection, serve: HandleRequest): Promise<Struct> {
  const { api, version, error, topic, names } = injection
  const failure = { ...injection, isPerTopic: topic !== undefined || isTopicError(api.name, error) }
  const { topics: path = [], results = path, hasSingleTopic } = shapeOf(api.name, version)
  if (!failure.isPerTopic || hasSingleTopic) return errorResponse(request, { ...failure, isPerTopic: false })
  const isRejected = (entry: unknown): boolean => topic === undefined || topicOf(entry, names) === topic
  const rejection = errorResponse(filterAt(request, path, isRejected), failure)
  if (hasShareSession(api)) {
    const servedResponse = bodyOf(await serve(toSessionOnlyRequest(request, isRejected)))
    const otherTopicsResponse = filterAt(servedResponse, results, entry => !isRejected(entry))
    return concatAt(otherTopicsResponse, withAcknowledgeErrors(rejection), results)
  }
  const remainingRequest = filterAt(request, path, entry => !isRejected(entry))
  if (entriesAt(remainingRequest, path).length > 0) {
    // Set `maxWaitMs` to 0, because a Fetch response with an error is sent without waiting for records.
    const servedResponse = await serve(
      'maxWaitMs' in remainingRequest ? { ...remainingRequest, maxWaitMs: 0 } : remainingRequest
    )
    return concatAt(bodyOf(servedResponse), rejection, results)
  }
  if (api !== metadataApi) return rejection
  // Call the handler even though all topics are rejected, because a Metadata response still lists the brokers.
  const metadata = bodyOf(await serve(remainingRequest))
  const { topics } = isForAllTopics(request, version) ? errorResponse(metadata, failure) : rejection
  return { ...metadata, topics }
}

function isForAllTopics(metadata: Struct, version: number): boolean {
  return metadata['topics'] === null || (version === 0 && entriesAt(metadata, ['topics']).length === 0)
}

function hasShareSession(api: AnyApi): boolean {
  return api === shareFetchApi || api === shareAcknowledgeApi
}

/**
 * Rewrites a share request so that an injected error keeps its session valid. The result advances the session's epoch
 * and adds all partitions to the session, but acknowledges nothing of the rejected topics and acquires no records.
 */
function toSessionOnlyRequest(request: Struct, isRejected: (topic: unknown) => boolean): Struct {
  const topics = mapPartitions(request, 'topics', (partition, topic) =>
    isRejected(topic) ? { ...partition, acknowledgementBatches: [] } : partition
  )
  return { ...request, topics, maxWaitMs: 0, maxRecords: 0 }
}

/** ShareFetch reports the result of acknowledgements in fields of their own. ShareAcknowledge has no such fields. */
function withAcknowledgeErrors(rejection: Struct): Struct {
  const responses = mapPartitions(rejection, 'responses', partition => {
    const { errorCode, errorMessage } = partition
    return { ...partition, acknowledgeErrorCode: errorCode, acknowledgeErrorMessage: errorMessage }
  })
  return { ...rejection, responses }
}

function mapPartitions(message: Struct, list: string, change: (partition: Struct, topic: Struct) => Struct): Struct[] {
  return (entriesAt(message, [list]) as Struct[]).map(topic => {
    const partitions = (entriesAt(topic, ['partitions']) as Struct[]).map(partition => change(partition, topic))
    return { ...topic, partitions }
  })
}
