// Handles connections to an HTTP port that do not send valid HTTP, such as Kafka clients on the wrong port.
import type { Duplex } from 'node:stream'
import type { Prng } from '@streambus/base'
import { clientText } from '../observability/logs/log.ts'
import type { Telemetry } from '../observability/telemetry.ts'
import { correlationId, failure } from './route.ts'

/** The error of Node's `clientError` event. */
interface ClientError extends Error {
  readonly code?: string
  readonly rawPacket?: Buffer
}

const STATUS_LINES: ReadonlyMap<string, readonly [number, string]> = new Map([
  ['HPE_HEADER_OVERFLOW', [431, 'Request Header Fields Too Large']],
  ['ERR_HTTP_REQUEST_TIMEOUT', [408, 'Request Timeout']]
])

/** How long the socket stays open so that the client can receive the response. */
const LINGER_MS = 500

type ClientErrorsOptions = Telemetry & {
  readonly title?: string
  readonly prng: Prng
  readonly kafkaAddress: () => string
}

/** Responds to invalid HTTP. Kafka and TLS clients are detected, so that the log can explain their mistake. */
export class ClientErrors {
  readonly #options: ClientErrorsOptions

  constructor(options: ClientErrorsOptions) {
    this.#options = options
  }

  handle(error: ClientError, socket: Duplex): void {
    const { metrics, prng, clock, kafkaAddress } = this.#options
    const protocol = error.rawPacket === undefined ? 'unknown' : detectProtocol(error.rawPacket)
    if (protocol !== 'unknown') this.#report(protocol, socket)
    if (protocol === 'tls' || error.code === 'ECONNRESET' || !socket.writable) {
      socket.destroy()
      return
    }
    const [status, reasonPhrase] = STATUS_LINES.get(error.code ?? '') ?? [400, 'Bad Request']
    metrics.cells.httpRequests.child('other', 'unmatched', String(status)).add(1)
    // Kafka clients get this response too: our client and librdkafka then report that this is an HTTP port.
    const hint = `this port speaks HTTP/1.1; GET / lists what it serves; Kafka clients connect to ${kafkaAddress()}`
    const { contentType, text } = failure(status, 'bad_request', hint)
    const headerLines = [
      `HTTP/1.1 ${status} ${reasonPhrase}`,
      `Content-Type: ${contentType}`,
      `Content-Length: ${Buffer.byteLength(text)}`,
      `X-Correlation-ID: ${correlationId(undefined, prng)}`,
      'Connection: close'
    ]
    socket.end(`${headerLines.join('\r\n')}\r\n\r\n${text}`)
    // Destroy the socket in case the client keeps it half open, but later: a TCP reset could discard the response.
    const timer = clock.after(LINGER_MS, () => socket.destroy())
    socket.once('close', () => timer.cancel())
  }

  #report(protocol: 'kafka' | 'tls', socket: Duplex): void {
    const { log, repeated, kafkaAddress, title = 'admin port' } = this.#options
    const host = 'remoteAddress' in socket ? clientText(String(socket.remoteAddress)) : 'unknown'
    const message =
      protocol === 'kafka'
        ? `a Kafka client connected to the ${title}; Kafka clients connect to ${kafkaAddress()}`
        : `a TLS client connected to the ${title}, which speaks plain HTTP`
    const fields = { event: 'wrong_port', protocol, client_host: host }
    repeated.remind(`admin-${protocol} ${host}`, { log, level: 'warn', message, fields })
  }
}

const FRAME_BYTES_MIN = 8
const FRAME_BYTES_MAX = 100 * 1024 * 1024
const API_KEY_MAX = 100
const API_VERSION_MAX = 30

/** Guesses the protocol of bytes that are not HTTP, because clients are often pointed at the wrong port. */
export function detectProtocol(firstBytes: Buffer): 'kafka' | 'tls' | 'unknown' {
  if (firstBytes.length >= 3 && firstBytes[0] === 0x16 && firstBytes[1] === 0x03) return 'tls'
  if (firstBytes.length < FRAME_BYTES_MIN) return 'unknown'
  const frameBytes = firstBytes.readInt32BE(0)
  const apiKey = firstBytes.readInt16BE(4)
  const apiVersion = firstBytes.readInt16BE(6)
  const hasValidLength = frameBytes >= FRAME_BYTES_MIN && frameBytes <= FRAME_BYTES_MAX
  const hasValidHeader = apiKey >= 0 && apiKey <= API_KEY_MAX && apiVersion >= 0 && apiVersion <= API_VERSION_MAX
  return hasValidLength && hasValidHeader ? 'kafka' : 'unknown'
}
