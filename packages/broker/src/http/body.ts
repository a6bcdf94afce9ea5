// Reads the JSON body of an admin request, up to a size limit.
import type { IncomingMessage } from 'node:http'
import { type AdminResponse, failure } from './route.ts'

const BODY_BYTES_MAX = 64 * 1024

export type Body = { readonly value: unknown } | { readonly refusal: AdminResponse }

/**
 * Reads a JSON request body. Requiring the content type prevents CSRF: a cross-site page cannot send `application/json`
 * without a CORS preflight request, which this server rejects.
 */
export async function readJson(request: IncomingMessage): Promise<Body> {
  if (!/^application\/json\b/i.test(request.headers['content-type'] ?? '')) {
    return { refusal: failure(415, 'unsupported_media_type', 'send Content-Type: application/json') }
  }
  const bytes = await readLimited(request, BODY_BYTES_MAX)
  if (bytes === null) {
    return { refusal: failure(413, 'body_too_large', `the request body exceeds the limit of ${BODY_BYTES_MAX} bytes`) }
  }
  try {
    return { value: JSON.parse(bytes.toString('utf8')) as unknown }
  } catch {
    return { refusal: failure(400, 'invalid_json', 'the body is not valid JSON') }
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
