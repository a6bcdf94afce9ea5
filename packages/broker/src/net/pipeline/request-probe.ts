// Interface through which the pipeline reports each request, with its sizes and the times of its phases.
import type { WaitResult } from '../../handlers/handler.ts'
import type { ClientSoftware, Session } from '../../security/session.ts'

/**
 * One request on its way, as probes see it. Times are of the monotonic clock in ms; one object per request, filled in
 * as the request goes on, so nothing of it may be kept beyond `sent`.
 */
export interface RequestTrack {
  /** Has been checked: a handler for it exists. */
  readonly apiKey: number
  readonly apiVersion: number
  readonly correlationId: number
  readonly clientId: string
  /** Its `connectionId` and the correlation id name the request. */
  readonly session: Session
  /** Without the length field. */
  readonly requestBytes: number
  /** With it; 0 when there is no answer. */
  readonly responseBytes: number
  /** The read that completed its frame. */
  readonly arrivedMs: number
  /** Its turn came. Later than `arrivedMs` when an earlier request of the connection held it back. */
  readonly receivedMs: number
  /** The handler had done what it could do at once. */
  readonly handledMs: number
  /** The part between `handledMs` and `readyMs` that a long poll waited on purpose. */
  readonly parkedMs: number
  /** How the handler's wait ended, if it waited and reports it. */
  readonly waitResult: WaitResult | null
  /** The answer was ready. */
  readonly readyMs: number
  /** Whatever a probe keeps with the request; null at first. */
  note: object | null
}

/** Why a request got no further than its header. */
export type ParseErrorReason = 'malformed' | 'unknown-api' | 'unsupported-version'

/** Bytes between the end of a request and the end of its frame, which mean nothing. */
export interface Surplus {
  readonly api: string
  readonly byteCount: number
  /** Null: the client has not said what it is. */
  readonly software: ClientSoftware | null
}

/** What the pipeline reports, once per request. */
export interface RequestProbe {
  /** Comes before `started`, of the few requests that have some. */
  surplus(surplus: Surplus): void
  /** It will not be handled: the connection is closed, unless an ApiVersions request is newer than we are. */
  refused(reason: ParseErrorReason): void
  /** `request` is the decoded body; its bytes are there during the call only. */
  started(track: RequestTrack, request: object): void
  /** `answer` is what was encoded, or would have been: `responseBytes` is 0 when none was wanted (acks=0). */
  finished(request: RequestTrack, answer: object): void
  /** The handler threw; the connection is closed. */
  failed(track: RequestTrack): void
  /**
   * Follows `finished` when there was an answer and its socket has taken it: handed over at `flushedMs`, after the
   * earlier answers of its connection, and taken whole at `sentMs`.
   */
  sent(request: RequestTrack, flushedMs: number, sentMs: number): void
}

export const SILENT_REQUEST_PROBE: RequestProbe = {
  surplus() {},
  refused() {},
  started() {},
  finished() {},
  failed() {},
  sent() {}
}
