// Logs slow and failed requests, and every request at level debug.
import type { RequestTrack, Surplus } from '../net/pipeline/request-probe.ts'
import { clientText, type Log, type LogLevel } from './log.ts'
import type { RepeatedLines } from './repeated-lines.ts'
import type { PhaseSpan } from './request-phases.ts'
import type { RequestSubject } from './request-spans.ts'

/** What is known of a request when its answer has left, or cannot. */
export interface RequestStory {
  readonly apiName: string
  readonly track: RequestTrack
  readonly subject: Pick<RequestSubject, 'topic' | 'partition' | 'groupId'>
  readonly phases: readonly PhaseSpan[]
  /** Without what it waited for on purpose. */
  readonly ownMs: number
  /** Kafka's name of what went wrong; null: nothing. */
  readonly error: string | null
  /** Of the trace that was sent; null: there is none. */
  readonly traceId: string | null
}

/** What clients settle by trying again, and what comes and goes with every start: no reason to wake somebody. */
const PASSING: ReadonlySet<string> = new Set([
  'COORDINATOR_NOT_AVAILABLE',
  'REQUEST_TIMED_OUT',
  'NOT_ENOUGH_REPLICAS',
  'NOT_ENOUGH_REPLICAS_AFTER_APPEND'
])

/** Clients choose their names. */
const SOFTWARE_MAX = 100

/** Lines about requests of clients: slow ones, those that the broker failed, and at level debug all. */
export class RequestLines {
  readonly #log: Log
  readonly #repeated: RepeatedLines

  /** Client software that a line has named. */
  readonly #surplusOf = new Set<string>()

  constructor(log: Log, repeated: RepeatedLines) {
    this.#log = log
    this.#repeated = repeated
  }

  /** Whether every request is a line of its own now. */
  get wantsAll(): boolean {
    return this.#log.isEnabled('debug')
  }

  all(story: RequestStory): void {
    this.#log.debug('request', { event: 'request', ...fieldsOf(story) })
  }

  /** Once for each client software: all its requests are like that, and it does no harm. */
  surplus({ api, byteCount, software }: Surplus): void {
    const name = software === null ? 'unknown' : clientText(`${software.name} ${software.version}`)
    if (this.#surplusOf.has(name) || this.#surplusOf.size === SOFTWARE_MAX) return
    this.#surplusOf.add(name)
    const fields = { event: 'surplus_bytes', client_software: name, api, bytes: byteCount }
    this.#log.info('a client sends trailing bytes after its requests; they are ignored', fields)
  }

  slow(story: RequestStory): void {
    const fields = { event: 'slow_request', ...fieldsOf(story) }
    this.#repeated.write('slow', { log: this.#log, level: 'warn', message: 'slow request', fields })
  }

  failed(story: RequestStory): void {
    const level: LogLevel = PASSING.has(story.error ?? '') ? 'warn' : 'error'
    const fields = { event: 'request_failed', ...fieldsOf(story) }
    this.#repeated.write('failed', { log: this.#log, level, message: 'a request failed with a server error', fields })
  }
}

function fieldsOf({ apiName, track, subject, phases, ownMs, error, traceId }: RequestStory) {
  const { topic, partition, groupId } = subject
  const took = Object.fromEntries(phases.map(({ phase, startMs, endMs }) => [`${phase}_ms`, rounded(endMs - startMs)]))
  return {
    request_id: `${track.session.connectionId}-${track.correlationId}`,
    api: apiName,
    api_version: track.apiVersion,
    client_id: clientText(track.clientId),
    client_host: track.session.host,
    ...(topic === null ? {} : { topic: clientText(topic) }),
    ...(partition < 0 ? {} : { partition }),
    ...(groupId === null ? {} : { group: clientText(groupId) }),
    ...(error === null ? {} : { error }),
    duration_ms: rounded(ownMs),
    request_bytes: track.requestBytes,
    response_bytes: track.responseBytes,
    ...took,
    ...(traceId === null ? {} : { trace_id: traceId })
  }
}

function rounded(ms: number): number {
  return Math.round(ms * 1000) / 1000
}
