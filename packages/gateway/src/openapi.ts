// Builds the OpenAPI document from the tables of routes, parameters and errors.
import { arrayOf, closedObject, int64, integer, object, ref, type Schema, string } from '@streambus/base/json-schema'
import { ERRORS, type ErrorCode } from './http-error.ts'
import { BODY_BYTES_MAX, IDEMPOTENCY_KEY_LENGTH_MAX, RECORDS_MAX } from './limits.ts'
import { EVENT_STREAM_TYPE, JSON_TYPE, V2_RESPONSE_TYPE } from './responder.ts'
import { QUERY_PARAMETERS, ROUTES, type Route } from './routes.ts'

const COMMON_ERRORS: readonly ErrorCode[] = ['invalid_request', 'tls_needed', 'origin_not_allowed', 'unavailable']

const natural = { type: ['integer', 'null'], format: 'int64', minimum: 0 }
const nullableString = { type: ['string', 'null'] }
const base64 = { type: ['string', 'null'], contentEncoding: 'base64' }

function v2Request(data: Schema): object {
  const headers = { type: ['array', 'null'], items: closedObject({ key: string }, { value: base64 }) }
  const record = closedObject({}, { key: data, value: data, partition: natural, timestamp: natural, headers })
  return { schema: closedObject({ records: { ...arrayOf(record), maxItems: RECORDS_MAX } }) }
}

const CLOUD_EVENT = object({}, { partitionkey: { ...nullableString, description: 'The record key.' } })
const V2_RESULTS = { offsets: arrayOf(ref('V2Result')), key_schema_id: natural, value_schema_id: natural }
const VALUE = { value: nullableString, value_base64: { ...base64, description: 'Instead of value, if not UTF-8.' } }

const SCHEMAS = {
  Record: object(
    { partition: integer, offset: int64, timestamp: int64, headers: arrayOf(object({ key: string }, VALUE)) },
    { key: nullableString, key_base64: { ...base64, description: 'Instead of key, if not UTF-8.' }, ...VALUE }
  ),
  Page: object({
    records: arrayOf(ref('Record')),
    next: { ...string, description: 'The position after this page, for the parameter from.' },
    up_to_date: { type: 'boolean' },
    unavailable_partitions: arrayOf(integer)
  }),
  Event: object(
    { data: { ...string, description: 'JSON: a Record in a message, and an Error in unavailable and failure.' } },
    { id: string, event: { enum: ['message', 'status', 'unavailable', 'failure'] }, retry: integer }
  ),
  Result: object(
    { partition: integer, offset: natural, status: { enum: ['stored', 'duplicate', 'not_stored', 'uncertain'] } },
    { message: string }
  ),
  V2Result: object({ partition: integer, offset: natural, error_code: natural, error: nullableString }),
  Error: object(
    { error: { enum: Object.keys(ERRORS) }, message: string },
    { records: arrayOf(ref('Result')), error_code: integer, ...V2_RESULTS }
  )
}

const json = (description: string, schema: object) => ({ description, content: { [JSON_TYPE]: { schema } } })
const header = (name: string, description: string, schema: object) => ({ name, in: 'header', description, schema })

/** What the document says of each action, besides its query parameters and errors. */
const ACTIONS: Readonly<Record<Route['action'], { responses: object; headers?: object[]; requestBody?: object }>> = {
  produce: {
    headers: [
      header('Idempotency-Key', 'A retry with the same key stores nothing twice.', {
        ...string,
        minLength: 1,
        maxLength: IDEMPOTENCY_KEY_LENGTH_MAX
      })
    ],
    requestBody: {
      description: `At most ${BODY_BYTES_MAX} bytes. Any type that is not listed is stored unchanged, as one record.`,
      content: {
        [JSON_TYPE]: { schema: {} },
        'application/octet-stream': { schema: { ...string, format: 'binary' } },
        'application/x-ndjson': { schema: { ...string, description: 'One JSON value per line and record.' } },
        'application/cloudevents+json': { schema: CLOUD_EVENT },
        'application/cloudevents-batch+json': { schema: arrayOf(CLOUD_EVENT) },
        'application/vnd.kafka.json.v2+json': v2Request({}),
        'application/vnd.kafka.binary.v2+json': v2Request(base64),
        'application/vnd.kafka.text.v2+json': v2Request(nullableString)
      }
    },
    responses: {
      200: {
        description: 'All records are committed.',
        content: {
          [JSON_TYPE]: { schema: object({ records: arrayOf(ref('Result')) }) },
          [V2_RESPONSE_TYPE]: { schema: object(V2_RESULTS) }
        }
      },
      204: { description: 'With async=true: all records are committed.' }
    }
  },
  read: {
    headers: [header('Last-Event-ID', 'The position to resume at. It overrides from.', string)],
    responses: {
      200: {
        description: 'A page. With Accept: text/event-stream, a stream whose messages each have a Record as data.',
        content: { [JSON_TYPE]: { schema: ref('Page') }, [EVENT_STREAM_TYPE]: { schema: ref('Event') } }
      }
    }
  },
  sign: {
    responses: { 200: json('The path and query of the URL.', object({ url: string, expires_at_ms: int64 })) }
  },
  describe: {
    responses: {
      200: json(
        'This broker serves clients.',
        object({
          service: string,
          version: string,
          endpoints: arrayOf(object({ method: string, path: string, summary: string }))
        })
      )
    }
  },
  openapi: { responses: { 200: json('This document.', { type: 'object' }) } }
}

function operationOf({ action, path, operationId, summary, parameters, errors }: Route): object {
  const { headers = [], responses, ...body } = ACTIONS[action]
  const pathParameters = Array.from(path.matchAll(/\{(\w+)\}/g), ([, name]) => {
    const schema = name === 'topic' ? { ...string, pattern: '^[A-Za-z0-9._-]{1,249}$' } : { ...integer, minimum: 0 }
    return { name, in: 'path', required: true, schema }
  })
  const errorContent = { schema: ref('Error') }
  const content = { [JSON_TYPE]: errorContent, ...(action === 'produce' && { [V2_RESPONSE_TYPE]: errorContent }) }
  const errorResponses = Array.from(
    Map.groupBy([...COMMON_ERRORS, ...errors], code => ERRORS[code].status),
    ([status, codes]) => [status, { description: codes.join(', '), content }] as const
  )
  return {
    operationId,
    summary,
    parameters: [
      ...pathParameters,
      ...parameters.map(name => ({ name, in: 'query', ...QUERY_PARAMETERS[name] })),
      ...headers
    ],
    ...body,
    // The empty alternative is a broker without logins, a client certificate or a signed URL.
    security: errors.includes('unauthorized') ? [{ password: [] }, { token: [] }, {}] : [],
    responses: { ...responses, ...Object.fromEntries(errorResponses) }
  }
}

export function openApiDocument(version: string): object {
  const paths: Record<string, Record<string, object>> = {}
  for (const route of ROUTES) (paths[route.path] ??= {})[route.method.toLowerCase()] = operationOf(route)
  const securitySchemes = { password: { type: 'http', scheme: 'basic' }, token: { type: 'http', scheme: 'bearer' } }
  return {
    openapi: '3.1.0',
    info: { title: 'StreamBus HTTP gateway', version, license: { name: 'Apache-2.0', identifier: 'Apache-2.0' } },
    paths,
    components: { schemas: SCHEMAS, securitySchemes }
  }
}
