// Takes each request through its stages: header, routing, decoding, handler, encoding and response.
import { AssertionError } from '@streambus/base'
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
import { type Answer, type AnyHandler, Encoded, type Handler, Unanswered } from '../../handlers/handler.ts'
import type { HandlerRegistry } from '../../handlers/registry.ts'
import { type Access, OPEN_ACCESS } from '../../security/access.ts'
import type { Quotas } from '../../security/quota/quotas.ts'
import type { Session } from '../../security/session.ts'
import { PipelineContext } from './context.ts'
import type { Exchange, RequestName } from './exchange.ts'
import { answerRawToken } from './raw-token.ts'
import type { RequestClock } from './request-clock.ts'
import type { RequestProbe, RequestTrack } from './request-probe.ts'
import { throttleMsOf, withThrottle } from './throttle.ts'

/** A handler whose message types do not matter here: each gets what its own codec decoded. */
type ErasedHandler = Handler<unknown, object>

export interface PipelineOptions {
  readonly registry: HandlerRegistry
  readonly probe: RequestProbe
  readonly clock: RequestClock
  /** The rights of a client. Default: everybody may do everything. */
  readonly accessOf?: ((session: Session) => Access) | null
  /** Default: nobody has to wait. */
  readonly quotas?: Quotas | null
  /**
   * A handler threw what no rule expects: a bug. The connection is closed; the process goes on unless it is an
   * assertion.
   */
  readonly onBug: (apiName: string, error: unknown, track: RequestTrack) => void
}

/**
 * The stages of a request, in order, once: header → route → body → handler → encode → exchange. The only try/catch
 * around handlers is here. Malformed input closes the connection (never a guessed answer), and so does an unknown key
 * or version, except of ApiVersions, which is answered in v0 (KIP-511). Bytes behind a whole request are ignored.
 */
export class Pipeline {
  readonly #options: PipelineOptions
  readonly #accessOf: (session: Session) => Access

  constructor(options: PipelineOptions) {
    this.#options = options
    this.#accessOf = options.accessOf ?? (() => OPEN_ACCESS)
  }

  /**
   * `frame` is one request without its length field, valid only during the call. Its turn came with the latest reading
   * of the clock: its own arrival, or the end of the work on the request before it.
   */
  execute(frame: Buffer, session: Session, exchange: Exchange): void {
    const receivedMs = this.#options.clock.latestMs
    const { authentication = null } = session
    if (authentication?.isRaw === true) return answerRawToken(frame, authentication, exchange)
    let header: RequestHeader | null = null
    let handler: AnyHandler | undefined
    let request: unknown
    try {
      const reader = new WireReader(frame)
      header = decodeRequestHeader(reader)
      handler = this.#options.registry.find(header.apiKey)
      const refusal = authentication === null ? null : authentication.refusalOf(header.apiKey)
      if (refusal !== null) return exchange.close('policy', refusal, nameOf(header, handler?.api.name ?? ''))
      if (handler === undefined) {
        this.#options.probe.refused('unknown-api')
        const reason = `API key ${header.apiKey} is not supported`
        return exchange.close('unsupported', reason, nameOf(header, `key ${header.apiKey}`))
      }
      const { accepted, request: codec } = handler.api
      if (header.apiVersion < accepted.min || header.apiVersion > accepted.max) {
        return this.#refuseVersion(header, handler, exchange)
      }
      request = codec.decode(reader, header.apiVersion)
      // librdkafka sends some with its Metadata requests. Kafka's parser does not look at them either.
      if (reader.remaining > 0) {
        this.#options.probe.surplus({ api: handler.api.name, byteCount: reader.remaining, software: session.software })
      }
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.#options.probe.refused('malformed')
      const requestName = header === null ? undefined : nameOf(header, handler?.api.name ?? `key ${header.apiKey}`)
      return exchange.close('malformed', error.message, requestName)
    }
    const context = new PipelineContext({
      apiKey: header.apiKey,
      apiVersion: header.apiVersion,
      correlationId: header.correlationId,
      clientId: shortened(header.clientId ?? ''),
      session,
      access: this.#accessOf(session),
      quotas: this.#options.quotas ?? null,
      requestBytes: frame.length,
      receivedMs,
      exchange,
      probe: this.#options.probe,
      clock: this.#options.clock
    })
    this.#run(handler as unknown as ErasedHandler, request, context)
  }

  accessOf(session: Session): Access {
    return this.#accessOf(session)
  }

  /** Reads the request clock for a frame that did not come from a socket. */
  arrive(): number {
    return this.#options.clock.arrive()
  }

  #run(handler: ErasedHandler, request: unknown, context: PipelineContext): void {
    this.#options.probe.started(context, request as object)
    let answer: Answer<object> | Promise<Answer<object>>
    try {
      answer = handler.handle(request, context)
    } catch (error) {
      return this.#fail(handler, context, error)
    }
    if (!(answer instanceof Promise)) return this.#finish(handler, context, answer)
    context.handledMs = this.#options.clock.read()
    context.exchange.holdsBack = handler.pipelined !== true || context.holdsBack
    answer.then(
      late => this.#finish(handler, context, late),
      error => this.#fail(handler, context, error)
    )
  }

  /** Exactly one of `finished` and `failed` is reported for each request that was started. */
  #finish(handler: ErasedHandler, context: PipelineContext, answer: Answer<object>): void {
    let parts: readonly MessagePart[]
    try {
      parts = encode(handler, context, answer)
    } catch (error) {
      return this.#fail(handler, context, error)
    }
    const { exchange } = context
    context.readyMs = this.#options.clock.read()
    if (context.handledMs < 0) context.handledMs = context.readyMs
    for (const part of parts) context.responseBytes += part.length
    const { quotas = null } = this.#options
    const throttleMs = quotas === null ? 0 : throttleMsOf(quotas, context, this.#options.clock.arrive())
    if (throttleMs > 0) {
      parts = withThrottle(handler.api, context.apiVersion, {
        throttleMs,
        answer,
        parts,
        encode: changed => encode(handler, context, changed)
      })
      exchange.throttle(throttleMs)
    }
    const isUnanswered = answer instanceof Unanswered
    this.#options.probe.finished(context, isUnanswered || answer instanceof Encoded ? answer.body : answer)
    if (isUnanswered && answer.closesConnection) {
      const { name } = handler.api
      exchange.close('policy', `${name} failed, and the client expects no response (acks=0)`, nameOf(context, name))
    } else {
      exchange.onSent = context
      exchange.respond(parts)
    }
  }

  #fail(handler: ErasedHandler, context: PipelineContext, error: unknown): void {
    const { name } = handler.api
    context.readyMs = this.#options.clock.read()
    if (context.handledMs < 0) context.handledMs = context.readyMs
    this.#options.probe.failed(context)
    context.exchange.close('policy', `${name} failed`, nameOf(context, name))
    if (error instanceof AssertionError) throw error
    this.#options.onBug(name, error, context)
  }

  #refuseVersion(header: RequestHeader, { api }: AnyHandler, exchange: Exchange): void {
    this.#options.probe.refused('unsupported-version')
    if (isApiVersionsAboveMax(header)) return exchange.respond(encodeApiVersionsFallback(header.correlationId))
    const range = `${api.versions.min}…${api.versions.max}`
    const reason = `${api.name} version ${header.apiVersion} is outside ${range}`
    exchange.close('unsupported', reason, nameOf(header, api.name))
  }
}

/** What is kept of a client id: in groups, logs and traces. The header may carry 32 KiB. */
const CLIENT_ID_LENGTH_MAX = 255

function shortened(clientId: string): string {
  return clientId.length <= CLIENT_ID_LENGTH_MAX ? clientId : clientId.slice(0, CLIENT_ID_LENGTH_MAX).toWellFormed()
}

function nameOf(
  { correlationId, clientId }: { readonly correlationId: number; readonly clientId: string | null },
  api: string
): RequestName {
  return { api, correlationId, clientId: shortened(clientId ?? '') }
}

function encode({ api }: ErasedHandler, context: PipelineContext, answer: Answer<object>): readonly MessagePart[] {
  if (answer instanceof Unanswered) return []
  const { apiVersion: version, correlationId } = context
  if (answer instanceof Encoded) return encodeResponseAround(answer.chunks, { api, version, correlationId })
  return encodeResponseParts({ api, version, correlationId, body: answer })
}
