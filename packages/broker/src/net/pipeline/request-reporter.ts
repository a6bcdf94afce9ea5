// Interface through which the pipeline reports each request, with its sizes and the times of its phases.
import type { WaitResult } from '../../handlers/handler.ts'
import type { ClientSoftware, Session } from '../../security/session.ts'

/** The sizes and monotonic timestamps of one request, filled in as it advances. Do not keep it after `sent`. */
export interface TrackedRequest {
  /** Always the key of a supported API. */
  readonly apiKey: number
  readonly apiVersion: number
  readonly correlationId: number
  readonly clientId: string
  /** The session's `connectionId` and the correlation id identify the request. */
  readonly session: Session
  /** The request size, excluding the length field. */
  readonly requestBytes: number
  /** The response size, including the length field; 0 if there is no response. */
  readonly responseBytes: number
  /** When the socket read completed the request's frame. */
  readonly arrivedMs: number
  /** When processing began. It is later than `arrivedMs` if an earlier request of the connection blocked this one. */
  readonly receivedMs: number
  /** When the synchronous part of the handler returned. */
  readonly handledMs: number
  /** The time between `handledMs` and `readyMs` that was spent in a long poll. */
  readonly parkedMs: number
  /** How the handler's wait ended, if it waited and reports it. */
  readonly waitResult: WaitResult | null
  /** When the response was encoded. */
  readonly readyMs: number
  /** State that a RequestReporter implementation keeps between its calls for this request; initially null. */
  note: object | null
}

/** Why a request was rejected before it reached a handler. */
export type ParseErrorReason = 'malformed' | 'unknown-api' | 'unsupported-version'

/** Ignored bytes between the end of a request and the end of its frame. */
export interface TrailingBytes {
  readonly api: string
  readonly byteCount: number
  /** Null if the client has not reported its software. */
  readonly software: ClientSoftware | null
}

/** What the pipeline reports, once per request. */
export interface RequestReporter {
  /** Called before `started` if the request has trailing bytes. */
  trailingBytes(trailing: TrailingBytes): void
  /** The request is not handled. Its connection is closed, unless it is an ApiVersions request of a newer version. */
  rejected(reason: ParseErrorReason): void
  /** `request` is the decoded body, whose buffers are valid only during the call. */
  started(track: TrackedRequest, request: object): void
  /** The handler has returned `response`. With acks=0 it is not sent, and `responseBytes` is 0. */
  finished(request: TrackedRequest, response: object): void
  /** The handler threw; the connection is closed. */
  failed(track: TrackedRequest): void
  /** Follows `finished` once the response is written. The write began at `flushedMs`, and completed at `sentMs`. */
  sent(request: TrackedRequest, flushedMs: number, sentMs: number): void
}

export const SILENT_REQUEST_REPORTER: RequestReporter = {
  trailingBytes() {},
  rejected() {},
  started() {},
  finished() {},
  failed() {},
  sent() {}
}
