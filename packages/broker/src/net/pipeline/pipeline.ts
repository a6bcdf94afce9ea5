// Takes each request through its stages: header, routing, decoding, handler, encoding and response.
import { AssertionError, ownText } from '@streambus/base'
import {
  DecodeError,
  decodeRequestHeader,
  encodeApiVersionsFallback,
  encodeResponseAround,
  encodeResponseParts,
  isApiVersionsAboveMax,
  type MessagePart,
  type RequestHeader,
  WireReader
} from '@streambus/protocol'
import {
  type AnyHandler,
  EncodedResponse,
  type Handler,
  type HandlerResponse,
  NoResponse
} from '../../handlers/handler.ts'
import type { HandlerRegistry } from '../../handlers/registry.ts'
import { type Access, OPEN_ACCESS } from '../../security/access.ts'
import type { Quotas } from '../../security/quota/quotas.ts'
import type { Authentication } from '../../security/sasl/authentication.ts'
import type { Session } from '../../security/session.ts'
import { PipelineContext } from './context.ts'
import type { Exchange, RequestIdentity } from './exchange.ts'
import type { RequestClock } from './request-clock.ts'
import type { RequestReporter, TrackedRequest } from './request-reporter.ts'
import { throttleMsOf, withThrottle } from './throttle.ts'

/** A handler with erased message types. This is safe because each handler gets requests decoded by its own codec. */
type ErasedHandler = Handler<unknown, object>

export interface PipelineOptions {
  readonly registry: HandlerRegistry
  readonly reporter: RequestReporter
  readonly clock: RequestClock
  /** Returns a client's permissions. By default, every operation is allowed. */
  readonly accessOf?: ((session: Session) => Access) | null
  /** By default, no client is throttled. */
  readonly quotas?: Quotas | null
  /**
   * Reports a handler's unexpected exception, after its connection is closed. An AssertionError is rethrown instead.
   */
  readonly onBug: (apiName: string, error: unknown, track: TrackedRequest) => void
}

/**
 * Runs the stages of a request: header → route → body → handler → encode → exchange. It has the only try/catch around
 * handlers. Malformed input or an unknown API key or version closes the connection, except that ApiVersions gets a v0
 * response (KIP-511). Trailing bytes after a request are ignored.
 */
export class Pipeline {
  readonly #options: PipelineOptions
  readonly #accessOf: (session: Session) => Access

  constructor(options: PipelineOptions) {
    this.#options = options
    this.#accessOf = options.accessOf ?? (() => OPEN_ACCESS)
  }

  /**
   * `frame` is one request without its length field, valid only during the call. The request's start time is the
   * clock's cached time: when the frame arrived, or when work on the previous request ended.
   */
  execute(frame: Buffer, session: Session, exchange: Exchange): void {
    const receivedMs = this.#options.clock.latestMs
    const { authentication = null } = session
    if (authentication?.isRaw === true) return handleRawSaslToken(frame, authentication, exchange)
    let header: RequestHeader | null = null
    let handler: AnyHandler | undefined
    let request: unknown
    try {
      const reader = new WireReader(frame)
      header = decodeRequestHeader(reader)
      handler = this.#options.registry.find(header.apiKey)
      const rejection = authentication === null ? null : authentication.rejectionOf(header.apiKey)
      if (rejection !== null) return exchange.close('policy', rejection, identityOf(header, handler?.api.name ?? ''))
      if (handler === undefined) {
        this.#options.reporter.rejected('unknown-api')
        const reason = `API key ${header.apiKey} is not supported`
        return exchange.close('unsupported', reason, identityOf(header, `key ${header.apiKey}`))
      }
      const { accepted, request: codec } = handler.api
      if (header.apiVersion < accepted.min || header.apiVersion > accepted.max) {
        return this.#rejectVersion(header, handler, exchange)
      }
      request = codec.decode(reader, header.apiVersion)
      // Some versions of librdkafka send trailing bytes with Metadata requests. Kafka ignores them too.
      if (reader.remaining > 0) {
        this.#options.reporter.trailingBytes({
          api: handler.api.name,
          byteCount: reader.remaining,
          software: session.software
        })
      }
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.#options.reporter.rejected('malformed')
      const identity = header === null ? undefined : identityOf(header, handler?.api.name ?? `key ${header.apiKey}`)
      return exchange.close('malformed', error.message, identity)
    }
    const context = new PipelineContext({
      apiKey: header.apiKey,
      apiVersion: header.apiVersion,
      correlationId: header.correlationId,
      clientId: truncateClientId(header.clientId ?? ''),
      session,
      access: this.#accessOf(session),
      quotas: this.#options.quotas ?? null,
      requestBytes: frame.length,
      receivedMs,
      exchange,
      reporter: this.#options.reporter,
      clock: this.#options.clock
    })
    this.#run(handler as unknown as ErasedHandler, request, context)
  }

  accessOf(session: Session): Access {
    return this.#accessOf(session)
  }

  /** Refreshes the cached time before a request that did not come from a socket. */
  refreshClock(): number {
    return this.#options.clock.refresh()
  }

  #run(handler: ErasedHandler, request: unknown, context: PipelineContext): void {
    this.#options.reporter.started(context, request as object)
    let result: HandlerResponse<object> | Promise<HandlerResponse<object>>
    try {
      result = handler.handle(request, context)
    } catch (error) {
      return this.#fail(handler, context, error)
    }
    if (!(result instanceof Promise)) return this.#finish(handler, context, result)
    context.handledMs = this.#options.clock.read()
    context.exchange.holdsBack = handler.pipelined !== true || context.holdsBack
    result.then(
      response => this.#finish(handler, context, response),
      error => this.#fail(handler, context, error)
    )
  }

  /** Exactly one of `finished` and `failed` is reported for each request that was started. */
  #finish(handler: ErasedHandler, context: PipelineContext, result: HandlerResponse<object>): void {
    let parts: readonly MessagePart[]
    try {
      parts = encode(handler, context, result)
    } catch (error) {
      return this.#fail(handler, context, error)
    }
    const { exchange } = context
    context.readyMs = this.#options.clock.read()
    if (context.handledMs < 0) context.handledMs = context.readyMs
    for (const part of parts) context.responseBytes += part.length
    const { quotas = null } = this.#options
    const throttleMs = quotas === null ? 0 : throttleMsOf(quotas, context, this.#options.clock.refresh())
    if (throttleMs > 0) {
      parts = withThrottle(handler.api, context.apiVersion, {
        throttleMs,
        result,
        parts,
        encode: throttledResult => encode(handler, context, throttledResult)
      })
      exchange.throttle(throttleMs)
      context.session.client?.throttled(throttleMs)
    }
    const hasNoResponse = result instanceof NoResponse
    this.#options.reporter.finished(context, hasNoResponse || result instanceof EncodedResponse ? result.body : result)
    if (hasNoResponse && result.closesConnection) {
      const { name } = handler.api
      exchange.close('policy', `${name} failed, and the client expects no response (acks=0)`, identityOf(context, name))
    } else {
      exchange.onSent = context
      exchange.respond(parts)
    }
  }

  #fail(handler: ErasedHandler, context: PipelineContext, error: unknown): void {
    const { name } = handler.api
    context.readyMs = this.#options.clock.read()
    if (context.handledMs < 0) context.handledMs = context.readyMs
    this.#options.reporter.failed(context)
    context.exchange.close('policy', `${name} failed`, identityOf(context, name))
    if (error instanceof AssertionError) throw error
    this.#options.onBug(name, error, context)
  }

  #rejectVersion(header: RequestHeader, { api }: AnyHandler, exchange: Exchange): void {
    this.#options.reporter.rejected('unsupported-version')
    if (isApiVersionsAboveMax(header)) return exchange.respond(encodeApiVersionsFallback(header.correlationId))
    const range = `${api.versions.min}…${api.versions.max}`
    const reason = `${api.name} version ${header.apiVersion} is outside ${range}`
    exchange.close('unsupported', reason, identityOf(header, api.name))
  }
}

/** Client ids are truncated to this length for groups, logs and traces. The header may carry 32 KiB. */
const CLIENT_ID_LENGTH_MAX = 255

function truncateClientId(clientId: string): string {
  return clientId.length <= CLIENT_ID_LENGTH_MAX ? clientId : ownText(clientId, CLIENT_ID_LENGTH_MAX)
}

function identityOf(
  { correlationId, clientId }: { readonly correlationId: number; readonly clientId: string | null },
  api: string
): RequestIdentity {
  return { api, correlationId, clientId: truncateClientId(clientId ?? '') }
}

function encode(
  { api }: ErasedHandler,
  context: PipelineContext,
  result: HandlerResponse<object>
): readonly MessagePart[] {
  if (result instanceof NoResponse) return []
  const { apiVersion: version, correlationId } = context
  if (result instanceof EncodedResponse) return encodeResponseAround(result.chunks, { api, version, correlationId })
  return encodeResponseParts({ api, version, correlationId, body: result })
}

/**
 * Handles a SASL token without a request header, as clients before Kafka 1.0 send it. The response is a raw token too,
 * so a failure can only close the connection.
 */
function handleRawSaslToken(token: Buffer, authentication: Authentication, exchange: Exchange): void {
  exchange.holdsBack = true
  const close = (): void => exchange.close('policy', 'authentication failed')
  authentication.authenticate(Buffer.from(token)).then(outcome => {
    const reply = outcome?.reply ?? null
    if (reply === null) return close()
    const length = Buffer.alloc(4)
    length.writeInt32BE(reply.length)
    exchange.respond([length, reply])
  }, close)
}
