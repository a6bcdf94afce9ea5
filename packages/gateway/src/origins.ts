// Keeps foreign web pages out: a browser would otherwise let any page use a gateway in its user's network.
import type { GatewayHost, IncomingMessage } from './host.ts'
import { HttpError, quoted } from './http-error.ts'

/** Hosts that cannot be registered in the public DNS: IP addresses, names without a dot, and private suffixes. */
const PRIVATE_HOST = /^([\d.]+|\[.*\]|[^.]+|.*\.(localhost|local|internal|svc))\.?$/

/** Returns the CORS headers for the response. Throws HttpError if a foreign page may have sent the request. */
export function checkOrigin(host: GatewayHost, request: IncomingMessage): Record<string, string> | null {
  const { origin, host: hostHeader = '' } = request.headers
  const deny = (reason: string, remedy: string): HttpError => {
    host.reporter.denied(request, 'origin', reason)
    return new HttpError('origin_not_allowed', `${reason}; ${remedy}`)
  }
  // With DNS rebinding, a page reaches this port under its own name. A login or a certificate would stop it.
  if (!host.isLoginRequired() && !('encrypted' in request.socket) && !isKnownHost(host, hostHeader)) {
    const remedy = 'if it is yours, add it to http.allowed.origins with http:// before it'
    throw deny(`the host name ${quoted(hostHeader)} is unknown`, remedy)
  }
  if (origin === undefined) return null
  if (!host.allowedOrigins().some(allowed => URL.parse(allowed)?.origin === origin && origin !== 'null'))
    throw deny(`the origin ${quoted(origin)} is not allowed`, 'add it to http.allowed.origins')
  return {
    'Access-Control-Allow-Origin': origin,
    'Access-Control-Allow-Credentials': 'true',
    'Access-Control-Expose-Headers': 'Retry-After'
  }
}

function isKnownHost(host: GatewayHost, hostHeader: string): boolean {
  const name = hostHeader.replace(/:\d*$/, '').toLowerCase()
  if (name === '' || PRIVATE_HOST.test(name) || host.ownHosts.includes(name)) return true
  return host.allowedOrigins().some(allowed => URL.parse(allowed)?.hostname === name)
}

/** The further headers for a CORS preflight request, whose origin is checked. */
export function preflightHeaders({ headers }: IncomingMessage): Record<string, string> {
  return {
    'Access-Control-Allow-Methods': 'GET, POST',
    'Access-Control-Allow-Headers': headers['access-control-request-headers'] ?? '',
    'Access-Control-Max-Age': '600'
  }
}
