// Reads request bodies up to a size limit, and sends response bodies whole, streamed or gzipped.
import type { IncomingMessage, ServerResponse } from 'node:http'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { nextTurn } from '@streambus/base/timers'
import { type AdminResponse, failure } from './route.ts'

const BODY_BYTES_MAX = 64 * 1024

export type Body = { readonly value: unknown } | { readonly error: AdminResponse }

/**
 * Reads a JSON request body. Requiring the content type prevents CSRF: a cross-site page cannot send `application/json`
 * without a CORS preflight request, which this server rejects.
 */
export async function readJson(request: IncomingMessage): Promise<Body> {
  if (!/^application\/json\b/i.test(request.headers['content-type'] ?? '')) {
    return { error: failure(415, 'unsupported_media_type', 'send Content-Type: application/json') }
  }
  const bytes = await readLimited(request, BODY_BYTES_MAX)
  if (bytes === null) {
    return { error: failure(413, 'body_too_large', `the request body exceeds the limit of ${BODY_BYTES_MAX} bytes`) }
  }
  try {
    return { value: JSON.parse(bytes.toString('utf8')) as unknown }
  } catch {
    return { error: failure(400, 'invalid_json', 'the body is not valid JSON') }
  }
}

/** Resolves with null as soon as the body exceeds the limit. Rejects if the client disconnects. */
export function readLimited(request: IncomingMessage, bytesMax: number): Promise<Buffer | null> {
  const { promise, resolve, reject } = Promise.withResolvers<Buffer | null>()
  const chunks: Buffer[] = []
  let bytes = 0
  request.on('data', (chunk: Buffer) => {
    bytes += chunk.length
    if (bytes <= bytesMax) {
      chunks.push(chunk)
      return
    }
    request.pause()
    resolve(null)
  })
  request.once('end', () => resolve(Buffer.concat(chunks)))
  request.once('error', reject)
  return promise
}

/** The time limit for sending a streamed response, whose source may use much memory until the response ends. */
const STREAM_MS_MAX = 300_000

type BodyChunks = NonNullable<AdminResponse['pieces']>

export interface ResponseContext {
  readonly request: IncomingMessage
  readonly response: ServerResponse
  readonly correlationId: string
  /** The connection is closed after this response. */
  readonly closesConnection: boolean
}

/** Sends a response. Resolves with the body size when the socket has accepted it or the client has disconnected. */
export async function send(delivery: ResponseContext, result: AdminResponse): Promise<number> {
  const { request, response, correlationId, closesConnection } = delivery
  const { stream, text, pieces, status, contentType, headers = {} } = result
  response.statusCode = status
  response.setHeader('Content-Type', contentType)
  response.setHeader('Cache-Control', 'no-store')
  response.setHeader('X-Content-Type-Options', 'nosniff')
  response.setHeader('X-Correlation-ID', correlationId)
  for (const [name, value] of Object.entries(headers)) response.setHeader(name, value)
  // The connection cannot be reused if the request body was not fully read, or if the server is stopping.
  if (!request.complete || closesConnection) response.setHeader('Connection', 'close')
  if (stream !== undefined) return sendStream(response, stream)
  if (pieces !== undefined && request.method !== 'HEAD') return sendChunks(response, pieces)
  const bytes = pieces === undefined ? Buffer.byteLength(text) : lengthOf(pieces)
  response.setHeader('Content-Length', bytes)
  response.end(request.method === 'HEAD' ? undefined : text)
  return request.method === 'HEAD' ? 0 : bytes
}

async function sendChunks(response: ServerResponse, chunks: BodyChunks): Promise<number> {
  const bytes = lengthOf(chunks)
  response.setHeader('Content-Length', bytes)
  for (const [index, chunk] of chunks.entries()) {
    if (index > 0) await nextTurn()
    if (response.destroyed) break
    // Encode the chunk now. Otherwise the socket would later encode all buffered strings in one event loop turn.
    response.write(typeof chunk === 'string' ? Buffer.from(chunk) : chunk)
  }
  response.end()
  return bytes
}

function lengthOf(chunks: BodyChunks): number {
  return chunks.reduce<number>((bytes, chunk) => bytes + Buffer.byteLength(chunk), 0)
}

async function sendStream(response: ServerResponse, stream: AsyncIterable<Uint8Array | string>): Promise<number> {
  let bytes = 0
  async function* countBytes(): AsyncGenerator<Uint8Array | string> {
    for await (const part of stream) {
      bytes += Buffer.byteLength(part)
      yield part
    }
  }
  try {
    await pipeline(Readable.from(countBytes()), response, { signal: AbortSignal.timeout(STREAM_MS_MAX) })
  } catch {
    // The client disconnected or timed out, or the source failed. Omit the final HTTP chunk to signal the truncation.
    response.destroy()
  }
  return bytes
}

/** Maximum number of Accept-Encoding entries that are parsed. */
const CODINGS_MAX = 32

/** Whether an `Accept-Encoding` header allows gzip, by name or with `*`. */
export function acceptsGzip(acceptEncoding: string | undefined): boolean {
  let wildcardQuality = 0
  for (const coding of (acceptEncoding ?? '').split(',', CODINGS_MAX)) {
    const [name = '', ...parameters] = coding.split(';').map(part => part.trim().toLowerCase())
    const quality = Number(parameters.find(parameter => parameter.startsWith('q='))?.slice(2) ?? '1')
    if (name === 'gzip' || name === 'x-gzip') return quality > 0
    if (name === '*') wildcardQuality = quality
  }
  return wildcardQuality > 0
}

/** Compresses a text in the thread pool, once for all clients. At the fastest level, 4 MB become 0.4 MB in 30 ms. */
export class GzipCache {
  readonly #cache = new WeakMap<readonly string[], Promise<readonly Uint8Array[]>>()

  getOrCompress(chunks: readonly string[]): Promise<readonly Uint8Array[]> {
    let gzipChunks = this.#cache.get(chunks)
    if (gzipChunks === undefined) this.#cache.set(chunks, (gzipChunks = compress(chunks)))
    return gzipChunks
  }
}

async function compress(texts: readonly string[]): Promise<readonly Uint8Array[]> {
  // zlib is loaded on first use, which saves 2 ms at startup.
  const { constants, createGzip } = process.getBuiltinModule('node:zlib')
  const chunks: Uint8Array[] = []
  const gzip = createGzip({ level: constants.Z_BEST_SPEED })
  await pipeline(Readable.from(encodePerTurn(texts)), gzip, async function keep(source: AsyncIterable<Uint8Array>) {
    for await (const chunk of source) chunks.push(chunk)
  })
  return chunks
}

/** Encodes one chunk per event loop turn: 4 MB at once would block the loop for 10 ms. */
async function* encodePerTurn(chunks: readonly string[]): AsyncGenerator<Buffer> {
  for (const chunk of chunks) {
    yield Buffer.from(chunk)
    await nextTurn()
  }
}
