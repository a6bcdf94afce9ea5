// The routes and their parameters. Routing, parameter checks and the OpenAPI document all read these tables.
import { DELAY_MS_MAX } from '@streambus/protocol'
import { type ErrorCode, HttpError, quoted } from './http-error.ts'
import { PAGE_RECORDS_MAX, SIGNED_URL_MS_MAX, WAIT_MS_MAX } from './limits.ts'

const text = (description: string) => ({ description, schema: { type: 'string' } }) as const
const integer = (description: string, range: { minimum: number; maximum: number; default: number }) =>
  ({ description, schema: { type: 'integer', ...range } }) as const

export const QUERY_PARAMETERS = {
  key: text('The record key: of all written records, or of the only records to read.'),
  header: {
    description: 'A header of all written records, as NAME:VALUE. Repeatable.',
    schema: { type: 'array', items: { type: 'string', pattern: '^[^:]+:' } }
  },
  keep_headers: text('The HTTP headers to store as record headers, separated by commas. The body is then one record.'),
  idempotency_header: text('The HTTP header to use instead of Idempotency-Key, such as the delivery id of a webhook.'),
  split: {
    description: 'Stores each line of the body, or each item of its JSON array, as a record.',
    schema: { type: 'string', enum: ['lines', 'array'] }
  },
  delay_ms: integer('Job queues deliver the records after this time.', {
    minimum: 0,
    maximum: DELAY_MS_MAX,
    default: 0
  }),
  async: {
    description: 'Success is 204 without a body, as in Strimzi, but is still sent only after the commit.',
    schema: { type: 'string', enum: ['true', 'false'] }
  },
  from: text('earliest (the default), latest, a position from an earlier response, or in one partition an offset.'),
  lastEventId: text('The header Last-Event-ID, as the package event-source-polyfill sends it. It overrides from.'),
  evs_buffer_size_limit: text('The package eventsource-polyfill announces that it reconnects after this many bytes.'),
  limit: integer('The most records in a page.', { minimum: 1, maximum: PAGE_RECORDS_MAX, default: 1000 }),
  wait_ms: integer('How long a page waits for its first record.', { minimum: 0, maximum: WAIT_MS_MAX, default: 0 }),
  signature: text('The credential in a signed URL.'),
  expires_in_ms: integer('How long the URL is valid.', {
    minimum: 1000,
    maximum: SIGNED_URL_MS_MAX,
    default: 3_600_000
  }),
  client_id: text('The client id for quotas and client accounting. Default: http.')
} as const

type ParameterName = keyof typeof QUERY_PARAMETERS
type IntegerName = 'delay_ms' | 'limit' | 'wait_ms' | 'expires_in_ms'

export interface Route {
  readonly action: 'describe' | 'openapi' | 'produce' | 'read' | 'sign'
  readonly method: 'GET' | 'POST'
  readonly path: string
  readonly operationId: string
  readonly summary: string
  readonly parameters: readonly ParameterName[]
  /** Other routes reject a body. */
  readonly hasBody?: true
  /** Besides the errors that every route has. */
  readonly errors: readonly ErrorCode[]
}

const TOPIC = '/topics/{topic}'
const PARTITION = `${TOPIC}/partitions/{partition}`
const TOPIC_ERRORS = ['unauthorized', 'forbidden', 'unknown_topic', 'too_many_requests'] as const
const PRODUCE = {
  action: 'produce',
  method: 'POST',
  hasBody: true,
  parameters: ['key', 'header', 'keep_headers', 'idempotency_header', 'split', 'delay_ms', 'async', 'client_id'],
  errors: [
    ...TOPIC_ERRORS,
    'unknown_partition',
    'too_large',
    'unsupported_media_type',
    'invalid_records',
    'idempotency_key_reused',
    'uncertain'
  ]
} as const
const READ = {
  action: 'read',
  method: 'GET',
  parameters: ['from', 'key', 'limit', 'wait_ms', 'signature', 'client_id', 'lastEventId', 'evs_buffer_size_limit'],
  errors: [...TOPIC_ERRORS, 'unknown_partition', 'position_gone', 'unreadable']
} as const
const DOCUMENT = { method: 'GET', parameters: [], errors: [] } as const

export const ROUTES: readonly Route[] = [
  { ...PRODUCE, path: TOPIC, operationId: 'produce', summary: 'Write records to a topic' },
  { ...PRODUCE, path: PARTITION, operationId: 'produceToPartition', summary: 'Write records to a partition' },
  { ...READ, path: TOPIC, operationId: 'read', summary: 'Read a page of a topic, or stream it' },
  { ...READ, path: PARTITION, operationId: 'readPartition', summary: 'Read a page of a partition, or stream it' },
  {
    action: 'sign',
    method: 'POST',
    path: `${TOPIC}/signed-urls`,
    operationId: 'signUrl',
    summary: 'Create a URL that reads the topic, or one key of it, without a login',
    parameters: ['key', 'expires_in_ms', 'client_id'],
    errors: TOPIC_ERRORS
  },
  {
    ...DOCUMENT,
    action: 'describe',
    path: '/',
    operationId: 'describe',
    summary: 'List the routes. Also a health check for load balancers'
  },
  { ...DOCUMENT, action: 'openapi', path: '/openapi.json', operationId: 'openapi', summary: 'The OpenAPI document' }
]

const PATTERNS = ROUTES.map(route => {
  const source = route.path
    .replace(/\/$/, '')
    .replace('.', '\\.')
    .replaceAll(/\{\w+\}/g, '([^/]+)')
  return { route, pattern: new RegExp(`^${source}/?$`) }
})

export interface RouteMatch {
  readonly route: Route
  /** Empty on a route without a topic. */
  readonly topic: string
  readonly partition: string | null
}

/** Throws HttpError. */
export function findRoute(method: string, path: string): RouteMatch {
  const allowedMethods: string[] = []
  for (const { route, pattern } of PATTERNS) {
    const match = pattern.exec(path)
    if (match === null) continue
    if (route.method === method) return { route, topic: decoded(match[1] ?? ''), partition: match[2] ?? null }
    allowedMethods.push(route.method)
  }
  if (allowedMethods.length === 0) throw new HttpError('not_found', 'nothing is served here; GET / lists the routes')
  const allow = [...allowedMethods, 'OPTIONS'].join(', ')
  throw new HttpError('method_not_allowed', `this path allows only ${allow}`, { headers: { Allow: allow } })
}

/** The query parameters of a request. The constructor and the methods throw HttpError. */
export class Query {
  readonly #values = new Map<string, string[]>()

  constructor({ parameters }: Route, queryString: string) {
    for (const pair of queryString.split('&')) {
      if (pair === '') continue
      const [name = '', ...parts] = pair.split('=').map(part => decoded(part.replaceAll('+', ' ')))
      const known = parameters.find(each => each === name)
      if (known === undefined)
        throw invalid(`the parameter ${quoted(name)} is unknown; this route has ${parameters.join(', ') || 'none'}`)
      const values = this.#values.get(name) ?? []
      if (values.push(parts.join('=')) > 1 && known !== 'header') throw invalid(`the parameter ${name} is repeated`)
      this.#values.set(name, values)
    }
  }

  text(name: ParameterName): string | null {
    return this.#values.get(name)?.[0] ?? null
  }

  all(name: ParameterName): readonly string[] {
    return this.#values.get(name) ?? []
  }

  integer(name: IntegerName): number {
    const { minimum, maximum, default: fallback } = QUERY_PARAMETERS[name].schema
    const value = this.text(name)
    if (value === null) return fallback
    if (/^\d+$/.test(value) && Number(value) >= minimum && Number(value) <= maximum) return Number(value)
    throw invalid(`${name} is ${quoted(value)}: must be a whole number from ${minimum} to ${maximum}`)
  }

  choice(name: 'split' | 'async'): string | null {
    const choices: readonly string[] = QUERY_PARAMETERS[name].schema.enum
    const value = this.text(name)
    if (value === null || choices.includes(value)) return value
    throw invalid(`${name} is ${quoted(value)}: must be ${choices.join(' or ')}`)
  }

  /** Rejects parameters that would have no effect on this kind of request. */
  forbid(names: readonly ParameterName[], reason: string): void {
    const name = names.find(each => this.#values.has(each))
    if (name !== undefined) throw invalid(`the parameter ${name} ${reason}`)
  }
}

/** Unlike URLSearchParams, rejects invalid UTF-8, which would make different keys equal. */
export function decoded(component: string): string {
  if (!component.includes('%')) return component
  try {
    return decodeURIComponent(component)
  } catch {
    throw invalid(`${quoted(component)} is not percent-encoded UTF-8`)
  }
}

export function invalid(message: string): HttpError {
  return new HttpError('invalid_request', message)
}
