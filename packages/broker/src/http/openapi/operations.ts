// What the OpenAPI document says about each route, beyond what the route table has: parameters, bodies and errors.
import { arrayOf, boolean, type Fields, int64, ref, type Schema, string } from '@streambus/base/json-schema'

/** Error codes by HTTP status. */
export type Errors = Readonly<Record<number, readonly string[]>>

export interface QueryParameter {
  readonly description: string
  readonly schema: Schema
  readonly required?: true
  /** The values are separated by commas. By default, the parameter is repeated for each value. */
  readonly explode?: false
}

export interface Operation {
  /** The method's name in generated clients. */
  readonly id: string
  readonly query?: Readonly<Record<string, QueryParameter>>
  /** The JSON request body. */
  readonly body?: Schema
  /** The response body by media type. */
  readonly content: Fields
  /** A failed health check has the status 503, and the same body as a successful one. */
  readonly isHealthCheck?: true
  /** The errors of the route's handler. The document adds those of the server. */
  readonly errors?: Errors
}

export const JSON_TYPE = 'application/json'

const json = (name: string): Fields => ({ [JSON_TYPE]: ref(name) })
const ANY_JSON: Fields = { [JSON_TYPE]: { type: 'object' } }
const TEXT: Fields = { 'text/plain': string }
const METRICS_TEXT: Fields = { ...TEXT, 'application/openmetrics-text': string }

const text = (description: string): QueryParameter => ({ description, schema: string })
const flag = (description: string): QueryParameter => ({ description, schema: { ...boolean, default: false } })
const offset = (description: string): QueryParameter => ({
  description,
  schema: { ...int64, minimum: 0, exclusiveMaximum: 1e15 }
})
const typed = (name: string, description: string): QueryParameter => ({ description, schema: ref(name) })
const names = (subject: string): QueryParameter => typed('NamePatterns', `The ${subject}, each as NAME or PREFIX*.`)

const limit = typed('PageLimit', 'The maximum number of items.')
const PAGING = { limit, after: text("The previous page's next_after.") }
const PAGE_ERRORS: Errors = { 400: ['invalid_limit'] }

const READINESS: Omit<Operation, 'id'> = {
  query: {
    synced: flag("Not ready until this broker's replicas have been in sync once since startup."),
    strict: flag('Not ready without an active controller, while fenced, or with a replica outside the ISR.')
  },
  content: json('Readiness'),
  isHealthCheck: true
}

const DIAGNOSTIC_ERRORS: Errors = { 409: ['diagnosis_under_way'] }
const TIMED_DIAGNOSTIC: Pick<Operation, 'query' | 'errors'> = {
  query: { seconds: typed('DiagnosticSeconds', 'The duration of the measurement.') },
  errors: { 400: ['invalid_seconds'], ...DIAGNOSTIC_ERRORS }
}

/** The key is the route's method and path pattern. */
export const OPERATIONS: Readonly<Record<string, Operation>> = {
  'GET /': { id: 'listRoutes', content: { ...json('RouteList'), 'text/html': string } },
  'GET /openapi.json': { id: 'getOpenApiDocument', content: ANY_JSON },

  'GET /metrics': { id: 'scrapeMetrics', content: METRICS_TEXT, errors: { 404: ['metrics_off'] } },
  'GET /metrics/detailed': {
    id: 'scrapeDetailedMetrics',
    query: {
      family: { ...names('metric families'), required: true },
      topic: names('topics'),
      group: names('groups')
    },
    content: METRICS_TEXT,
    errors: {
      400: [
        'no_family',
        'unknown_family',
        'family_not_detailed',
        'unknown_parameter',
        'empty_value',
        'too_many_values',
        'filter_without_effect',
        'too_many_series'
      ],
      404: ['metrics_off'],
      503: ['busy']
    }
  },
  'GET /api/v1/monitoring/metrics': { id: 'getMetrics', content: json('Metrics'), errors: { 404: ['metrics_off'] } },

  'GET /health': {
    id: 'getHealth',
    query: { verbose: flag('Responds with VerboseHealth instead of BriefHealth.') },
    content: json('Health'),
    isHealthCheck: true
  },
  'GET /health/cluster': { id: 'getClusterHealth', content: json('ClusterHealth'), isHealthCheck: true },
  'GET /health/live': { id: 'getLiveness', content: json('Liveness') },
  'GET /health/ready': { id: 'getReadiness', ...READINESS },
  'GET /ready': { id: 'getReadinessAlias', ...READINESS },
  'GET /api/v1/monitoring/health': { id: 'getServiceHealth', content: json('ServiceHealth'), isHealthCheck: true },

  'GET /api/v1/cluster': { id: 'getCluster', content: json('Cluster') },
  'GET /api/v1/remote-storage': { id: 'getRemoteStorage', content: json('RemoteStorageStatus') },
  'GET /api/v1/topics': { id: 'listTopics', query: PAGING, content: json('TopicPage'), errors: PAGE_ERRORS },
  'GET /api/v1/topics/:name': { id: 'getTopic', content: json('Topic'), errors: { 404: ['unknown_topic'] } },
  'GET /api/v1/topics/:name/fates': {
    id: 'getRecordFates',
    query: {
      offset: offset('The offset of the record. Pass exactly one of offset, key and job.'),
      key: text('Selects the newest records with this key.'),
      job: text('Selects the newest records with this job id.'),
      partition: offset('Required with offset, unless the topic has one partition.'),
      before: offset('With partition: searches only lower offsets.'),
      limit: {
        description: 'The maximum number of records.',
        schema: { ...int64, minimum: 1, maximum: 20, default: 5 }
      }
    },
    content: json('RecordFates'),
    errors: {
      400: ['invalid_selection'],
      401: ['unauthorized'],
      403: ['tokens_not_configured', 'forbidden'],
      404: ['unknown_topic'],
      503: ['stopping']
    }
  },
  'GET /api/v1/groups': { id: 'listGroups', query: PAGING, content: json('GroupPage'), errors: PAGE_ERRORS },
  'GET /api/v1/groups/:id': {
    id: 'getGroup',
    query: {
      after: {
        description: 'The id of a timeline event. Only later events are returned.',
        schema: { ...int64, minimum: 0, exclusiveMaximum: 1e15 }
      }
    },
    content: json('Group'),
    errors: { 400: ['invalid_after'], 404: ['unknown_group'], 503: ['coordinator_unavailable'] }
  },
  'GET /api/v1/queues': { id: 'listQueues', query: PAGING, content: json('QueuePage'), errors: PAGE_ERRORS },
  'GET /api/v1/queues/:id': {
    id: 'getQueue',
    content: json('Queue'),
    errors: { 404: ['unknown_queue'], 503: ['coordinator_unavailable'] }
  },
  'GET /api/v1/clients': {
    id: 'listClients',
    query: {
      client_id: text('Only the clients with this client id.'),
      user: text('Only the clients of this user.'),
      topic: text('Only the clients of this topic.'),
      limit
    },
    content: json('ClientList'),
    errors: { ...PAGE_ERRORS, 403: ['forbidden'] }
  },
  'GET /api/v1/mirrors': {
    id: 'listMirrors',
    query: { blockers: flag('Also runs the checks of a promotion, which read the source cluster.') },
    content: json('MirrorList'),
    errors: { 503: ['no_controller'] }
  },
  'GET /api/v1/transactions': {
    id: 'listTransactions',
    query: {
      state: typed('TransactionState', 'Only the transactions in this state.'),
      ...PAGING
    },
    content: json('TransactionPage'),
    errors: { 400: ['invalid_limit', 'invalid_state'] }
  },

  'GET /api/v1/diagnosis': {
    id: 'getDiagnosis',
    content: json('Diagnosis'),
    errors: { 503: ['diagnosis_unavailable'] }
  },
  'GET /api/v1/history': {
    id: 'listHistory',
    query: {
      from: text('The start of the range: an RFC 3339 time, or a Unix time in milliseconds.'),
      to: text('The end of the range, in the same format.'),
      subject: typed('HistorySubject', 'Only the events that concern this subject, such as topic:orders.'),
      kind: {
        description: 'Only the events of these kinds.',
        schema: { ...arrayOf(ref('EventKind')), minItems: 1 },
        explode: false
      },
      ...PAGING
    },
    content: json('HistoryPage'),
    errors: {
      400: ['invalid_time', 'invalid_subject', 'invalid_kind', 'invalid_limit', 'invalid_after']
    }
  },
  'GET /api/v1/notifications': { id: 'getNotifications', content: json('Notifications') },
  'PUT /api/v1/notifications/test': {
    id: 'testNotifications',
    body: { type: 'object', additionalProperties: false },
    content: json('NotificationTest')
  },
  'PUT /api/v1/notifications/silence': {
    id: 'setSilence',
    body: ref('SilenceChange'),
    content: json('SilenceResult'),
    errors: { 400: ['invalid_silence'], 404: ['silence_not_found'], 409: ['too_many_silences'] }
  },
  'GET /runbooks': { id: 'listRunbooks', content: TEXT },
  'GET /runbooks/:alert': { id: 'getRunbook', content: TEXT },

  'GET /api/v1/log-level': { id: 'getLogLevels', content: json('LogLevels') },
  'PUT /api/v1/log-level': {
    id: 'setLogLevel',
    body: ref('LogLevelChange'),
    content: json('LogLevels'),
    errors: { 400: ['invalid_log_level'], 409: ['too_many_loggers'] }
  },
  'GET /api/v1/diagnostics/event-loop': {
    id: 'measureEventLoop',
    content: json('EventLoopReport'),
    ...TIMED_DIAGNOSTIC
  },
  'GET /api/v1/diagnostics/heap': { id: 'getHeap', content: json('HeapReport'), errors: DIAGNOSTIC_ERRORS },
  'GET /api/v1/diagnostics/cpu-profile': { id: 'takeCpuProfile', content: ANY_JSON, ...TIMED_DIAGNOSTIC },
  'GET /api/v1/diagnostics/heap-snapshot': {
    id: 'takeHeapSnapshot',
    content: ANY_JSON,
    errors: { 409: ['diagnosis_under_way', 'heap_too_large'] }
  }
}
