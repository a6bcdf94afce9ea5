// Decodes the requests and responses of one proxied connection and counts them.
import {
  type AnyApi,
  apiByKey,
  DecodeError,
  decodeRequestHeader,
  decodeResponse,
  FRAME_LENGTH_BYTES,
  FrameError,
  Framer,
  isApiVersionsAboveMax,
  type ProduceRequest,
  type RequestHeader,
  WireReader
} from '@streambus/protocol'
import type { SentRecords } from './produce-tally.ts'
import type { RejectionReason, WireTally } from './wire-tally.ts'

/** The proxy does not limit the size of responses. */
const RESPONSE_BYTES_MAX = 0x7fffffff

interface Pending {
  readonly api: AnyApi
  readonly header: RequestHeader
  /** The request data needed to count the response. Undefined for a rejected request, which is not counted. */
  readonly note: unknown
  readonly isCounted: boolean
}

/** The side that closed the connection first, or `reset` if the client reset it. */
export type EndedBy = 'client' | 'broker' | 'reset'

export class WireConnection {
  readonly #tally: WireTally
  readonly #fromClient: Framer
  readonly #fromBroker = new Framer(RESPONSE_BYTES_MAX)
  readonly #pending: Pending[] = []
  /** Only the way in which the connection closes shows whether the last of these was accepted. */
  #acksZeroRequests: SentRecords[] = []
  /** Why the broker will close the connection. Once it is set, further requests are ignored. */
  #error: string | null = null
  #isEnded = false

  /** `frameBytesMax`: the broker's `socket.request.max.bytes`. */
  constructor(tally: WireTally, frameBytesMax: number) {
    this.#tally = tally
    this.#fromClient = new Framer(frameBytesMax)
    tally.connectionsOpened++
  }

  /** Whether no request is in flight or partly received. */
  get isSettled(): boolean {
    return this.#pending.length === 0 && this.#acksZeroRequests.length === 0 && this.#fromClient.pendingBytes === 0
  }

  clientSent(chunk: Buffer): void {
    this.#tally.bytesIn += chunk.length
    if (this.#error !== null) return
    try {
      for (const frame of this.#fromClient.push(chunk)) if (this.#error === null) this.#onRequest(frame)
    } catch (error) {
      if (!(error instanceof FrameError)) throw error
      this.#error = 'frame_size'
    }
  }

  brokerSent(chunk: Buffer): void {
    this.#tally.bytesOut += chunk.length
    for (const frame of this.#fromBroker.push(chunk)) this.#onResponse(frame)
  }

  /** Call this when the connection can carry no more bytes. */
  ended(by: EndedBy): void {
    if (this.#isEnded) return
    this.#isEnded = true
    const reason = this.#error ?? (by === 'broker' ? 'policy' : by)
    this.#tally.connectionsEnded.add(1, reason)
    const last = reason === 'policy' ? this.#acksZeroRequests.pop() : undefined
    for (const sent of this.#acksZeroRequests) this.#tally.produced.wantedNoAnswer(sent, false)
    if (last !== undefined) this.#tally.produced.wantedNoAnswer(last, true)
    this.#acksZeroRequests = []
    const { length } = this.#pending
    if (length > 0) this.#tally.problems.push(`a connection that ended (${reason}) was owed ${length} answers`)
  }

  #onRequest(frame: Buffer): void {
    this.#tally.framesIn++
    try {
      const reader = new WireReader(frame)
      const header = decodeRequestHeader(reader)
      const api = apiByKey(header.apiKey)
      if (api === undefined) return this.#countRejected('unknown_api')
      const { min, max } = api.accepted
      if (isApiVersionsAboveMax(header)) return this.#countRejected('unsupported_version', { api, header })
      if (header.apiVersion < min || header.apiVersion > max) return this.#countRejected('unsupported_version')
      const body = api.request.decode(reader, header.apiVersion)
      if (reader.remaining > 0) this.#tally.withTrailingBytes.add(1, api.name)
      const note = this.#tally.request(api, header.apiVersion, body, frame.length)
      if (api.name === 'Produce' && (body as ProduceRequest).acks === 0)
        this.#acksZeroRequests.push(note as SentRecords)
      else this.#pending.push({ api, header, note, isCounted: true })
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.#countRejected('malformed')
    }
  }

  /** Only ApiVersions gets a `fallback` response, so that a newer client can retry at a lower version (KIP-511). */
  #countRejected(reason: RejectionReason, fallback?: Pick<Pending, 'api' | 'header'>): void {
    this.#tally.refused.add(1, reason)
    if (fallback !== undefined) this.#pending.push({ ...fallback, note: undefined, isCounted: false })
    else this.#error = reason === 'malformed' ? 'malformed' : 'unsupported'
  }

  #onResponse(frame: Buffer): void {
    this.#tally.framesOut++
    const pending = this.#pending.shift()
    if (pending === undefined) {
      this.#tally.problems.push(`an answer of ${frame.length} bytes that nobody had asked for`)
      return
    }
    const { api, header, note, isCounted } = pending
    if (frame.readInt32BE(0) !== header.correlationId) {
      this.#tally.problems.push(`${api.name}: the answer to ${header.correlationId} came out of order`)
    }
    if (!isCounted) return
    try {
      const { body } = decodeResponse(api, header.apiVersion, frame)
      this.#tally.answer(api, note, body, frame.length + FRAME_LENGTH_BYTES)
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.#tally.problems.push(`${api.name} v${header.apiVersion}: the answer cannot be read: ${error.message}`)
    }
  }
}
