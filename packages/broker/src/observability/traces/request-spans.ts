// Builds the trace spans of a finished request: one for the request and one for each phase.
import type { ByteSource } from '@streambus/base'
import { countRecords, RECORDS_START, readRecordCount } from '@streambus/protocol/records'
import type { TrackedRequest } from '../../net/pipeline/request-reporter.ts'
import type { PhaseSpan } from '../request-phases.ts'
import { producerContext, type TraceContext } from './trace-context.ts'

/** The data of one span, with monotonic times. The first span of a list is the root, and the others its children. */
export interface SpanSpec {
  readonly name: string
  readonly startMs: number
  readonly endMs: number
  readonly attributes: Readonly<Record<string, string | number>>
  /** The producers' spans. They are links rather than parents, because a batch has many records. */
  readonly links: readonly TraceContext[]
  /** The Kafka name of a server error. Null on success and for client errors. */
  readonly error: string | null
}

/** The topic, partition and group of a request, for its spans and log lines. */
export interface RequestSubject {
  /** The request's first topic. Null if it has none, or the topic id is unknown. */
  readonly topic: string | null
  /** The partition index, or −1 unless the request has exactly one partition. */
  readonly partition: number
  /** The base offset of the produced batch, or the fetch offset; −1 if unknown. */
  readonly offset: number
  /** The number of records produced or fetched; −1 if unknown. */
  readonly messageCount: number
  readonly groupId: string | null
  readonly link: TraceContext | null
}

/** Operation names from OpenTelemetry's messaging conventions. Other requests use their API name. */
const OPERATIONS: Readonly<Record<string, { readonly name: string; readonly type: string }>> = {
  Produce: { name: 'publish', type: 'send' },
  Fetch: { name: 'fetch', type: 'receive' },
  ShareFetch: { name: 'acquire', type: 'receive' },
  OffsetCommit: { name: 'commit', type: 'settle' },
  ShareAcknowledge: { name: 'acknowledge', type: 'settle' }
}

export interface RequestSpans {
  readonly apiName: string
  readonly track: TrackedRequest
  readonly subject: RequestSubject
  readonly phases: readonly PhaseSpan[]
  /** The Kafka name of a server error. Null on success and for client errors. */
  readonly error: string | null
  /** The Kafka name of any error, client errors included. */
  readonly errorType: string | null
}

/** Builds a root span for the request and a child span for each phase. The spans retain no request data. */
export function spansOf({ apiName, track, subject, phases, error, errorType }: RequestSpans): readonly SpanSpec[] {
  const startMs = phases[0]?.startMs ?? track.arrivedMs
  // If the handler threw immediately, the request has no phases and no valid `readyMs`.
  const endMs = Math.max(startMs, phases.at(-1)?.endMs ?? track.readyMs)
  const operation = OPERATIONS[apiName]
  const name = operation?.name ?? apiName
  const root: SpanSpec = {
    name: subject.topic === null ? name : `${name} ${subject.topic}`,
    startMs,
    endMs,
    attributes: attributesOf(apiName, track, subject, errorType),
    links: subject.link === null ? [] : [subject.link],
    error
  }
  const children = phases.map(({ phase, ...times }) => ({
    name: phase,
    ...times,
    attributes: {},
    links: [],
    error: null
  }))
  return [root, ...children]
}

function attributesOf(apiName: string, request: TrackedRequest, subject: RequestSubject, errorType: string | null) {
  const { clientId, session, correlationId, apiVersion, requestBytes, responseBytes } = request
  const { topic, partition, offset, messageCount, groupId } = subject
  const operation = OPERATIONS[apiName]
  const attributes: Record<string, string | number> = {
    'messaging.system': 'kafka',
    'server.address': session.advertised.host,
    'server.port': session.advertised.port,
    'network.peer.address': session.host,
    'network.peer.port': session.port,
    'streambus.request_id': `${session.connectionId}-${correlationId}`,
    'streambus.api.name': apiName,
    'streambus.api.version': apiVersion,
    'streambus.request.bytes': requestBytes,
    'streambus.response.bytes': responseBytes
  }
  if (operation !== undefined) {
    attributes['messaging.operation.name'] = operation.name
    attributes['messaging.operation.type'] = operation.type
  }
  if (clientId !== '') attributes['messaging.client.id'] = clientId
  if (topic !== null) attributes['messaging.destination.name'] = topic
  if (partition >= 0) attributes['messaging.destination.partition.id'] = String(partition)
  if (offset >= 0) attributes['messaging.kafka.offset'] = offset
  if (messageCount >= 0) attributes['messaging.batch.message_count'] = messageCount
  if (groupId !== null) attributes['messaging.consumer.group.name'] = groupId
  if (errorType !== null) attributes['error.type'] = errorType
  return attributes
}

/** The subject of a request that names no topic or group. */
export const NO_SUBJECT: RequestSubject = {
  topic: null,
  partition: -1,
  offset: -1,
  messageCount: -1,
  groupId: null,
  link: null
}

/** Looks up a topic name by topic id. */
export type TopicNames = (topicId: string) => string | undefined

interface PartitionShape {
  readonly index?: number
  readonly partition?: number
  readonly partitionIndex?: number
  readonly fetchOffset?: number
  readonly records?: Buffer | null
}

interface TopicShape {
  readonly topic?: string
  readonly name?: string | null
  readonly topicName?: string
  readonly topicId?: string
  readonly partitionData?: readonly PartitionShape[]
  readonly partitions?: readonly (PartitionShape | number)[]
}

/** The fields that are read from a decoded request of any API. */
interface RequestShape {
  readonly groupId?: string
  readonly topicData?: readonly TopicShape[]
  readonly topics?: readonly TopicShape[] | null
}

/** Extracts the topic, partition and group. Reads no record bytes, so it is safe after the buffer was released. */
export function namesOf(request: object, topicNames: TopicNames): RequestSubject {
  const { groupId = null, topicData, topics } = request as RequestShape
  const [firstTopic, secondTopic] = topicData ?? topics ?? []
  if (firstTopic === undefined) return groupId === null ? NO_SUBJECT : { ...NO_SUBJECT, groupId }
  const name =
    firstTopic.topic || firstTopic.name || firstTopic.topicName || topicNames(firstTopic.topicId ?? '') || null
  const [firstPartition, secondPartition] = firstTopic.partitionData ?? firstTopic.partitions ?? []
  const hasOnePartition =
    secondTopic === undefined && secondPartition === undefined && typeof firstPartition === 'object'
  const partition = hasOnePartition
    ? (firstPartition.index ?? firstPartition.partition ?? firstPartition.partitionIndex ?? -1)
    : -1
  return {
    ...NO_SUBJECT,
    topic: name,
    partition,
    offset: hasOnePartition ? (firstPartition.fetchOffset ?? -1) : -1,
    groupId
  }
}

/**
 * Like `namesOf`, plus the record count and the trace context, which must be read while the request buffer is valid.
 * Takes well under a microsecond for a produce request with one batch.
 */
export function subjectOf(request: object, topicNames: TopicNames): RequestSubject {
  const names = namesOf(request, topicNames)
  const { topicData } = request as RequestShape
  if (topicData === undefined) return names
  let messageCount = 0
  let link: TraceContext | null = null
  for (const { partitionData = [] } of topicData) {
    for (const { records } of partitionData) {
      if (records === undefined || records === null || records.length <= RECORDS_START) continue
      messageCount += readRecordCount(records, 0)
      link ??= producerContext(records)
    }
  }
  return { ...names, messageCount, link }
}

interface ResponseShape {
  readonly responses?: readonly {
    readonly partitionResponses?: readonly { readonly errorCode?: number; readonly baseOffset?: number }[]
    readonly partitions?: readonly { readonly records?: Buffer | ByteSource | null }[]
  }[]
}

/**
 * For a request with one partition, adds the produced batch's offset or the number of fetched records. The response
 * buffers must still be valid.
 */
export function withResponse(subject: RequestSubject, response: object): RequestSubject {
  if (subject.partition < 0) return subject
  const [topicResponse] = (response as ResponseShape).responses ?? []
  const [produceResult] = topicResponse?.partitionResponses ?? []
  if (produceResult !== undefined)
    return { ...subject, offset: produceResult.errorCode ? -1 : (produceResult.baseOffset ?? -1) }
  const [fetchResult] = topicResponse?.partitions ?? []
  if (fetchResult === undefined || fetchResult.records === undefined) return subject
  // Records that are read from the file while the response is sent cannot be counted yet.
  if (fetchResult.records !== null && !Buffer.isBuffer(fetchResult.records)) return subject
  return { ...subject, messageCount: fetchResult.records === null ? 0 : countRecords(fetchResult.records) }
}
