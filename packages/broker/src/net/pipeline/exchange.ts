// Interface between connections and the pipeline: one request and its position in the response queue.
import type { MessagePart } from '@streambus/protocol'
import type { Session } from '../../security/session.ts'

/** The errors for which a connection is closed without a response. */
export type NetworkErrorReason =
  'reset' | 'frame-size' | 'malformed' | 'unsupported' | 'timeout' | 'write' | 'memory' | 'tls'

/** The reasons for closing a connection that do not count as network errors. */
export type NormalCloseReason = 'policy' | 'client' | 'idle' | 'shutdown'

/** Called once when a response has been written, unless the connection closed first. */
export interface SentListener {
  sent(flushedMs: number, sentMs: number): void
}

/** Identifies the request that caused a connection to be closed. */
export interface RequestIdentity {
  readonly api: string
  readonly correlationId: number
  readonly clientId: string
}

/**
 * A request's entry in its connection's response queue. The pipeline sets the response, and the connection sends it.
 */
export interface Exchange {
  /** Monotonic time of the read that completed the frame. */
  readonly arrivedMs: number
  /** How many response bytes this client is likely to read promptly. More should be streamed from a ByteSource. */
  readonly bytesAtOnce: number
  /** Set by the pipeline while the response is pending and later requests of this connection must not start. */
  holdsBack: boolean
  /** Runs once after the response is written or the connection has closed. Its buffers may then be reused. */
  afterWrite: (() => void) | null
  /** Set by the pipeline together with the response. */
  onSent: SentListener | null
  /** Mutes the connection because the client has exceeded a quota. Call it before `respond`. */
  throttle(durationMs: number): void
  /** Writes `parts` in order, without copying them. An empty list sends no response (acks=0). */
  respond(parts: readonly MessagePart[]): void
  /** Closes the connection without a response. The reason 'policy' does not count as a network error. */
  close(reason: NetworkErrorReason | 'policy', detail: string, request?: RequestIdentity): void
}

/** Passes a request to the pipeline. `frame` excludes the length field, and is valid only during the call. */
export type ExecuteRequest = (frame: Buffer, session: Session, exchange: Exchange) => void
