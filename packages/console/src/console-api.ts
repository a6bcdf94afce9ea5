// Serves /console/ on the admin port: the static files and the JSON routes of the pages.
import { type AccessSources, accessPage, accessVerdict } from './access.ts'
import { Assets } from './assets.ts'
import { type BrokerSettingsSources, brokerSettings } from './broker-settings.ts'
import { type ChangeSources, changeHandlers } from './changes/routes.ts'
import { clientList, topicClients } from './clients.ts'
import { clusterOf } from './cluster.ts'
import {
  type BrokerSources,
  BrokersMissing,
  type ClusterSource,
  singleBrokerSource,
  valueOrThrow
} from './cluster-source.ts'
import { DeadLettersApi } from './dead-letters/dead-letters-api.ts'
import { eventPage, marksOf } from './events.ts'
import { clusterGraphs, lagGraphs, rangeOf } from './graphs.ts'
import { groupList, groupPage, ROWS_MAX } from './groups.ts'
import { type HomeSources, homeOf } from './home.ts'
import { type ConsoleRequest, type ConsoleResponse, errorResponse, forTrusted, type Handler, json } from './http.ts'
import { namesOf } from './names.ts'
import { NO_QUEUES, queueList, queuePage } from './queues.ts'
import { RecordsApi, type RecordsSources } from './records/records-api.ts'
import { inputError } from './route-inputs.ts'
import { RegistryUnreadable, subjectList, subjectPage } from './schemas.ts'
import { TOPIC_ORDERS, type TopicSources, Topics } from './topics.ts'
import { transactionList, transactionPage } from './transactions.ts'

/**
 * The Content-Security-Policy allows only the console's own files, so markup in a record has no effect even if a page
 * inserts it by mistake.
 */
const CSP = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self' data:",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'"
].join('; ')

const PAGE_HEADERS = { 'Content-Security-Policy': CSP, 'Referrer-Policy': 'no-referrer' }
const ASSET_PREFIX = '/console/'
const API_PREFIX = '/console/api/'
const CLUSTER_ROUTES: ReadonlySet<string> = new Set(['cluster', 'access', 'verdict'])

export interface ConsoleSources
  extends Omit<HomeSources & TopicSources, 'cluster'>,
    BrokerSources,
    BrokerSettingsSources,
    ChangeSources,
    RecordsSources,
    AccessSources {
  /** Default: `facts`, `totals` and `checks` describe a cluster of one broker. */
  readonly cluster?: ClusterSource
  /** Why the caller's ACLs forbid describing the cluster; null when they do not. Default: there are no ACLs. */
  readonly clusterRefusal?: () => string | null
}

export class ConsoleApi {
  readonly #assets = new Assets()
  readonly #handlers: ReadonlyMap<string, Handler>
  readonly #sources: ConsoleSources

  constructor(options: ConsoleSources) {
    const sources = {
      ...options,
      cluster: options.cluster ?? singleBrokerSource(options),
      queues: options.queues ?? NO_QUEUES
    }
    const { facts, cluster, history, wallMs } = sources
    this.#sources = sources
    const topics = new Topics(sources)
    const records = new RecordsApi(sources)
    const deadLetters = new DeadLettersApi(sources)
    this.#handlers = new Map([
      getRoute('home', () => homeOf(sources)),
      getRoute('graphs', async query => {
        const range = rangeOf(query, wallMs())
        return { ...(await clusterGraphs(history, range)), marks: await marksOf(cluster, range) }
      }),
      getRoute('group-graphs', async query => {
        const name = query.get('id') ?? ''
        const range = rangeOf(query, wallMs())
        // The result is null if the group does not exist, or if the ACLs hide it.
        if (valueOrThrow(await cluster.groupDetails(name)) === null) return null
        return {
          ...(await lagGraphs(history, name, range)),
          marks: await marksOf(cluster, range, { kind: 'group', name })
        }
      }),
      ['GET history', ({ query }) => eventPage(cluster, query)],
      getRoute('groups', query => groupList(sources, query.get('find') ?? '')),
      getRoute('group', query => groupPage(sources, query.get('id') ?? '')),
      getRoute('queues', query => queueList(sources.queues, query.get('find') ?? '', ROWS_MAX)),
      getRoute('queue', query => queuePage(sources.queues, query.get('id') ?? '')),
      getRoute('topics', query => {
        const order = TOPIC_ORDERS.find(each => each === query.get('sort')) ?? 'name'
        return topics.list({ find: query.get('find') ?? '', order })
      }),
      getRoute('topic', query => topics.page(query.get('name') ?? '')),
      getRoute('topic-clients', query => topicClients(sources, query.get('name') ?? '')),
      getRoute('clients', query => clientList(sources, query)),
      getRoute('names', async query => namesOf(sources, await sources.catalogue(), query.get('find') ?? '')),
      getRoute('transactions', query => transactionList(cluster, query.get('find') ?? '', wallMs())),
      getRoute('transaction', query => transactionPage(cluster, query.get('id') ?? '', wallMs())),
      getRoute('subjects', async query =>
        subjectList(await sources.catalogue(), { find: query.get('find') ?? '', topic: query.get('topic') })
      ),
      getRoute('subject', async query =>
        subjectPage(await sources.catalogue(), query.get('name') ?? '', {
          old: Number(query.get('old') ?? Number.NaN),
          fresh: Number(query.get('fresh') ?? Number.NaN),
          hasTopic: name => facts.topic(name) !== null
        })
      ),
      getRoute('cluster', () => clusterOf(sources)),
      ['GET broker-settings', forTrusted(({ query }) => brokerSettings(sources, query.get('id') ?? ''))],
      ['GET access', forTrusted(({ query }) => accessPage(sources, query.get('find') ?? ''))],
      ['GET verdict', forTrusted(({ query }) => accessVerdict(sources, query))],
      ['GET records', forTrusted(request => records.search(request))],
      ['POST search', forTrusted(request => records.search(request))],
      ['POST records', forTrusted(request => records.produce(request))],
      ['POST redrive', forTrusted(request => records.redrive(request))],
      ['POST dead-letters', forTrusted(request => deadLetters.redrive(request))],
      ...changeHandlers(sources)
    ])
  }

  /** The page that a browser gets at `/`. */
  page(acceptEncoding: string | undefined): Promise<ConsoleResponse> {
    return this.#file('index.html', acceptEncoding)
  }

  async handle(request: ConsoleRequest): Promise<ConsoleResponse> {
    const { path, acceptEncoding } = request
    // Redirect to /, because the page's relative URLs work only from there.
    if (path === `${ASSET_PREFIX}index.html`)
      return { ...errorResponse(ASSET_PREFIX, 302, 'The console is at /.'), headers: { Location: '../' } }
    if (!path.startsWith(API_PREFIX)) return this.#file(path.slice(ASSET_PREFIX.length), acceptEncoding)
    // Respond with 503 during startup and shutdown, when the broker would otherwise appear to have lost its topics.
    const status = this.#sources.facts.status()
    if (status !== 'running') return errorResponse(API_PREFIX, 503, `The broker is ${status}.`)
    const denial = CLUSTER_ROUTES.has(path.slice(API_PREFIX.length)) ? (this.#sources.clusterRefusal?.() ?? null) : null
    if (denial !== null) return errorResponse(API_PREFIX, 403, denial)
    const handler = this.#handlers.get(`${request.method} ${path.slice(API_PREFIX.length)}`)
    if (handler === undefined) return errorResponse(API_PREFIX, 404, 'The console has no such route.')
    try {
      return inputError(request) ?? (await handler(request))
    } catch (error) {
      if (error instanceof BrokersMissing || error instanceof RegistryUnreadable)
        return errorResponse(path, 503, error.message)
      throw error
    }
  }

  async #file(name: string, acceptEncoding = ''): Promise<ConsoleResponse> {
    const asset = await this.#assets.find(name)
    if (asset === null) return errorResponse(ASSET_PREFIX, 404, 'The console has no such file.')
    const { contentType, uncompressed, gzipped } = asset
    const isGzipped = /\bgzip\b/.test(acceptEncoding)
    const headers = { ...PAGE_HEADERS, Vary: 'Accept, Accept-Encoding' }
    return {
      status: 200,
      contentType,
      text: '',
      pieces: [isGzipped ? gzipped : uncompressed],
      headers: isGzipped ? { ...headers, 'Content-Encoding': 'gzip' } : headers,
      route: ASSET_PREFIX
    }
  }
}

/** Defines a GET route that is also open to callers that may not read records. It returns only names and statistics. */
function getRoute(name: string, read: (query: URLSearchParams) => Promise<unknown>): [string, Handler] {
  const route = `${API_PREFIX}${name}`
  return [
    `GET ${name}`,
    async ({ query }) => {
      const data = await read(query)
      return data === null ? errorResponse(route, 404, 'Not found. It may have been deleted.') : json(route, data)
    }
  ]
}
