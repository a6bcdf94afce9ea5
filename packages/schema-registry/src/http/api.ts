// The registry's REST API: routes a request and builds its response.
import { errors, RegistryError } from '../errors.ts'
import { deleteContext } from '../registry/delete.ts'
import { writeJson } from '../schema/json-text.ts'
import { contextPrefix, parseContext } from '../subject-name.ts'
import { authorize } from './authorization.ts'
import {
  contentTypeFor,
  type RegistryRequest,
  type RegistryResponse,
  type RegistryRoute,
  type ResponseBody,
  type RouteContext,
  RouteRequest
} from './exchange.ts'
import { schemaRoutes } from './schemas.ts'
import { settingsRoutes } from './settings.ts'
import { subjectRoutes } from './subjects.ts'

export class RegistryApi {
  readonly #routes: readonly { readonly route: RegistryRoute; readonly segments: readonly string[] }[]
  readonly #registry: RouteContext['registry']
  readonly #onBug: (error: Error) => void

  /** `onBug` is called for unexpected errors. */
  constructor(context: RouteContext, onBug: (error: Error) => void) {
    this.#routes = [schemaRoutes, subjectRoutes, settingsRoutes, serverRoutes]
      .flatMap(routes => routes(context))
      .map(route => ({ route, segments: segmentsOf(route.path) }))
    this.#registry = context.registry
    this.#onBug = onBug
  }

  async handle(request: RegistryRequest): Promise<RegistryResponse> {
    const contentType = contentTypeFor(request.accept)
    let route = 'unmatched'
    try {
      const { path, query } = withoutContext(request)
      const found = this.#find(request.method, path)
      route = found.route.path
      const call = new RouteRequest(found.params, { ...request, query })
      if (request.rights !== undefined) authorize(found.route, call, await this.#registry.state())
      const body = await found.route.handle(call)
      return { status: body === null ? 204 : 200, contentType, text: textOf(body), route }
    } catch (error) {
      const { status, code, message } = this.#errorOf(error as Error)
      return { status, contentType, text: writeJson({ error_code: code, message }), route }
    }
  }

  #errorOf(error: Error): RegistryError {
    if (error instanceof RegistryError) return error
    this.#onBug(error)
    return new RegistryError(500, 'internal error in the schema registry; see the broker log')
  }

  #find(
    method: string,
    path: readonly string[]
  ): { readonly route: RegistryRoute; readonly params: readonly string[] } {
    const routeMethod = method === 'HEAD' ? 'GET' : method
    const matching = this.#routes.filter(({ segments }) => matches(segments, path))
    const found = matching.find(({ route }) => route.method === routeMethod)
    if (found === undefined) {
      throw matching.length === 0
        ? new RegistryError(404, 'the schema registry has no such route')
        : new RegistryError(405, `this route does not support ${method}`)
    }
    return { route: found.route, params: path.filter((_segment, index) => found.segments[index]?.startsWith(':')) }
  }
}

function textOf(body: ResponseBody): string {
  if (body === null) return ''
  return typeof body === 'object' && 'plain' in body ? (body.plain as string) : writeJson(body)
}

function matches(pattern: readonly string[], path: readonly string[]): boolean {
  return pattern.length === path.length && pattern.every((part, index) => part.startsWith(':') || part === path[index])
}

/** Segments are decoded separately, because a subject may contain a slash. */
function segmentsOf(path: string): string[] {
  return path
    .split('/')
    .filter(segment => segment !== '')
    .map(decode)
}

function decode(segment: string): string {
  try {
    return decodeURIComponent(segment)
  } catch {
    throw new RegistryError(400, 'the path has invalid percent-encoding')
  }
}

/** Rewrites `/contexts/.staging/subjects/orders` to `/subjects/:.staging:orders`, and other routes likewise. */
function withoutContext({ path, query }: RegistryRequest): {
  readonly path: readonly string[]
  readonly query: URLSearchParams
} {
  const segments = segmentsOf(path)
  if (segments[0] !== 'contexts' || segments.length <= 2) return { path: segments, query }
  const context = parseContext(segments[1] ?? '')
  if (context === null)
    throw new RegistryError(400, `'${segments[1] ?? ''}' is not a valid context name: it contains a colon`)
  const prefix = contextPrefix(context)
  const rest = segments.slice(2)
  const changed = new URLSearchParams(query)
  const qualified = (text: string): string =>
    text.startsWith(':.') || text.startsWith(':*:') ? text : `${prefix}${text}`
  const [first = '', second] = rest
  const at = first === 'compatibility' ? 2 : 1
  if (['subjects', 'config', 'mode', 'compatibility'].includes(first) && rest.length > at)
    rest[at] = qualified(rest[at] ?? '')
  else if (first === 'config' || first === 'mode') rest.push(prefix)
  if (first === 'schemas' && second === 'ids') changed.set('subject', qualified(query.get('subject') ?? ''))
  if (rest.length === 1 && (first === 'schemas' || first === 'subjects')) {
    changed.set('subjectPrefix', qualified(query.get('subjectPrefix') ?? ''))
  }
  return { path: rest.filter(segment => segment !== ''), query: changed }
}

/** The routes that describe the registry itself: `/`, `/contexts` and `/v1/metadata`. */
function serverRoutes({ registry, clusterId, version }: RouteContext): readonly RegistryRoute[] {
  return [
    { method: 'GET', path: '/', handle: async () => ({}) },
    { method: 'POST', path: '/', handle: async () => ({}) },
    {
      method: 'GET',
      path: '/contexts',
      handle: async call => {
        const { contexts } = await registry.state()
        const prefix = call.query.get('contextPrefix') ?? ''
        return call.page(contexts.filter(context => context.startsWith(prefix)))
      }
    },
    {
      method: 'DELETE',
      path: '/contexts/:context',
      handle: async call => {
        const context = parseContext(call.param(0))
        if (context === null) throw errors.invalidSubject(call.param(0))
        return registry.write(state => deleteContext(state, context))
      }
    },
    {
      method: 'GET',
      path: '/v1/metadata/id',
      handle: async () => {
        const clusters = { 'kafka-cluster': clusterId(), 'schema-registry-cluster': 'schema-registry' }
        return { id: '', scope: { path: [], clusters } }
      }
    },
    { method: 'GET', path: '/v1/metadata/version', handle: async () => ({ version, commitId: '' }) }
  ]
}
