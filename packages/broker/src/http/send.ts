// Sends an admin response to the client, either whole or as a stream.
import type { IncomingMessage, ServerResponse } from 'node:http'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { nextTurn } from '@streambus/base/timers'
import type { AdminResponse } from './route.ts'

/** The time limit of a streamed response, whose source may hold much memory. */
const STREAM_MS_MAX = 300_000

type Pieces = NonNullable<AdminResponse['pieces']>

export interface Delivery {
  readonly request: IncomingMessage
  readonly response: ServerResponse
  readonly correlationId: string
  /** The connection is closed after this response. */
  readonly isLast: boolean
}

/** Sends a response. Resolves with the body size when the socket has accepted it or the client has disconnected. */
export async function send(delivery: Delivery, answer: AdminResponse): Promise<number> {
  const { request, response, correlationId, isLast } = delivery
  const { stream, text, pieces, status, contentType, headers = {} } = answer
  response.statusCode = status
  response.setHeader('Content-Type', contentType)
  response.setHeader('Cache-Control', 'no-store')
  response.setHeader('X-Content-Type-Options', 'nosniff')
  response.setHeader('X-Correlation-ID', correlationId)
  for (const [name, value] of Object.entries(headers)) response.setHeader(name, value)
  // The connection cannot be reused if the request body was not fully read, or if the server is stopping.
  if (!request.complete || isLast) response.setHeader('Connection', 'close')
  if (stream !== undefined) return sendStream(response, stream)
  if (pieces !== undefined && request.method !== 'HEAD') return sendPieces(response, pieces)
  const bytes = pieces === undefined ? Buffer.byteLength(text) : lengthOf(pieces)
  response.setHeader('Content-Length', bytes)
  response.end(request.method === 'HEAD' ? undefined : text)
  return request.method === 'HEAD' ? 0 : bytes
}

async function sendPieces(response: ServerResponse, pieces: Pieces): Promise<number> {
  const bytes = lengthOf(pieces)
  response.setHeader('Content-Length', bytes)
  for (const [at, piece] of pieces.entries()) {
    if (at > 0) await nextTurn()
    if (response.destroyed) break
    // Encode the piece now. Otherwise the socket would later encode all buffered strings in one turn.
    response.write(typeof piece === 'string' ? Buffer.from(piece) : piece)
  }
  response.end()
  return bytes
}

function lengthOf(pieces: Pieces): number {
  return pieces.reduce<number>((bytes, piece) => bytes + Buffer.byteLength(piece), 0)
}

async function sendStream(response: ServerResponse, stream: AsyncIterable<Uint8Array | string>): Promise<number> {
  let bytes = 0
  async function* counted(): AsyncGenerator<Uint8Array | string> {
    for await (const part of stream) {
      bytes += Buffer.byteLength(part)
      yield part
    }
  }
  try {
    await pipeline(Readable.from(counted()), response, { signal: AbortSignal.timeout(STREAM_MS_MAX) })
  } catch {
    // The client disconnected or timed out, or the source failed. The missing last chunk shows the truncation.
    response.destroy()
  }
  return bytes
}
