// Writes the response of one request, and disconnects clients that do not read theirs.
import type { GatewayHost, IncomingMessage, ServerResponse } from './host.ts'
import type { HttpError } from './http-error.ts'
import { STALL_MS_MAX, STALLED_BYTES_MAX } from './limits.ts'

export const JSON_TYPE = 'application/json'
export const V2_RESPONSE_TYPE = 'application/vnd.kafka.v2+json'
export const EVENT_STREAM_TYPE = 'text/event-stream'

/** Records must reach neither a cache nor, through a script or image element, a foreign page. */
const COMMON_HEADERS = {
  'Cache-Control': 'no-store',
  'X-Content-Type-Options': 'nosniff',
  'Cross-Origin-Resource-Policy': 'same-origin'
}
/** The socket's buffer takes a response of this size at once. */
const SMALL_RESPONSE_LENGTH = 16 * 1024
/** In UTF-8, below a socket's high-water mark, so such a write never needs a drain. */
const DIRECT_WRITE_LENGTH = 4 * 1024

/** The responses that wait for their clients to read them, oldest first. */
export class StalledResponses {
  readonly #host: Pick<GatewayHost, 'clock' | 'reporter'>
  readonly #bytesByResponse = new Map<ServerResponse, number>()
  #bytes = 0

  constructor(host: Pick<GatewayHost, 'clock' | 'reporter'>) {
    this.#host = host
  }

  /** Resolves when the socket has taken what was written, or the response has ended. */
  drained(response: ServerResponse): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    const { socket } = response.req
    const timer = this.#host.clock.after(STALL_MS_MAX, () => this.#disconnect(response))
    const onDone = (): void => {
      timer.cancel()
      response.off('drain', onDone).off('close', onDone)
      socket.off('close', onDone)
      this.#remove(response)
      resolve()
    }
    response.on('drain', onDone).on('close', onDone)
    // In Node 22, a pipelined response reports no close before it has the socket.
    socket.setMaxListeners(0).on('close', onDone)
    this.#bytesByResponse.set(response, response.writableLength)
    this.#bytes += response.writableLength
    for (const [oldest] of this.#bytesByResponse) {
      if (this.#bytes <= STALLED_BYTES_MAX) break
      this.#disconnect(oldest)
    }
    return promise
  }

  #remove(response: ServerResponse): void {
    this.#bytes -= this.#bytesByResponse.get(response) ?? 0
    this.#bytesByResponse.delete(response)
  }

  #disconnect(response: ServerResponse): void {
    this.#remove(response)
    this.#host.reporter.slowReaderDisconnected()
    response.req.socket.destroy()
  }
}

export class Responder {
  readonly request: IncomingMessage
  readonly response: ServerResponse
  readonly #stalled: StalledResponses
  /** Headers for whichever response is sent. */
  headers: Readonly<Record<string, string>> | null = null
  /** The status for the metrics. A stream's is that of its error, although it is sent as 200. */
  status = 200
  /** Whether the body is in one of Confluent's formats, whose clients expect Confluent's responses. */
  readonly isV2: boolean
  #hasWritten = false

  constructor(request: IncomingMessage, response: ServerResponse, stalled: StalledResponses) {
    this.request = request
    this.response = response
    this.#stalled = stalled
    this.isV2 = /^\s*application\/vnd\.kafka\b/i.test(request.headers['content-type'] ?? '')
  }

  get wantsStream(): boolean {
    return this.request.method === 'GET' && /\btext\/event-stream\b/i.test(this.request.headers.accept ?? '')
  }

  /** Whether the client has disconnected. */
  get isClosed(): boolean {
    return this.request.socket.destroyed
  }

  json(status: number, body: object, headers?: Readonly<Record<string, string>>): void {
    this.send(status, `${JSON.stringify(body)}\n`, headers)
  }

  send(status: number, json: string, headers?: Readonly<Record<string, string>>): void {
    const { request, response } = this
    this.status = status
    if (this.isClosed) return
    const fields: Record<string, string> = Object.assign({}, COMMON_HEADERS, this.headers, headers)
    if (status !== 204) {
      fields['Content-Type'] = this.isV2 ? V2_RESPONSE_TYPE : JSON_TYPE
      fields['Content-Length'] = String(Buffer.byteLength(json))
    }
    response.writeHead(status, fields)
    response.end(json)
    // Discard an unread body. Closing the connection instead would reset it, and most clients would miss the response.
    if (!request.complete) request.resume()
    if (json.length > SMALL_RESPONSE_LENGTH) void this.#stalled.drained(response)
  }

  /** Begins an event stream. It ends with its connection, because HTTP chunks would make each event slower to send. */
  beginStream(): void {
    this.response.useChunkedEncodingByDefault = false
    this.response.writeHead(200, {
      ...COMMON_HEADERS,
      ...this.headers,
      'Content-Type': EVENT_STREAM_TYPE,
      'X-Accel-Buffering': 'no',
      Connection: 'close'
    })
  }

  /** Writes events. Returns a promise if no more may be written until it resolves. */
  write(events: string): Promise<void> | null {
    const { response } = this
    const { socket } = response
    if (this.isClosed) return null
    // The response would defer the write, and the writes of thousands of readers would then survive a minor GC.
    const isDirect = this.#hasWritten && socket?.writableLength === 0 && events.length <= DIRECT_WRITE_LENGTH
    this.#hasWritten = true
    if (isDirect) socket.write(events)
    return isDirect || response.write(events) ? null : this.#stalled.drained(response)
  }

  fail(error: HttpError): void {
    const { code, status, message, details, isRetriable, retryMs } = error
    const body = { error: code, ...(this.isV2 && { error_code: error.v2Code }), message, ...details.fields }
    // An EventSource never reconnects after an error status, but does after a stream that ends.
    if (this.wantsStream && isRetriable && !this.response.headersSent) this.beginStream()
    if (!this.response.headersSent) {
      const retryAfter = isRetriable && { 'Retry-After': String(Math.ceil(retryMs / 1000)) }
      return this.json(status, body, { ...details.headers, ...retryAfter })
    }
    this.status = status
    if (this.isClosed) return
    const name = isRetriable ? 'unavailable' : 'failure'
    this.response.end(`retry: ${Math.ceil(retryMs)}\nevent: ${name}\ndata: ${JSON.stringify(body)}\n\n`)
  }
}
