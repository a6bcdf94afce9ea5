// Reads and checks the input of requests, and sends response bodies whole, streamed or gzipped.
import type { IncomingMessage, ServerResponse } from 'node:http'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import type { MemoryBudget } from '@streambus/base/budget'
import { inputProblem } from '@streambus/base/route-input'
import { nextTurn } from '@streambus/base/timers'
import { type AdminResponse, failure, type Route } from './route.ts'

const BODY_BYTES_MAX = 64 * 1024
const COMPRESSION = /\b(gzip|deflate|br|zstd|compress)\b/i

export type Body = { readonly value: unknown } | { readonly error: AdminResponse }

interface BodyOptions {
  /** Builds an error response in the API's format. */
  readonly failure: typeof failure
  /** For an API that takes more than the usual size. */
  readonly budget?: MemoryBudget
}

/** Reads the body of any request of the admin port. Rejects on a disconnect. */
export async function readText(
  request: IncomingMessage,
  bytesMax: number,
  api: BodyOptions = { failure }
): Promise<string | AdminResponse> {
  const { 'content-length': length = 0, 'content-encoding': encoding, 'transfer-encoding': coding } = request.headers
  if (coding === undefined && Number(length) === 0) return ''
  const bytes = await readLimited(request, bytesMax, api.budget)
  if (bytes === 'no memory') return api.failure(503, 'too_many_requests', 'other requests use all memory; try again')
  if (bytes === 'too large')
    return api.failure(413, 'body_too_large', `the request body exceeds the limit of ${bytesMax} bytes`)
  if (bytes.length > 0 && COMPRESSION.test(`${encoding} ${coding}`))
    return api.failure(415, 'unsupported_media_type', 'send the body without compression')
  return bytes.toString('utf8')
}

/**
 * Reads a route's JSON body, and rejects the input that the route does not declare. Requiring the content type prevents
 * CSRF: a cross-site page cannot send `application/json` without a CORS preflight request, which this server rejects.
 */
export async function readInput(request: IncomingMessage, route: Route, query: URLSearchParams): Promise<Body> {
  const { method, input = {}, inputErrors } = route
  if (input === 'unchecked') return { value: undefined }
  if (method !== 'GET' && !/^application\/json\b/i.test(request.headers['content-type'] ?? ''))
    return { error: failure(415, 'unsupported_media_type', 'send Content-Type: application/json') }
  const body = await readText(request, BODY_BYTES_MAX)
  if (typeof body !== 'string') return { error: body }
  let value: unknown
  try {
    if (method !== 'GET') value = JSON.parse(body)
  } catch {
    return { error: failure(400, 'invalid_json', 'the body is not valid JSON') }
  }
  const problem = inputProblem(input, { query, body })
  if (problem === null) return { value }
  return { error: (inputErrors?.[problem.part] ?? INPUT_ERRORS[problem.part])(problem.message) }
}

const INPUT_ERRORS: Required<NonNullable<Route['inputErrors']>> = {
  query: message => failure(400, 'invalid_parameter', message),
  body: message => failure(400, 'unexpected_body', message)
}

type Received = Buffer | 'too large' | 'no memory'

/** Bytes beyond the usual size are charged while the body arrives. Rejects if the client disconnects. */
function readLimited(request: IncomingMessage, bytesMax: number, budget?: MemoryBudget): Promise<Received> {
  const { promise, resolve, reject } = Promise.withResolvers<Received>()
  const chunks: Buffer[] = []
  let bytes = 0
  let chargedBytes = 0
  const stop = (reason: Received): void => {
    request.off('data', onData).pause()
    resolve(reason)
  }
  const onData = (chunk: Buffer): void => {
    bytes += chunk.length
    if (bytes > bytesMax) return stop('too large')
    if (bytes > BODY_BYTES_MAX) {
      if (budget?.tryTake(chunk.length, chargedBytes) === false) return stop('no memory')
      chargedBytes += chunk.length
    }
    chunks.push(chunk)
  }
  if (request.destroyed) reject(request.errored)
  request.on('data', onData).once('error', reject)
  request.once('end', () => resolve(Buffer.concat(chunks)))
  return promise.finally(() => budget?.release(chargedBytes))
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
