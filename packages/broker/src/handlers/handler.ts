// Types for request handlers and for what they know about a request.
import type { AnyApi, ApiSchema, Input } from '@streambus/protocol'
import type { Access } from '../security/access.ts'
import type { Session } from '../security/session.ts'

/** How a delayed request ended: its condition was met, or it timed out. */
export type WaitResult = 'satisfied' | 'expired'

/** The connection state and callbacks that a handler gets with each request. All requests use one object shape. */
export interface RequestContext {
  readonly apiVersion: number
  /** Empty when the client sent null. */
  readonly clientId: string
  readonly session: Session
  /** The client's permissions. test/handlers/required-acls.ts lists those that each API requires. */
  readonly access: Access
  /**
   * Charges the controller mutation quota before partitions are created or deleted. Returns false if the quota is
   * exceeded and `isStrict`. Older versions are not strict: the change succeeds, and the client is throttled after it.
   */
  mayChange(partitionCount: number, isStrict: boolean): boolean
  /** The maximum bytes of records in one response that the client's quota allows. */
  readonly fetchBytesMax: number
  /** Bytes of a response's records that may be read into memory now. The rest is read while the response is sent. */
  readonly bytesAtOnce: number
  /** Set by a handler that delayed its response. */
  waitResult: WaitResult | null
  /**
   * Reports that a long poll has ended, so that the time since `handle` returned does not count as request latency.
   * Call it at most once.
   */
  unpark(): void
  /** Makes the connection's later requests wait for this one, although the handler is pipelined. */
  holdBack(): void
  /** Closes the connection after the response is sent. `detail` is for the log. */
  endConnection(detail: string): void
  /** Calls `run` once, after the response is written or the connection has closed, to release pooled buffers. */
  afterWrite(run: () => void): void
}

/** The result of a request that gets no response (acks=0). Only metrics, logs and traces see `body`. */
export class NoResponse<Res> {
  readonly body: Res
  /** True if the request failed. Closing the connection is the only way to signal that to the client. */
  readonly closesConnection: boolean

  constructor(body: Res, closesConnection: boolean) {
    this.body = body
    this.closesConnection = closesConnection
  }
}

/** A large response that its handler has already encoded, over several event loop turns. */
export class EncodedResponse<Res> {
  readonly body: Res
  /** The body's bytes. */
  readonly chunks: readonly Buffer[]

  constructor(body: Res, chunks: readonly Buffer[]) {
    this.body = body
    this.chunks = chunks
  }
}

export type HandlerResponse<Res> = Res | NoResponse<Res> | EncodedResponse<Res>

/**
 * The handler of one API. Byte slices inside `request` are valid only until `handle` returns or first awaits: the
 * connection reuses its read buffer. Whatever must live longer is copied by the handler. A returned promise holds back
 * later requests of the same connection unless `pipelined` is set.
 */
export interface Handler<Req, Res> {
  readonly api: ApiSchema<Req, Res>
  readonly pipelined?: boolean
  handle(request: Req, context: RequestContext): HandlerResponse<Input<Res>> | Promise<HandlerResponse<Input<Res>>>
}

/** The handler type for an API, as in `HandlerOf<typeof fetchApi>`. */
export type HandlerOf<Api> = Api extends ApiSchema<infer Req, infer Res> ? Handler<Req, Res> : never

/** A handler of any API. The pipeline calls it only with requests that its own codec has decoded. */
export interface AnyHandler {
  readonly api: AnyApi
  readonly pipelined?: boolean
  handle(request: never, context: RequestContext): HandlerResponse<object> | Promise<HandlerResponse<object>>
}

/** The response body that a handler returns for an API, as in `ResponseOf<typeof fetchApi>`. */
export type ResponseOf<Api> = Api extends ApiSchema<infer _Req, infer Res> ? Input<Res> : never

type Handle<Req, Res> = Handler<Req, Res>['handle']

export function handler<Req, Res>(api: ApiSchema<Req, Res>, handle: NoInfer<Handle<Req, Res>>): Handler<Req, Res> {
  return { api, handle }
}

/** Creates a handler whose pending response does not block the connection's later requests. */
export function pipelinedHandler<Req, Res>(
  api: ApiSchema<Req, Res>,
  handle: NoInfer<Handle<Req, Res>>
): Handler<Req, Res> {
  return { api, pipelined: true, handle }
}
