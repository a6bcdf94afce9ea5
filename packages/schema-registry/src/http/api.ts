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
import { checkInput } from './input.ts'
import { schemaRoutes } from './schemas.ts'
import { settingsRoutes } from './settings.ts'
import { subjectRoutes } from './subjects.ts'

/** `probe` is the deprecated name of `reporter`. */
type ReleasedContext = Omit<RouteContext, 'reporter'> & { readonly probe: RouteContext['reporter'] }

export class RegistryApi {
  readonly #routes: readonly { readonly route: RegistryRoute; readonly segments: readonly string[] }[]
  readonly #registry: RouteContext['registry']
  readonly #onUnexpectedError: (error: Error) => void

  /** `onBug` is called for unexpected errors. */
  constructor(options: RouteContext | ReleasedContext, onBug: (error: Error) => void) {
    const context = 'probe' in options ? { ...options, reporter: options.probe } : options
    this.#routes = registryRoutes(context).map(route => ({ route, segments: segmentsOf(route.path) }))
    this.#registry = context.registry
    this.#onUnexpectedError = onBug
  }

  async handle(request: RegistryRequest): Promise<RegistryResponse> {
    const contentType = contentTypeFor(request.accept)
    let route = 'unmatched'
    try {
      const { path, query } = withoutContext(request)
      const match = this.#findRoute(request.method, path)
      route = match.route.path
      const call = new RouteRequest(match.params, { ...request, query })
      if (request.rights !== undefined) authorize(match.route, call, await this.#registry.state())
      checkInput(match.route, request)
      const body = await match.route.handle(call)
      return { status: body === null ? 204 : 200, contentType, text: textOf(body), route }
    } catch (error) {
      const { status, code, message } = this.#errorOf(error as Error)
      return { status, contentType, text: writeJson({ error_code: code, message }), route }
    }
  }

  #errorOf(error: Error): RegistryError {
    if (error instanceof RegistryError) return error
    this.#onUnexpectedError(error)
    return new RegistryError(500, 'internal error in the schema registry; see the broker log')
  }

  #findRoute(
    method: string,
    path: readonly string[]
  ): { readonly route: RegistryRoute; readonly params: readonly string[] } {
    const routeMethod = method === 'HEAD' ? 'GET' : method
    const matchingRoutes = this.#routes.filter(({ segments }) => matches(segments, path))
    const match = matchingRoutes.find(({ route }) => route.method === routeMethod)
    if (match === undefined) {
      throw matchingRoutes.length === 0
        ? new RegistryError(404, 'the schema registry has no such route')
        : new RegistryError(405, `this route does not support ${method}`)
    }
    return { route: match.route, params: path.filter((_segment, index) => match.segments[index]?.startsWith(':')) }
  }
}

export function registryRoutes(context: RouteContext): readonly RegistryRoute[] {
  return [schemaRoutes, subjectRoutes, settingsRoutes, serverRoutes].flatMap(routes => routes(context))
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
  const routeSegments = segments.slice(2)
  const rewrittenQuery = new URLSearchParams(query)
  const qualify = (text: string): string =>
    text.startsWith(':.') || text.startsWith(':*:') ? text : `${prefix}${text}`
  const [first = '', second] = routeSegments
  const subjectIndex = first === 'compatibility' ? 2 : 1
  if (['subjects', 'config', 'mode', 'compatibility'].includes(first) && routeSegments.length > subjectIndex)
    routeSegments[subjectIndex] = qualify(routeSegments[subjectIndex] ?? '')
  else if (first === 'config' || first === 'mode') routeSegments.push(prefix)
  if (first === 'schemas' && second === 'ids') rewrittenQuery.set('subject', qualify(query.get('subject') ?? ''))
  if (routeSegments.length === 1 && (first === 'schemas' || first === 'subjects')) {
    rewrittenQuery.set('subjectPrefix', qualify(query.get('subjectPrefix') ?? ''))
  }
  return { path: routeSegments.filter(segment => segment !== ''), query: rewrittenQuery }
}

/** The routes that describe the registry itself: `/`, `/contexts` and `/v1/metadata`. */
function serverRoutes({ registry, clusterId, version }: RouteContext): readonly RegistryRoute[] {
  return [
    { method: 'GET', path: '/', handle: async () => ({}) },
    { method: 'POST', path: '/', isLookup: true, handle: async () => ({}) },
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
