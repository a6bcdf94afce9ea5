// Builds the OpenAPI document of the admin API from its route table.
import { type Fields, integer, ref, string } from '@streambus/base/json-schema'
import type { Access, Route } from '../route.ts'
import { type Errors, JSON_TYPE, OPERATIONS, type Operation } from './operations.ts'
import { SCHEMAS } from './schemas.ts'

const PATH_PARAMETER = /:(\w+)/g

const SECURITY_SCHEMES = {
  token: { type: 'http', scheme: 'bearer', description: 'A token of admin.tokens or admin.tokens.file.' },
  password: { type: 'http', scheme: 'basic', description: 'A user of admin.users.' }
}

const ACCESS_TEXTS: Readonly<Record<Access, string>> = {
  open: 'Needs a login or a token if admin.users is set.',
  'token-if-set': 'Needs a token or a user with the role operate or admin, if tokens or users are configured.',
  token: 'Needs a token or a user with the role admin.'
}

const ERROR_RESPONSE = {
  description: 'An error.',
  headers: {
    Location: { description: 'With 307: the https URL.', schema: string },
    'WWW-Authenticate': { description: 'With 401: the authentication scheme.', schema: string },
    'Retry-After': { description: 'With 429 and most 503 responses: the seconds to wait.', schema: integer }
  },
  content: contentOf({ [JSON_TYPE]: ref('Error') })
}

export interface DocumentSources {
  readonly routes: readonly Route[]
  readonly version: string
  /** Whether a path is served without a login and without TLS. */
  readonly isOpenPath: (path: string, isMetricsOpen: boolean) => boolean
  /** The named schemas of the enums and ranges that the broker defines. */
  readonly valueSchemas: Fields
}

/** A route, and whether it is exempt from logins, ACLs and TLS: always, or with `admin.metrics.open`. */
type ExposedRoute = Route & { readonly isAlwaysOpen: boolean; readonly isOpenWithMetrics: boolean }

/** Throws if a route has no entry in OPERATIONS. */
export function openApiDocument({ routes, version, isOpenPath, valueSchemas }: DocumentSources): object {
  const paths: Record<string, Record<string, object>> = {}
  for (const route of routes) {
    const path = route.path.replaceAll(PATH_PARAMETER, '{$1}')
    const exposure = { isAlwaysOpen: isOpenPath(route.path, false), isOpenWithMetrics: isOpenPath(route.path, true) }
    paths[path] = { ...paths[path], [route.method.toLowerCase()]: describeRoute({ ...route, ...exposure }) }
  }
  return {
    openapi: '3.1.0',
    info: {
      title: 'StreamBus admin API',
      description: 'Sizes are in bytes, and null means absent or unknown. A later release may add fields to responses.',
      version,
      license: { name: 'Apache-2.0', identifier: 'Apache-2.0' }
    },
    paths,
    components: {
      schemas: { ...SCHEMAS, ...valueSchemas },
      responses: { Error: ERROR_RESPONSE },
      securitySchemes: SECURITY_SCHEMES
    }
  }
}

function describeRoute(route: ExposedRoute): object {
  const { method, path, summary } = route
  const operation = OPERATIONS[`${method} ${path}`]
  if (operation === undefined) throw new Error(`${method} ${path} has no OpenAPI operation`)
  const { id, query = {}, body } = operation
  return {
    operationId: id,
    // The summaries of `GET /` end with the query parameters, which the document lists separately.
    summary: summary.replace(/[;:] \?.*/, ''),
    ...describeAccess(route),
    parameters: [
      ...Array.from(path.matchAll(PATH_PARAMETER), ([, name]) => {
        return { name, in: 'path', required: true, schema: { ...string, minLength: 1 } }
      }),
      ...Object.entries(query).map(([name, parameter]) => ({ name, in: 'query', ...parameter }))
    ],
    ...(body && { requestBody: { required: true, content: contentOf({ [JSON_TYPE]: body }) } }),
    responses: describeResponses(route, operation)
  }
}

function describeAccess({ access = 'open', clusterOperation, isAlwaysOpen, isOpenWithMetrics }: ExposedRoute): object {
  if (isAlwaysOpen) return { security: [] }
  const aclText = clusterOperation === undefined ? '' : ` With ACLs, it needs ${clusterOperation} on the cluster.`
  const exemption = isOpenWithMetrics ? ' Neither applies with admin.metrics.open.' : ''
  return {
    description: `${ACCESS_TEXTS[access]}${aclText}${exemption}`,
    // The empty alternative allows a request without credentials.
    security: [{ token: [] }, { password: [] }, ...(access === 'token' ? [] : [{}])]
  }
}

function describeResponses(route: ExposedRoute, { content, isHealthCheck, errors = {} }: Operation): object {
  const responses: Record<string, object> = { 200: { description: 'Success.', content: contentOf(content) } }
  const entries = [errors, ...serverErrors(route)].flatMap(each => Object.entries(each))
  for (const [status, group] of Map.groupBy(entries, ([key]) => key)) {
    const codes = [...new Set(group.flatMap(([, each]) => each))].map(code => `\`${code}\``).join(', ')
    responses[status] =
      status === '503' && isHealthCheck
        ? {
            description: `The check failed. Error codes: ${codes}.`,
            content: contentOf({ [JSON_TYPE]: { oneOf: [content[JSON_TYPE], ref('Error')] } })
          }
        : { $ref: '#/components/responses/Error', description: `Error codes: ${codes}.` }
  }
  return responses
}

/** The errors that the server sends instead of calling the route's handler, or after the handler has thrown. */
function serverErrors(route: ExposedRoute): Errors[] {
  const { method, path, access = 'open', clusterOperation, isAlwaysOpen, isLivenessProbe, hasStartupGuard } = route
  const isChecked = route.input !== 'unchecked'
  const conditionalErrors: readonly (readonly [applies: boolean, errors: Errors])[] = [
    [!isAlwaysOpen, { 307: ['tls_needed'], 401: ['unauthorized'], 429: ['too_many_failures'] }],
    [access !== 'open' || clusterOperation !== undefined, { 403: ['forbidden'] }],
    [access === 'token', { 403: ['tokens_not_configured'] }],
    // A path parameter with invalid percent-encoding matches no route.
    [path.includes(':'), { 404: ['not_found'] }],
    [method !== 'GET', { 400: ['invalid_json'] }],
    [isChecked, { 413: ['body_too_large'], 415: ['unsupported_media_type'] }],
    [isChecked && route.inputErrors?.query === undefined, { 400: ['invalid_parameter'] }],
    [isChecked && route.inputErrors?.body === undefined, { 400: ['unexpected_body'] }],
    [hasStartupGuard === true, { 503: ['starting'] }],
    [isLivenessProbe !== true, { 503: ['too_many_requests'] }]
  ]
  return [
    ...conditionalErrors.filter(([applies]) => applies).map(([, errors]) => errors),
    { 400: ['bad_request'], 408: ['bad_request'], 431: ['bad_request'], 500: ['internal_error'], 503: ['tls_outdated'] }
  ]
}

function contentOf(schemasByType: Fields): object {
  return Object.fromEntries(Object.entries(schemasByType).map(([type, schema]) => [type, { schema }]))
}
