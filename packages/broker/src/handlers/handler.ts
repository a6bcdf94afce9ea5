// Types for request handlers and for what they know about a request.
import type { AnyApi, ApiSchema, Input } from '@streambus/protocol'
import type { Access } from '../security/access.ts'
import type { Session } from '../security/session.ts'

/** Expired: time was up before there was what was waited for. */
export type WaitResult = 'satisfied' | 'expired'

/** What a handler may know about the request besides its body. One fixed shape for all requests. */
export interface RequestContext {
  readonly apiVersion: number
  /** Empty when the client sent null. */
  readonly clientId: string
  readonly session: Session
  /** What the client may do. Every handler asks for what `rights.ts` says of its API. */
  readonly access: Access
  /**
   * Asked before so many partitions are created or deleted. False: the client has changed more than its quota allows,
   * and is told so. `isErrorKnown`: an older client is not refused; it waits when it has its answer.
   */
  mayChange(partitionCount: number, isErrorKnown: boolean): boolean
  /** The most bytes of records that the client's quota lets it have at once. */
  readonly fetchBytesMax: number
  /** Bytes of a response's records that may be read into memory now. The rest is read while the response is sent. */
  readonly bytesAtOnce: number
  /** Set by a handler that waited for something: whether it came, or time was up. */
  waitResult: WaitResult | null
  /**
   * The request has waited on purpose (long poll) since `handle` returned: that is no latency, what follows is. At most
   * once.
   */
  unpark(): void
  /** Makes the connection's later requests wait for this one, although the handler is pipelined. */
  holdBack(): void
  /** The connection ends when the answer has left. `detail` is for the log. */
  endConnection(detail: string): void
  /** `run` is called once, after the answer's bytes have left (or never will): pooled buffers go back then. */
  afterWrite(run: () => void): void
}

/** To a request that must not be answered (acks=0): what would have been said, for who watches the broker. */
export class Unanswered<Res> {
  readonly body: Res
  /** It failed: the end of its connection is the only sign that its client can notice. */
  readonly closesConnection: boolean

  constructor(body: Res, closesConnection: boolean) {
    this.body = body
    this.closesConnection = closesConnection
  }
}

/** An answer that its handler has encoded already, because that takes long. */
export class Encoded<Res> {
  readonly body: Res
  /** The body's bytes. */
  readonly chunks: readonly Buffer[]

  constructor(body: Res, chunks: readonly Buffer[]) {
    this.body = body
    this.chunks = chunks
  }
}

export type Answer<Res> = Res | Unanswered<Res> | Encoded<Res>

/**
 * One API. Byte slices inside `request` are valid only until `handle` returns or first awaits: the connection
 * reuses its read buffer. Whatever must live longer is copied by the handler.
 * A returned promise holds back later requests of the same connection unless `pipelined` is set.
 */
export interface Handler<Req, Res> {
  readonly api: ApiSchema<Req, Res>
  readonly pipelined?: boolean
  handle(request: Req, context: RequestContext): Answer<Input<Res>> | Promise<Answer<Input<Res>>>
}

/** Handlers of different messages side by side; each is called only with what its own codec decoded. */
export interface AnyHandler {
  readonly api: AnyApi
  readonly pipelined?: boolean
  handle(request: never, context: RequestContext): Answer<object> | Promise<Answer<object>>
}
