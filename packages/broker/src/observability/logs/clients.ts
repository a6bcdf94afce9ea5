// Logs slow and failed requests, and closed or rejected connections. The debug level logs all of them.
import { CLOSED_BY_PEER, type ConnectionEnd } from '../../net/connection.ts'
import type { ConnectionLog } from '../../net/listener.ts'
import type { TrackedRequest, TrailingBytes } from '../../net/pipeline/request-reporter.ts'
import type { Session } from '../../security/session.ts'
import type { PhaseSpan } from '../request-phases.ts'
import { roundToThreeDecimals } from '../telemetry.ts'
import type { RequestSubject } from '../traces/request-spans.ts'
import { clientText, type Log, type LogLevel } from './log.ts'
import type { RepeatedLines } from './repeated-lines.ts'

/** A request whose response has been sent, or that gets no response. */
export interface CompletedRequest {
  readonly apiName: string
  readonly track: TrackedRequest
  readonly subject: Pick<RequestSubject, 'topic' | 'partition' | 'groupId'>
  readonly phases: readonly PhaseSpan[]
  /** The request's latency without intentional waits, such as long polls and rebalances. */
  readonly activeMs: number
  /** The Kafka error name, or null on success. */
  readonly error: string | null
  /** Null if no trace was exported for the request. */
  readonly traceId: string | null
}

/** Transient errors that clients retry and that every restart causes. They are logged as warnings. */
const TRANSIENT_ERRORS: ReadonlySet<string> = new Set([
  'COORDINATOR_NOT_AVAILABLE',
  'REQUEST_TIMED_OUT',
  'NOT_ENOUGH_REPLICAS',
  'NOT_ENOUGH_REPLICAS_AFTER_APPEND'
])

/** The maximum number of client software names to remember, because clients can send any number of them. */
const SOFTWARE_MAX = 100

export class RequestLines {
  readonly #log: Log
  readonly #repeatedLines: RepeatedLines

  /** The client software whose trailing bytes have already been logged. */
  readonly #loggedSoftware = new Set<string>()

  constructor(log: Log, repeated: RepeatedLines) {
    this.#log = log
    this.#repeatedLines = repeated
  }

  /** Whether every request is logged. */
  get logsEveryRequest(): boolean {
    return this.#log.isEnabled('debug')
  }

  logAtDebug(request: CompletedRequest): void {
    this.#log.debug('request', { event: 'request', ...fieldsOf(request) })
  }

  /** Logs trailing bytes once per client software: they are harmless, and that software keeps sending them. */
  trailingBytes({ api, byteCount, software }: TrailingBytes): void {
    const name = software === null ? 'unknown' : clientText(`${software.name} ${software.version}`)
    if (this.#loggedSoftware.has(name) || this.#loggedSoftware.size === SOFTWARE_MAX) return
    this.#loggedSoftware.add(name)
    const fields = { event: 'surplus_bytes', client_software: name, api, bytes: byteCount }
    this.#log.info('a client sends trailing bytes after its requests; they are ignored', fields)
  }

  slow(request: CompletedRequest): void {
    const fields = { event: 'slow_request', ...fieldsOf(request) }
    this.#repeatedLines.write('slow', { log: this.#log, level: 'warn', message: 'slow request', fields })
  }

  failed(request: CompletedRequest): void {
    const level: LogLevel = TRANSIENT_ERRORS.has(request.error ?? '') ? 'warn' : 'error'
    const fields = { event: 'request_failed', ...fieldsOf(request) }
    this.#repeatedLines.write('failed', {
      log: this.#log,
      level,
      message: 'a request failed with a server error',
      fields
    })
  }
}

function fieldsOf({ apiName, track, subject, phases, activeMs, error, traceId }: CompletedRequest) {
  const { topic, partition, groupId } = subject
  const phaseDurations = Object.fromEntries(
    phases.map(({ phase, startMs, endMs }) => [`${phase}_ms`, roundToThreeDecimals(endMs - startMs)])
  )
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
    duration_ms: roundToThreeDecimals(activeMs),
    request_bytes: track.requestBytes,
    response_bytes: track.responseBytes,
    ...phaseDurations,
    ...(traceId === null ? {} : { trace_id: traceId })
  }
}

/** Logs the connections that the broker closes or rejects and, at debug level, all others. */
export function bindConnectionLines(listener: string, log: Log, repeated: RepeatedLines): ConnectionLog {
  return {
    opened({ connectionId, host, port }) {
      if (!log.isEnabled('debug')) return
      const fields = { event: 'client_connected', listener, connection_id: connectionId, client_host: host }
      log.debug('client connected', { ...fields, client_port: port })
    },
    closed(session, end) {
      // Disconnects by the client are routine.
      if (end.detail === CLOSED_BY_PEER) {
        if (log.isEnabled('debug'))
          log.debug('client disconnected', { event: 'client_disconnected', ...clientFields(session, end) })
        return
      }
      const fields = {
        event: 'connection_closed',
        ...clientFields(session, end),
        ...requestFields(session, end),
        listener
      }
      const line = { log, level: 'info', message: 'connection closed by the broker', fields } as const
      // Rate-limit TLS failures per host and cause, because such a client keeps reconnecting.
      if (end.reason === 'tls') repeated.remind(`close-tls ${session.host} ${end.detail}`, line)
      else repeated.write('close', line)
    },
    rejected(host, reason) {
      const fields = { event: 'connection_refused', listener, client_host: host, reason }
      repeated.write('refuse', {
        log,
        level: 'warn',
        message: 'connection rejected: a connection limit was reached',
        fields
      })
    }
  }
}

function clientFields({ connectionId, host, software }: Session, { detail }: ConnectionEnd) {
  const client = { connection_id: connectionId, client_host: host, reason: detail }
  if (software === null) return client
  const { name, version } = software
  return { ...client, client_software: clientText(`${name} ${version}`) }
}

function requestFields({ connectionId }: Session, { request }: ConnectionEnd) {
  if (request === null) return {}
  const { api, correlationId, clientId } = request
  return { request_id: `${connectionId}-${correlationId}`, api, client_id: clientText(clientId) }
}
