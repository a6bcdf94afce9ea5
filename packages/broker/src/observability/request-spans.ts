// Builds the trace spans of a finished request: one for the request and one for each phase.
import type { RequestTrack } from '../net/pipeline/request-probe.ts'
import type { PhaseSpan } from './request-phases.ts'
import type { TraceContext } from './trace-context.ts'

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
  /** −1 unless the request has exactly one partition. */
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
  readonly track: RequestTrack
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
  // A handler that threw at once has no phases and was never ready.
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

function attributesOf(apiName: string, track: RequestTrack, subject: RequestSubject, errorType: string | null) {
  const { clientId, session, correlationId, apiVersion, requestBytes, responseBytes } = track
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
