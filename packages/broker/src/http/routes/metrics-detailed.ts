// GET /metrics/detailed: selected metrics of all topics, partitions and groups, without the limits of /metrics.
import type { Clock } from '@streambus/base'
import { CONTENT_TYPES, negotiate, writeSnapshot } from '@streambus/metrics'
import type { BrokerView } from '../../cluster-view/broker-view.ts'
import { visibleTo } from '../../cluster-view/visible-view.ts'
import { detailedSeries } from '../../observability/detailed-series.ts'
import { detailedQuery } from '../detailed-query.ts'
import { type AdminResponse, failure, type Route } from '../route.ts'
import { metricsAreOff } from './metrics.ts'

/** The series limit of one response: about 10 MB of text, and 30 MB of memory until it is sent. */
const DETAILED_SERIES_MAX = 100_000
/** The limit of concurrent detailed requests: enough for a pair of Prometheus servers. */
const ANSWERS_MAX = 2
/** Lower than for /metrics, because the label strings of these series are not cached. */
const LINES_PER_TURN = 1_000
const RETRY_AFTER = { 'Retry-After': '1' }

export interface DetailedSources {
  readonly view: Pick<BrokerView, 'brokerId' | 'topicNames' | 'topic' | 'groups' | 'queues'>
  readonly clock: Clock
  /** The setting `metrics.enabled`. */
  readonly isEnabled: boolean
  readonly seriesMax?: number
}

/** Serves the requested families without the series limits of /metrics. The work is time-sliced. */
export function metricsDetailedRoute(sources: DetailedSources): Route {
  const { view, clock, isEnabled, seriesMax = DETAILED_SERIES_MAX } = sources
  let answers = 0
  return {
    method: 'GET',
    path: '/metrics/detailed',
    summary: 'metrics of all topics, partitions and groups: ?family=NAME&topic=NAME&group=NAME, each NAME or PREFIX*',
    hasNoHead: true,
    async handle({ query, accept, signal, access }) {
      if (!isEnabled) return metricsAreOff()
      const asked = detailedQuery(query)
      if ('status' in asked) return asked
      if (answers >= ANSWERS_MAX || signal.aborted) return busy()
      answers++
      signal.addEventListener('abort', () => void answers--, { once: true })
      const listings = await detailedSeries({ view: visibleTo(view, access), clock, seriesMax }, asked)
      if (listings === null) return tooMany(seriesMax)
      const format = negotiate(accept)
      const pieces = writeSnapshot(listings, format, LINES_PER_TURN)
      return { status: 200, contentType: CONTENT_TYPES[format], text: '', stream: inTurnsOf(pieces, clock) }
    }
  }
}

function busy(): AdminResponse {
  const message = `the limit of ${ANSWERS_MAX} concurrent detailed requests is reached; retry in a second`
  return { ...failure(503, 'busy', message), headers: RETRY_AFTER }
}

function tooMany(seriesMax: number): AdminResponse {
  const message = `the response would have more than ${seriesMax} series; request fewer families, topics or groups`
  return failure(400, 'too_many_series', message, { limit: seriesMax })
}

async function* inTurnsOf(pieces: Iterable<string>, clock: Clock): AsyncGenerator<string> {
  let isFirst = true
  for (const piece of pieces) {
    if (!isFirst) await new Promise<void>(resolve => void clock.after(0, resolve))
    isFirst = false
    yield piece
  }
}
