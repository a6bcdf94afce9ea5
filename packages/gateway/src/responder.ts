// Writes the response of one request: a JSON document, an event stream or an error.
import { freeBuffer } from '@streambus/base'
import type { IncomingMessage, ServerResponse } from './host.ts'
import type { HttpError } from './http-error.ts'
import { type Output, Sender } from './sender.ts'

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

export class Responder {
  readonly request: IncomingMessage
  readonly response: ServerResponse
  readonly output: Output
  /** Headers for whichever response is sent. */
  headers: Readonly<Record<string, string>> | null = null
  /** The status for the metrics. A stream's is that of its error, although it is sent as 200. */
  status = 200
  /** Whether the body is in one of Confluent's formats, whose clients expect Confluent's responses. */
  readonly isV2: boolean
  #sender: Sender | null = null
  #isBodyAllowed = false
  #sending: Promise<void> | null = null

  constructor(request: IncomingMessage, response: ServerResponse, output: Output) {
    this.request = request
    this.response = response
    this.output = output
    this.isV2 = /^\s*application\/vnd\.kafka\b/i.test(request.headers['content-type'] ?? '')
  }

  get wantsStream(): boolean {
    return this.request.method === 'GET' && /\btext\/event-stream\b/i.test(this.request.headers.accept ?? '')
  }

  /** Whether the client has disconnected. */
  get isClosed(): boolean {
    return this.request.socket.destroyed
  }

  /** Collects a large body, or the next events of a stream. */
  get sender(): Sender {
    return (this.#sender ??= new Sender(this.output, this.response))
  }

  /** Call before reading the body. A client that has asked with `Expect: 100-continue` sends it only then. */
  allowBody(): void {
    const { headers, httpVersion } = this.request
    if (headers.expect !== undefined && httpVersion === '1.1') this.response.writeContinue()
    this.#isBodyAllowed = true
  }

  json(status: number, body: object, headers?: Readonly<Record<string, string>>): void {
    this.send(status, `${JSON.stringify(body)}\n`, headers)
  }

  send(status: number, json: string, headers?: Readonly<Record<string, string>>): void {
    if (json.length <= SMALL_RESPONSE_LENGTH) {
      if (this.#writeHead(status, Buffer.byteLength(json), headers)) this.#end(json)
      return
    }
    this.sender.takesTurns = false
    this.sender.add(json)
    this.sendCollected(status, headers)
  }

  /** Closing a connection while its body arrives would reset it, and most clients would miss the response. */
  #end(json: string): void {
    const { request, response } = this
    const isBodyArriving = !request.complete && (this.#isBodyAllowed || request.headers.expect === undefined)
    if (!isBodyArriving || response.shouldKeepAlive) return void response.end(json)
    response.write(json)
    request.once('end', () => response.end())
  }

  /** Sends what the sender has collected as the body. */
  sendCollected(status: number, headers?: Readonly<Record<string, string>>): void {
    const { sender, response } = this
    if (!this.#writeHead(status, sender.byteLength, headers)) return sender.discard()
    this.#sending = Promise.resolve(sender.flush()).then(() => void response.end())
  }

  /** Returns false if the client has disconnected. */
  #writeHead(status: number, bodyBytes: number, headers?: Readonly<Record<string, string>>): boolean {
    const { request, response } = this
    this.status = status
    if (this.isClosed) return false
    const fields: Record<string, string> = Object.assign({}, COMMON_HEADERS, this.headers, headers)
    if (status !== 204) {
      fields['Content-Type'] = this.isV2 ? V2_RESPONSE_TYPE : JSON_TYPE
      fields['Content-Length'] = String(bodyBytes)
    }
    response.writeHead(status, fields)
    // Discard an unread body.
    if (!request.complete) request.on('data', freeBuffer).resume()
    return true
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

  /** Call last. Returns a promise while a large body is being sent. */
  finish(): Promise<void> | null {
    if (this.#sending === null) this.#sender?.discard()
    return this.#sending
  }

  fail(error: HttpError): void {
    const { code, status, message, details, isRetriable, retryMs } = error
    this.#sender?.discard()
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
