// GET /metrics/detailed: selected metrics of all topics, partitions and groups, without the limits of /metrics.

import type { Clock } from '@streambus/base'
import { REPEATABLE } from '@streambus/base/route-input'
import { CONTENT_TYPES, catalogue, type Definition, type MetricKey, negotiate, writeSnapshot } from '@streambus/metrics'
import { visibleTo } from '../../cluster-view/visible-view.ts'
import {
  DETAILED_FAMILIES,
  type DetailedOptions,
  type DetailedQuery,
  detailedSeries
} from '../../observability/metrics/detailed-series.ts'
import { type AdminResponse, failure, type Route } from '../route.ts'
import { metricsDisabledResponse } from './metrics.ts'

/** The series limit of one response: about 10 MB of text, and 30 MB of memory until it is sent. */
const DETAILED_SERIES_MAX = 100_000
/** The limit of concurrent detailed requests: enough for a pair of Prometheus servers. */
const IN_FLIGHT_MAX = 2
/** Lines rendered per event loop turn. Fewer than for /metrics, because these label strings are not cached. */
const LINES_PER_TURN = 1_000
const RETRY_AFTER = { 'Retry-After': '1' }

export interface DetailedSources extends Omit<DetailedOptions, 'seriesMax'> {
  /** The setting `metrics.enabled`. */
  readonly isEnabled: boolean
  readonly seriesMax?: number
}

/** Serves the requested metric families without the series limits of /metrics, over several event loop turns. */
export function metricsDetailedRoute(sources: DetailedSources): Route {
  const { view, clock, isEnabled, seriesMax = DETAILED_SERIES_MAX } = sources
  let inFlightCount = 0
  return {
    method: 'GET',
    path: '/metrics/detailed',
    summary: 'metrics of all topics, partitions and groups: ?family=NAME&topic=NAME&group=NAME, each NAME or PREFIX*',
    input: { query: { family: REPEATABLE, topic: REPEATABLE, group: REPEATABLE } },
    inputErrors: { query: message => badQuery('unknown_parameter', message) },
    hasNoHead: true,
    async handle({ query, accept, signal, access }) {
      if (!isEnabled) return metricsDisabledResponse()
      const selection = detailedQuery(query)
      if ('status' in selection) return selection
      if (inFlightCount >= IN_FLIGHT_MAX || signal.aborted) return busyResponse()
      inFlightCount++
      signal.addEventListener('abort', () => void inFlightCount--, { once: true })
      const listings = await detailedSeries({ view: visibleTo(view, access), clock, seriesMax }, selection)
      if (listings === null) return tooManySeriesResponse(seriesMax)
      const format = negotiate(accept)
      const chunks = writeSnapshot(listings, format, LINES_PER_TURN)
      return { status: 200, contentType: CONTENT_TYPES[format], text: '', stream: onePerTurn(chunks, clock) }
    }
  }
}

function busyResponse(): AdminResponse {
  const message = `the limit of ${IN_FLIGHT_MAX} concurrent detailed requests is reached; retry in a second`
  return { ...failure(503, 'busy', message), headers: RETRY_AFTER }
}

function tooManySeriesResponse(seriesMax: number): AdminResponse {
  const message = `the response would have more than ${seriesMax} series; request fewer families, topics or groups`
  return failure(400, 'too_many_series', message, { limit: seriesMax })
}

async function* onePerTurn(chunks: Iterable<string>, clock: Clock): AsyncGenerator<string> {
  let isFirst = true
  for (const chunk of chunks) {
    if (!isFirst) await new Promise<void>(resolve => void clock.after(0, resolve))
    isFirst = false
    yield chunk
  }
}

/** The maximum number of values per parameter, because each value is compared with every name. */
export const VALUES_MAX = 100
/** Maximum length of a value quoted in an error message. */
const QUOTED_LENGTH_MAX = 100

const PARAMETERS = ['family', 'topic', 'group'] as const
type Parameter = (typeof PARAMETERS)[number]

const FAMILIES = new Map(DETAILED_FAMILIES.map(key => [catalogue[key].name, key]))
const CATALOGUE: readonly Definition[] = Object.values(catalogue)

/** Parses `?family=…&topic=…&group=…`. Returns an error response if the query is invalid. */
function detailedQuery(query: URLSearchParams): DetailedQuery | AdminResponse {
  const params = { family: query.getAll('family'), topic: query.getAll('topic'), group: query.getAll('group') }
  for (const name of PARAMETERS) {
    const count = params[name].length
    if (count > VALUES_MAX) {
      const message = `${name} is given ${count} times, at most ${VALUES_MAX} are allowed; use PREFIX* to match many`
      return badQuery('too_many_values', message)
    }
    if (params[name].includes('')) return badQuery('empty_value', `${name} is empty; specify a name or PREFIX*`)
  }
  const families = familiesOf(params.family)
  return 'status' in families ? families : withLabelFilters(families, params)
}

function familiesOf(patterns: readonly string[]): ReadonlySet<MetricKey> | AdminResponse {
  const families = new Set<MetricKey>()
  for (const text of patterns) {
    const isSelected = nameFilter([text])
    const keys = [...FAMILIES].filter(([name]) => isSelected(name)).map(([, key]) => key)
    if (keys.length === 0) return badFamily(text)
    for (const key of keys) families.add(key)
  }
  if (families.size > 0) return families
  return badQuery('no_family', 'family is missing: specify at least one of the families below, or PREFIX*')
}

function withLabelFilters(
  families: ReadonlySet<MetricKey>,
  params: Readonly<Record<Parameter, readonly string[]>>
): DetailedQuery | AdminResponse {
  for (const label of ['topic', 'group'] as const) {
    const hasLabel = [...families].some(key => (catalogue[key].labels as readonly string[]).includes(label))
    if (params[label].length === 0 || hasLabel) continue
    const message = `${label}=${truncate(params[label][0] ?? '')} has no effect: none of the families in this request has that label`
    return badQuery('filter_without_effect', message)
  }
  return { families, isTopicWanted: nameFilter(params.topic), isGroupWanted: nameFilter(params.group) }
}

function badFamily(text: string): AdminResponse {
  const definition = CATALOGUE.find(({ name }) => name === text)
  if (definition === undefined) {
    return badQuery('unknown_family', `family=${truncate(text)}: no family below has this name or prefix`)
  }
  const reason =
    definition.cardinality === 'A'
      ? 'does not grow with topics or groups, so /metrics always has it'
      : 'is a counter, and only /metrics has counters; beyond its limits they are aggregated in __other__'
  return badQuery('family_not_detailed', `family=${text} ${reason}`)
}

function badQuery(code: string, message: string): AdminResponse {
  return failure(400, code, message, { families: [...FAMILIES.keys()] })
}

function truncate(text: string): string {
  return text.length > QUOTED_LENGTH_MAX ? `${text.slice(0, QUOTED_LENGTH_MAX)}…` : text
}

/** Matches exact names, and prefixes that end with `*`. An empty list matches every name. */
function nameFilter(patterns: readonly string[]): (name: string) => boolean {
  if (patterns.length === 0) return () => true
  const exactNames = new Set(patterns)
  const prefixes = patterns.filter(each => each.endsWith('*')).map(each => each.slice(0, -1))
  return name => exactNames.has(name) || prefixes.some(prefix => name.startsWith(prefix))
}
