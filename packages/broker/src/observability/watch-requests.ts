// Sets up everything that observes requests: metrics, the slow-request log and traces.
import type { Prng } from '@streambus/base'
import { errorByCode } from '@streambus/protocol'
import type { Config } from '../config/load.ts'
import type { ConfigValues } from '../config/schema.ts'
import {
  type RequestReporter,
  SILENT_REQUEST_REPORTER,
  type TrackedRequest,
  type TrailingBytes
} from '../net/pipeline/request-reporter.ts'
import { RequestLines } from './logs/clients.ts'
import {
  apiLabel,
  bindRequests,
  isFromBroker,
  type MeasuredApi,
  type RequestLimits,
  type WaitReporter
} from './metrics/requests.ts'
import { activeMsOf, completionPhaseOf, type Phase, type PhaseSpan, phasesOf } from './request-phases.ts'
import type { Telemetry } from './telemetry.ts'
import {
  NO_SUBJECT,
  namesOf,
  type RequestSubject,
  spansOf,
  subjectOf,
  type TopicNames,
  withResponse
} from './traces/request-spans.ts'
import type { SpanSink } from './traces/span-exporter.ts'
import { openTracing, RatioSampler, TraceRateLimit } from './traces/tracing.ts'

export interface WatchOptions extends Telemetry {
  readonly config: Pick<Config, 'traceExport'>
  readonly apis: readonly MeasuredApi[]
  /** The effective settings, dynamic ones included. */
  readonly settings: () => RequestLimits & Pick<ConfigValues, 'node.id' | 'environment' | 'tracing.sample.ratio'>
  readonly waits: WaitReporter
  readonly version: string
  readonly clusterId: string
  readonly topicNames: TopicNames
  readonly prng: Prng
}

/** The longest that an unresponsive collector can delay a shutdown. */
const SPANS_GRACE_MS = 2_000

export interface RequestWatch {
  readonly reporter: RequestReporter
  /** Flushes the queued spans for up to two seconds. An unclean shutdown does not wait. */
  close(end: { readonly isClean: boolean }): Promise<void>
}

/** While metrics are disabled, requests are neither measured, logged nor traced. */
export async function watchRequests(options: WatchOptions): Promise<RequestWatch> {
  const { metrics, apis, settings: limits, waits, prng, log, repeated, topicNames } = options
  if (!metrics.isEnabled) return { reporter: SILENT_REQUEST_REPORTER, close: async () => {} }
  const { 'node.id': brokerId, environment } = limits()
  const { traceExport } = options.config
  const spans = await openTracing({ ...options, traceExport, environment, brokerId, log: log.named('tracing') })
  const apiNames = new Map(apis.map(({ key, name }) => [key, name]))
  const traced = (track: TrackedRequest, root: TracedRoot): void => {
    const { cells } = metrics
    const name = apiNames.get(track.apiKey) ?? ''
    const timeMs = options.clock.wallMs()
    const seconds = (track.readyMs - track.receivedMs) / 1000
    cells.requestDuration.child(apiLabel(name, isFromBroker(track))).setExemplar({ ...root, value: seconds, timeMs })
    if (isFromBroker(track)) return
    if (name === 'Produce') cells.produceLatency.setExemplar({ ...root, value: seconds, timeMs })
    if (name !== 'Fetch') return
    cells.consumeLatency.setExemplar({ ...root, value: seconds - track.parkedMs / 1000, timeMs })
  }
  const lines = new RequestLines(log.named('requests'), repeated)
  const reporter = new NotableRequests({ apis, limits, lines, topicNames, spans, prng, traced })
  const onError = reporter.responseErrors.bind(reporter)
  return {
    reporter: combineReporters(bindRequests(metrics, { apis, limits, waits, onError }), reporter),
    async close({ isClean }) {
      await spans?.close(isClean ? SPANS_GRACE_MS : 0)
    }
  }
}

export type ReportThresholds = Pick<ConfigValues, 'slow.request.ms' | 'tracing.sample.ratio'>

export interface NotableRequestsOptions {
  readonly apis: Iterable<{ readonly key: number; readonly name: string }>
  readonly limits: () => ReportThresholds
  readonly lines: RequestLines
  readonly topicNames: TopicNames
  /** The destination of spans, or null if tracing is disabled. */
  readonly spans: SpanSink | null
  readonly prng: Prng
  /** Called for each exported trace, after its request has completed. */
  readonly traced: (track: TrackedRequest, root: TracedRoot) => void
}

/** Identifies a trace and its root span. */
export interface TracedRoot {
  readonly traceId: string
  readonly spanId: string
}

interface Api {
  readonly name: string
  readonly completionPhase: Phase
}

/** The state that is attached to a request until its response has been sent. */
class RequestState {
  readonly isSampled: boolean
  subject: RequestSubject
  isSlow = false
  /** The name of the response's error, of any class. */
  errorType: string | null = null
  /** The name of the response's error if it is a server error. */
  error: string | null = null

  constructor(isSampled: boolean, subject: RequestSubject) {
    this.isSampled = isSampled
    this.subject = subject
  }

  get shouldTrace(): boolean {
    return this.isSlow || this.isSampled || this.error !== null
  }
}

/**
 * Logs slow and failed requests. With tracing, they and a sample of all other requests become spans, which are built
 * afterwards from the recorded timestamps. Any other request costs only a few comparisons.
 */
export class NotableRequests implements RequestReporter {
  readonly #options: NotableRequestsOptions
  readonly #apis: Api[] = []
  readonly #sampler = new RatioSampler()
  readonly #slowTraceLimit = new TraceRateLimit()
  readonly #failedTraceLimit = new TraceRateLimit()

  constructor(options: NotableRequestsOptions) {
    this.#options = options
    for (const { key, name } of options.apis) {
      this.#apis[key] = { name, completionPhase: completionPhaseOf(name) }
    }
  }

  trailingBytes(trailing: TrailingBytes): void {
    this.#options.lines.trailingBytes(trailing)
  }

  rejected(): void {}

  started(track: TrackedRequest, request: object): void {
    const { spans, limits, topicNames } = this.#options
    // Without tracing, the topic and group are extracted only if the request turns out to be slow or failed.
    if (spans === null) track.note = request
    else
      track.note = new RequestState(
        this.#sampler.admits(limits()['tracing.sample.ratio']),
        subjectOf(request, topicNames)
      )
  }

  /** Called before `finished` with the response's first error code and its first server error code, or 0. */
  responseErrors(track: TrackedRequest, firstError: number, serverError: number): void {
    const { spans, lines } = this.#options
    if (serverError === 0 && spans === null && !lines.logsEveryRequest) return
    const state = this.#stateOf(track)
    state.errorType = errorByCode(serverError === 0 ? firstError : serverError).name
    if (serverError !== 0) state.error = state.errorType
    track.note = state
  }

  finished(track: TrackedRequest, response: object): void {
    const { limits, spans, lines } = this.#options
    const { completionPhase } = this.#apis[track.apiKey] as Api
    const isSlow = activeMsOf(track, completionPhase) > limits()['slow.request.ms']
    const isUnreported = spans === null && !isSlow && !(track.note instanceof RequestState) && !lines.logsEveryRequest
    const state = isUnreported ? null : this.#stateOf(track)
    track.note = state
    if (state === null) return
    state.isSlow = isSlow
    if (!state.shouldTrace && !lines.logsEveryRequest) track.note = null
    else {
      state.subject = withResponse(state.subject, response)
      if (track.responseBytes === 0) this.#report(track, state, null)
    }
  }

  /** The handler threw, so there is no response. */
  failed(track: TrackedRequest): void {
    const state = this.#stateOf(track)
    state.error = state.errorType = 'UNKNOWN_SERVER_ERROR'
    this.#report(track, state, null)
  }

  sent(track: TrackedRequest, flushedMs: number, sentMs: number): void {
    if (track.note instanceof RequestState) this.#report(track, track.note, { flushedMs, sentMs })
  }

  #stateOf({ note }: TrackedRequest): RequestState {
    if (note instanceof RequestState) return note
    return new RequestState(false, note === null ? NO_SUBJECT : namesOf(note, this.#options.topicNames))
  }

  #report(track: TrackedRequest, state: RequestState, sendTimes: { flushedMs: number; sentMs: number } | null): void {
    const { lines } = this.#options
    const { name, completionPhase } = this.#apis[track.apiKey] as Api
    const { subject, error, errorType } = state
    const phases = phasesOf(track, completionPhase, sendTimes)
    const traceId = state.shouldTrace ? this.#exportTrace(track, state, phases) : null
    const activeMs = activeMsOf(track, completionPhase)
    const completedRequest = { apiName: name, track, subject, phases, activeMs, error: errorType, traceId }
    if (state.isSlow) lines.slow(completedRequest)
    if (error !== null) lines.failed(completedRequest)
    if (lines.logsEveryRequest) lines.logAtDebug(completedRequest)
  }

  /** Exports the request's spans. Returns the trace id, or null if nothing was exported. */
  #exportTrace(track: TrackedRequest, state: RequestState, phases: readonly PhaseSpan[]): string | null {
    const { spans, prng, traced } = this.#options
    if (spans === null) return null
    const { name } = this.#apis[track.apiKey] as Api
    const { subject, error, errorType } = state
    const specs = spansOf({ apiName: name, track, subject, phases, error, errorType })
    const rateLimit = state.error === null ? this.#slowTraceLimit : this.#failedTraceLimit
    if (!state.isSampled && !rateLimit.admits(Math.max(track.receivedMs, track.readyMs))) {
      spans.countSkipped(specs.length)
      return null
    }
    const traceId = randomHexId(prng, 16)
    const spanIds = specs.map(() => randomHexId(prng, 8))
    // Logs and exemplars must not refer to a dropped trace.
    if (!spans.emit(specs, { traceId, spanIds })) return null
    traced(track, { traceId, spanId: spanIds[0] ?? '' })
    return traceId
  }
}

/** Returns a reporter that forwards every call to both reporters. */
export function combineReporters(first: RequestReporter, second: RequestReporter): RequestReporter {
  return {
    trailingBytes(trailing) {
      first.trailingBytes(trailing)
      second.trailingBytes(trailing)
    },
    rejected(reason) {
      first.rejected(reason)
      second.rejected(reason)
    },
    started(trackedRequest, request) {
      first.started(trackedRequest, request)
      second.started(trackedRequest, request)
    },
    finished(trackedRequest, response) {
      first.finished(trackedRequest, response)
      second.finished(trackedRequest, response)
    },
    failed(trackedRequest) {
      first.failed(trackedRequest)
      second.failed(trackedRequest)
    },
    sent(trackedRequest, flushedMs, sentMs) {
      first.sent(trackedRequest, flushedMs, sentMs)
      second.sent(trackedRequest, flushedMs, sentMs)
    }
  }
}

function randomHexId(prng: Prng, byteCount: number): string {
  for (;;) {
    const text = Buffer.from(prng.bytes(byteCount)).toString('hex')
    if (!/^0+$/.test(text)) return text
  }
}
