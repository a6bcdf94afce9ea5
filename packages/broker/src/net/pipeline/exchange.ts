// Interface between connections and the pipeline: one request and its slot in the response order.
import type { MessagePart } from '@streambus/protocol'
import type { Session } from '../../security/session.ts'

/** Why a connection was ended without an answer. */
export type NetworkErrorReason =
  | 'reset'
  | 'frame-size'
  | 'malformed'
  | 'unsupported'
  | 'timeout'
  | 'write'
  | 'memory'
  | 'tls'

/** An orderly end of a connection, which counts as no network error. */
export type OrderlyEnd = 'policy' | 'client' | 'idle' | 'shutdown'

/** Told once when the socket has taken an answer, unless the connection broke first. */
export interface SentListener {
  sent(flushedMs: number, sentMs: number): void
}

/** Whose fault the end of a connection was. */
export interface RequestName {
  readonly api: string
  readonly correlationId: number
  readonly clientId: string
}

/**
 * One request's place in the order of answers. The pipeline answers it; the connection sends answers in order of
 * arrival.
 */
export interface Exchange {
  /** Monotonic time of the read that completed the frame. */
  readonly arrivedMs: number
  /** How much of an answer this client is likely to take at once: what is larger had better be a source. */
  readonly bytesAtOnce: number
  /** Set by the pipeline while the answer is pending and later requests of this connection must not start. */
  holdsBack: boolean
  /** Runs once after the bytes have left for the socket or the connection is gone: buffers may be reused then. */
  afterWrite: (() => void) | null
  /** Set by the pipeline with the answer. */
  onSent: SentListener | null
  /** The client has used more than it may: nothing more is read from it for a while. Before `respond`. */
  throttle(durationMs: number): void
  /** `parts` are written one after the other, uncopied. Empty: the request has no answer (acks=0). */
  respond(parts: readonly MessagePart[]): void
  /** Ends the connection without an answer. 'policy' is an ordinary end and counts as no network error. */
  close(reason: NetworkErrorReason | 'policy', detail: string, request?: RequestName): void
}

/** What the network layer does with a request. `frame` has no length in front and is valid only during the call. */
export type Execute = (frame: Buffer, session: Session, exchange: Exchange) => void
