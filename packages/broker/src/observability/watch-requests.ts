// Sets up everything that observes requests: metrics, the slow-request log and traces.
import type { Prng } from '@streambus/base'
import { errorByCode } from '@streambus/protocol'
import {
  type RequestProbe,
  type RequestTrack,
  SILENT_REQUEST_PROBE,
  type Surplus
} from '../net/pipeline/request-probe.ts'
import { RequestLines } from './logs/clients.ts'
import {
  apiLabel,
  bindRequests,
  isFromBroker,
  type MeasuredApi,
  type RequestLimits,
  type WaitProbe
} from './metrics/requests.ts'
import { ownMsOf, type Phase, type PhaseSpan, phasesOf, restPhaseOf } from './request-phases.ts'
import type { Telemetry } from './telemetry.ts'
import {
  NOTHING,
  namesOf,
  type RequestSubject,
  spansOf,
  subjectOf,
  type TopicNames,
  withAnswer
} from './traces/request-spans.ts'
import type { SpanSink } from './traces/span-exporter.ts'
import { openTracing, RatioSampler, TraceBudget } from './traces/tracing.ts'

export interface WatchOptions extends Telemetry {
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
  readonly prng: Prng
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

export interface NotableLimits {
  readonly 'slow.request.ms': number
  readonly 'tracing.sample.ratio': number
}

export interface NotableOptions {
  readonly apis: Iterable<{ readonly key: number; readonly name: string }>
  readonly limits: () => NotableLimits
  readonly lines: RequestLines
  readonly topicNames: TopicNames
  /** Null if tracing is disabled. */
  readonly spans: SpanSink | null
  readonly prng: Prng
  /** Called for each exported trace, after its request has completed. */
  readonly traced: (track: RequestTrack, root: TracedRoot) => void
}

/** Identifies a trace and its root span. */
export interface TracedRoot {
  readonly traceId: string
  readonly spanId: string
}

interface Api {
  readonly name: string
  readonly restPhase: Phase
}

/** The state that is attached to a request until its response has been sent. */
class Note {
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

  get isNotable(): boolean {
    return this.isSlow || this.isSampled || this.error !== null
  }
}

/**
 * Logs slow and failed requests. With tracing, they and a sample of all other requests become spans, which are built
 * afterwards from the recorded timestamps. Any other request costs only a few comparisons.
 */
export class NotableRequests implements RequestProbe {
  readonly #options: NotableOptions
  readonly #apis: Api[] = []
  readonly #sampler = new RatioSampler()
  readonly #slow = new TraceBudget()
  readonly #failed = new TraceBudget()

  constructor(options: NotableOptions) {
    this.#options = options
    for (const { key, name } of options.apis) {
      this.#apis[key] = { name, restPhase: restPhaseOf(name) }
    }
  }

  surplus(surplus: Surplus): void {
    this.#options.lines.surplus(surplus)
  }

  refused(): void {}

  started(track: RequestTrack, request: object): void {
    const { spans, limits, topicNames } = this.#options
    // Without tracing, the topic and group are extracted only if the request turns out to be slow or failed.
    if (spans === null) track.note = request
    else track.note = new Note(this.#sampler.takes(limits()['tracing.sample.ratio']), subjectOf(request, topicNames))
  }

  /** Called before `finished` with the response's first error code and its first server error code, or 0. */
  erred(track: RequestTrack, first: number, ours: number): void {
    const { spans, lines } = this.#options
    if (ours === 0 && spans === null && !lines.wantsAll) return
    const note = this.#noteOf(track)
    note.errorType = errorByCode(ours === 0 ? first : ours).name
    if (ours !== 0) note.error = note.errorType
    track.note = note
  }

  finished(track: RequestTrack, answer: object): void {
    const { limits, spans, lines } = this.#options
    const { restPhase } = this.#apis[track.apiKey] as Api
    const isSlow = ownMsOf(track, restPhase) > limits()['slow.request.ms']
    const isPlain = spans === null && !isSlow && !(track.note instanceof Note) && !lines.wantsAll
    const note = isPlain ? null : this.#noteOf(track)
    track.note = note
    if (note === null) return
    note.isSlow = isSlow
    if (!note.isNotable && !lines.wantsAll) track.note = null
    else {
      note.subject = withAnswer(note.subject, answer)
      if (track.responseBytes === 0) this.#conclude(track, note, null)
    }
  }

  /** The handler threw, so there is no response. */
  failed(track: RequestTrack): void {
    const note = this.#noteOf(track)
    note.error = note.errorType = 'UNKNOWN_SERVER_ERROR'
    this.#conclude(track, note, null)
  }

  sent(track: RequestTrack, flushedMs: number, sentMs: number): void {
    if (track.note instanceof Note) this.#conclude(track, track.note, { flushedMs, sentMs })
  }

  #noteOf({ note }: RequestTrack): Note {
    if (note instanceof Note) return note
    return new Note(false, note === null ? NOTHING : namesOf(note, this.#options.topicNames))
  }

  #conclude(track: RequestTrack, note: Note, sent: { flushedMs: number; sentMs: number } | null): void {
    const { lines } = this.#options
    const { name, restPhase } = this.#apis[track.apiKey] as Api
    const { subject, error, errorType } = note
    const phases = phasesOf(track, restPhase, sent)
    const traceId = note.isNotable ? this.#trace(track, note, phases) : null
    const ownMs = ownMsOf(track, restPhase)
    const story = { apiName: name, track, subject, phases, ownMs, error: errorType, traceId }
    if (note.isSlow) lines.slow(story)
    if (error !== null) lines.failed(story)
    if (lines.wantsAll) lines.all(story)
  }

  /** Exports the request's spans. Returns the trace id, or null if nothing was exported. */
  #trace(track: RequestTrack, note: Note, phases: readonly PhaseSpan[]): string | null {
    const { spans, prng, traced } = this.#options
    if (spans === null) return null
    const { name } = this.#apis[track.apiKey] as Api
    const specs = spansOf({
      apiName: name,
      track,
      subject: note.subject,
      phases,
      error: note.error,
      errorType: note.errorType
    })
    const budget = note.error === null ? this.#slow : this.#failed
    if (!note.isSampled && !budget.takes(Math.max(track.receivedMs, track.readyMs))) {
      spans.leaveOut(specs.length)
      return null
    }
    const traceId = hex(prng, 16)
    const spanIds = specs.map(() => hex(prng, 8))
    // Logs and exemplars must not refer to a dropped trace.
    if (!spans.emit(specs, { traceId, spanIds })) return null
    traced(track, { traceId, spanId: spanIds[0] ?? '' })
    return traceId
  }
}

/** Returns a probe that forwards every call to both probes. */
export function bothProbes(first: RequestProbe, second: RequestProbe): RequestProbe {
  return {
    surplus(surplus) {
      first.surplus(surplus)
      second.surplus(surplus)
    },
    refused(reason) {
      first.refused(reason)
      second.refused(reason)
    },
    started(track, request) {
      first.started(track, request)
      second.started(track, request)
    },
    finished(track, answer) {
      first.finished(track, answer)
      second.finished(track, answer)
    },
    failed(track) {
      first.failed(track)
      second.failed(track)
    },
    sent(track, flushedMs, sentMs) {
      first.sent(track, flushedMs, sentMs)
      second.sent(track, flushedMs, sentMs)
    }
  }
}

function hex(prng: Prng, byteCount: number): string {
  for (;;) {
    const text = Buffer.from(prng.bytes(byteCount)).toString('hex')
    if (!/^0+$/.test(text)) return text
  }
}
