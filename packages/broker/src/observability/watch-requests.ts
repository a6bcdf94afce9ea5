// Sets up everything that observes requests: metrics, the slow-request log and traces.
import type { Clock, Prng } from '@streambus/base'
import type { BrokerMetrics } from '@streambus/metrics'
import { type RequestProbe, type RequestTrack, SILENT_REQUEST_PROBE } from '../net/pipeline/request-probe.ts'
import { apiLabel, bindRequests, isFromBroker, type MeasuredApi, type RequestLimits } from './bind-requests.ts'
import type { WaitProbe } from './bind-waits.ts'
import type { Log } from './log.ts'
import { bothProbes, NotableRequests, type TracedRoot } from './notable-requests.ts'
import { openTracing } from './open-tracing.ts'
import type { RepeatedLines } from './repeated-lines.ts'
import { RequestLines } from './request-lines.ts'
import type { TopicNames } from './request-subject.ts'

export interface WatchOptions {
  readonly metrics: BrokerMetrics
  readonly apis: readonly MeasuredApi[]
  /** The effective settings, dynamic ones included. */
  readonly settings: () => RequestLimits & {
    readonly 'node.id': number
    readonly environment: string
    readonly 'tracing.otlp.endpoint': string
    readonly 'tracing.sample.ratio': number
  }
  readonly waits: WaitProbe
  readonly version: string
  readonly clusterId: string
  readonly topicNames: TopicNames
  readonly clock: Clock
  readonly prng: Prng
  readonly log: Log
  readonly repeated: RepeatedLines
}

/** The longest that an unresponsive collector can delay a shutdown. */
const SPANS_GRACE_MS = 2_000

export interface RequestWatch {
  readonly probe: RequestProbe
  /** Flushes the queued spans for up to two seconds. An unclean shutdown does not wait. */
  close(end: { readonly isClean: boolean }): Promise<void>
}

/** While metrics are disabled, requests are neither measured, logged nor traced. */
export async function watchRequests(options: WatchOptions): Promise<RequestWatch> {
  const { metrics, apis, settings: limits, waits, prng, log, repeated, topicNames } = options
  if (!metrics.isEnabled) return { probe: SILENT_REQUEST_PROBE, close: async () => {} }
  const { 'node.id': brokerId, environment, 'tracing.otlp.endpoint': endpoint } = limits()
  const spans = await openTracing({ ...options, endpoint, environment, brokerId, log: log.named('tracing') })
  const names = new Map(apis.map(({ key, name }) => [key, name]))
  const traced = (track: RequestTrack, root: TracedRoot): void => {
    const { cells } = metrics
    const name = names.get(track.apiKey) ?? ''
    const timeMs = options.clock.wallMs()
    const seconds = (track.readyMs - track.receivedMs) / 1000
    cells.requestDuration.child(apiLabel(name, isFromBroker(track))).setExemplar({ ...root, value: seconds, timeMs })
    if (isFromBroker(track)) return
    if (name === 'Produce') cells.produceLatency.setExemplar({ ...root, value: seconds, timeMs })
    if (name !== 'Fetch') return
    cells.consumeLatency.setExemplar({ ...root, value: seconds - track.parkedMs / 1000, timeMs })
  }
  const lines = new RequestLines(log.named('requests'), repeated)
  const notable = new NotableRequests({ apis, limits, lines, topicNames, spans, prng, traced })
  const onError = notable.erred.bind(notable)
  return {
    probe: bothProbes(bindRequests(metrics, { apis, limits, waits, onError }), notable),
    async close({ isClean }) {
      await spans?.close(isClean ? SPANS_GRACE_MS : 0)
    }
  }
}
