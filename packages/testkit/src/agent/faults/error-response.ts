// Builds the response that carries an injected error, for any API and version, from the protocol's message tables.
import { type AnyApi, type ErrorName, Errors, type FieldSpec } from '@streambus/protocol'
import { type ApiShape, type Struct, shapeOf } from './api-shapes.ts'

export interface ErrorSpec {
  readonly api: AnyApi
  readonly version: number
  readonly error: ErrorName
  /** Whether the error code is set on each topic or partition, instead of at the top level of the response. */
  readonly isPerTopic: boolean
}

const ERROR_FIELDS: ReadonlySet<string> = new Set(['errorCode', 'partitionErrorCode'])

/** The fields that identify an entry of a response, each with its possible names in the request. */
const KEY_FIELDS: Readonly<Record<string, readonly string[]>> = {
  name: ['name'],
  topic: ['topic'],
  topicName: ['name', 'topicName'],
  topicId: ['topicId'],
  index: ['index'],
  partition: ['partition'],
  partitionId: [],
  partitionIndex: ['partitionIndex', 'partition'],
  key: [],
  user: [],
  groupId: ['groupId'],
  transactionalId: [],
  producerId: ['producerId'],
  resourceType: ['resourceType'],
  resourceName: ['resourceName'],
  entity: ['entity']
}

/** Matches numeric fields that Kafka sets to −1 in an error response, because 0 would be a valid value. */
const MINUS_ONE_FIELDS = /(offset|watermark|epoch|generationId|nodeId|producerId|port|timestamp)$/i

const SHARE_SESSION_ERRORS: readonly ErrorName[] = [
  'SHARE_SESSION_NOT_FOUND',
  'INVALID_SHARE_SESSION_EPOCH',
  'SHARE_SESSION_LIMIT_REACHED',
  'GROUP_AUTHORIZATION_FAILED',
  'UNKNOWN_MEMBER_ID',
  'UNSUPPORTED_VERSION'
]

/** The top-level errors of these APIs. All their other errors are reported per topic or partition. */
const TOP_LEVEL_ERRORS: Readonly<Record<string, readonly ErrorName[]>> = {
  Fetch: ['FETCH_SESSION_ID_NOT_FOUND', 'INVALID_FETCH_SESSION_EPOCH', 'FETCH_SESSION_TOPIC_ID_ERROR'],
  Metadata: ['REBOOTSTRAP_REQUIRED'],
  ShareFetch: SHARE_SESSION_ERRORS,
  ShareAcknowledge: SHARE_SESSION_ERRORS
}

/** Whether the API reports this error per topic, even if the injected fault specifies no topic. */
export function isTopicError(api: string, error: ErrorName): boolean {
  return TOP_LEVEL_ERRORS[api]?.includes(error) === false
}

export function errorResponse(request: Struct, failure: ErrorSpec): Struct {
  const { api, version } = failure
  return errorStruct(api.response.fields, request, { ...failure, lists: shapeOf(api.name, version).lists ?? {} })
}

/** Builds one structure of an error response. `source` is the request, or the corresponding entry in it. */
function errorStruct(
  allFields: readonly FieldSpec[],
  source: unknown,
  failure: ErrorSpec & { readonly lists: NonNullable<ApiShape['lists']> }
): Struct {
  const { version, error, isPerTopic, lists } = failure
  const fields = allFields.filter(({ versions }) => version >= versions.min && version <= versions.max)
  const entriesOf = ({ name }: FieldSpec): readonly unknown[] | undefined => {
    const list = lists[name]
    if (list === undefined || typeof source !== 'object') return undefined
    return typeof list === 'function' ? list(source as Struct) : ((source as Struct)[list] as unknown[] | undefined)
  }
  const hasCode = fields.some(({ name }) => ERROR_FIELDS.has(name))
  const carriesError = hasCode && !(isPerTopic && fields.some(field => entriesOf(field) !== undefined))
  const valueOf = (field: FieldSpec): unknown => {
    const { name, type } = field
    if (ERROR_FIELDS.has(name)) return carriesError ? Errors[error].code : Errors.NONE.code
    if (name === 'errorMessage') return carriesError ? `${Errors[error].message} (injected by the testkit)` : null
    const entries = carriesError ? undefined : entriesOf(field)
    if (entries && type.kind === 'array' && type.element.kind === 'struct') {
      const entryFields = type.element.fields
      return entries.map(entry => errorStruct(entryFields, entry, failure))
    }
    const isEntry = allFields !== failure.api.response.fields
    const key = isEntry ? keyOf(field, source) : undefined
    return key === undefined ? emptyValue(field, version) : key
  }
  return Object.fromEntries(fields.map(field => [field.name, valueOf(field)]))
}

function keyOf({ name, type }: FieldSpec, source: unknown): unknown {
  const names = KEY_FIELDS[name]
  if (names === undefined) return undefined
  if (typeof source === 'object')
    return names.map(fieldName => (source as Struct)[fieldName]).find(key => key !== undefined)
  return type.kind === (typeof source === 'string' ? 'string' : 'int32') ? source : undefined
}

function emptyValue({ name, type, fallback, nullable }: FieldSpec, version: number): unknown {
  if (type.kind === 'records') return Buffer.alloc(0)
  if (fallback === 0 && MINUS_ONE_FIELDS.test(name)) return -1
  const isNullable = version >= nullable.min && version <= nullable.max
  return fallback === null && type.kind === 'string' && !isNullable ? '' : fallback
}
