// Rejects the parts of a request that its route would not read. `Query` does the same for the query parameters.
import type { Clock } from '@streambus/base'
import { isEmptyBody } from '@streambus/base/route-input'
import type { IncomingMessage } from './host.ts'
import { quoted } from './http-error.ts'
import type { Responder } from './responder.ts'
import { invalid, type Route } from './routes.ts'

const EMPTY_BODY_BYTES_MAX = 16
/** The connection of a GET cannot be evicted, so a client without a login must not hold it by withholding a body. */
const GET_BODY_WAIT_MS = 500

/** Returns a promise if it must wait for the body. Throws or rejects with HttpError. */
export function checkBody(route: Route, responder: Responder, clock: Clock): Promise<void> | null {
  const { request } = responder
  const { 'content-length': length = '0', 'transfer-encoding': coding } = request.headers
  // Node decodes only the chunks, so the bytes of another coding would be stored as they are.
  if (coding !== undefined && coding.toLowerCase() !== 'chunked')
    throw invalid(`Transfer-Encoding is ${quoted(coding)}: must be chunked; name a compression in Content-Encoding`)
  if (route.hasBody === true || (coding === undefined && Number(length) === 0)) return null
  responder.allowBody()
  return receivesEmptyBody(request, clock).then(isEmpty => {
    if (isEmpty) return
    const { method, path, parameters } = route
    const remedy = parameters.length === 0 ? '' : `; put its parameters (${parameters.join(', ')}) into the URL's query`
    throw invalid(`${method} ${path} takes no body${remedy}`)
  })
}

function receivesEmptyBody(request: IncomingMessage, clock: Clock): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>()
  const timer = request.method === 'GET' ? clock.after(GET_BODY_WAIT_MS, () => resolve(false)) : null
  let text = ''
  const onData = (chunk: Buffer): void => {
    if (text.length + chunk.length > EMPTY_BODY_BYTES_MAX) resolve(false)
    else text += chunk.toString('latin1')
  }
  request.on('data', onData)
  request.once('end', () => resolve(isEmptyBody(text))).once('close', () => resolve(false))
  return promise.finally(() => timer?.cancel())
}
