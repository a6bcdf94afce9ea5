// Requests JSON or text from a broker's admin port. Errors include a remedy.
import http from 'node:http'
import {
  type Address,
  type ClientLogin,
  type ClientSecurity,
  formatAddress,
  tlsError,
  tlsOptionsOf
} from '@streambus/wire-client'

export class UnreachableError extends Error {
  override readonly name = 'UnreachableError'
}

/** The admin port responded with HTTP 401. */
export class LoginRequiredError extends UnreachableError {}

/** An admin port's address and the credentials for it. */
export interface AdminAddress extends Address {
  /** True for HTTPS. If unset, an HTTPS port redirects the first request. */
  readonly isTls?: boolean
  /** Truststore and credentials, the same as for the broker's Kafka listeners. */
  readonly security?: ClientSecurity | null
}

/** Formats the admin port's URL for messages, such as `https://127.0.0.1:8080`. */
export function adminUrl(address: AdminAddress): string {
  return `${address.isTls === true ? 'https' : 'http'}://${formatAddress(address)}`
}

const BODY_BYTES_MAX = 16 * 1024 * 1024

/** GETs a JSON document, whatever the status code. Throws UnreachableError. */
export async function getJson(address: AdminAddress, path: string, timeoutMs: number): Promise<unknown> {
  return parse(await getText(address, path, timeoutMs), address, path)
}

function parse(text: string, address: AdminAddress, path: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    throw new UnreachableError(
      `${adminUrl(address)}${path} did not return JSON; check that this is the admin port (default: 8080)`
    )
  }
}

/** Like `getJson`, for plain text. */
export async function getText(address: AdminAddress, path: string, timeoutMs: number): Promise<string> {
  const { status, text } = await exchange(address, { path }, timeoutMs)
  if (status !== 401) return text
  const detail = address.security?.login
    ? 'this login is not listed there, or its password is wrong'
    : 'pass --command-config FILE, or -X sasl.username=… and -X sasl.password=…'
  throw new LoginRequiredError(
    `the admin port ${formatAddress(address)} requires a user listed in admin.users: ${detail}`
  )
}

export interface HttpRequest {
  readonly path: string
  /** Default: POST with a body, GET without. */
  readonly method?: 'GET' | 'POST' | 'PUT' | 'DELETE' | undefined
  /** Sent as JSON. */
  readonly body?: unknown
  readonly headers?: Readonly<Record<string, string>>
}

/** Sends a request, and returns the response's status code and JSON body. Throws UnreachableError. */
export async function requestJson(
  address: AdminAddress,
  httpRequest: HttpRequest,
  timeoutMs: number
): Promise<{ readonly status: number; readonly json: unknown }> {
  const { status, text } = await exchange(address, httpRequest, timeoutMs)
  return { status, json: parse(text, address, httpRequest.path) }
}

interface HttpResponse {
  readonly status: number
  readonly text: string
}

async function exchange(address: AdminAddress, httpRequest: HttpRequest, timeoutMs: number): Promise<HttpResponse> {
  const response = await sendRequest(address, httpRequest, timeoutMs)
  // An HTTPS port redirects plain HTTP, so users can omit the scheme.
  const isTlsNeeded = response.status === 307 && address.isTls !== true
  return isTlsNeeded ? sendRequest({ ...address, isTls: true }, httpRequest, timeoutMs) : response
}

async function sendRequest(address: AdminAddress, httpRequest: HttpRequest, timeoutMs: number): Promise<HttpResponse> {
  const { host, port, isTls = false, security = null } = address
  const { path, body } = httpRequest
  const headers = {
    ...authorizationOf(address),
    ...httpRequest.headers,
    ...(body === undefined ? {} : { 'Content-Type': 'application/json' })
  }
  const options = {
    host,
    port,
    path,
    headers,
    timeout: timeoutMs,
    agent: false,
    method: httpRequest.method ?? (body === undefined ? 'GET' : 'POST')
  }
  const tlsSettings = security?.tls ?? security?.adminTls ?? { checksHostName: true, checksCertificate: true }
  const { request: startRequest } = isTls ? (await import('node:https')).default : http
  return new Promise((resolve, reject) => {
    const request = startRequest(isTls ? { ...options, ...tlsOptionsOf(tlsSettings, host) } : options, response => {
      const chunks: Buffer[] = []
      let bytes = 0
      response.on('data', (chunk: Buffer) => {
        bytes += chunk.length
        if (bytes > BODY_BYTES_MAX) request.destroy(new Error('the response is too large'))
        else chunks.push(chunk)
      })
      response.on('end', () => {
        resolve({ status: response.statusCode ?? 0, text: Buffer.concat(chunks).toString('utf8') })
      })
    })
    request.on('timeout', () => request.destroy(new Error(`no response within ${timeoutMs} ms`)))
    request.on('error', (error: NodeJS.ErrnoException) => reject(adminError(address, error)))
    request.end(body === undefined ? undefined : JSON.stringify(body))
  })
}

/** Basic authentication for `admin.users`. The password is sent only over TLS or loopback. */
function authorizationOf({ host, isTls, security }: AdminAddress): Readonly<Record<string, string>> {
  const login: ClientLogin | null = security?.login ?? null
  if (login === null || login.mechanism === 'OAUTHBEARER' || (isTls !== true && !isLoopback(host))) return {}
  return { Authorization: `Basic ${Buffer.from(`${login.username}:${login.password}`).toString('base64')}` }
}

function adminError(address: AdminAddress, error: NodeJS.ErrnoException): UnreachableError {
  const endpoint = formatAddress(address)
  if (error.code === 'ECONNREFUSED') {
    return new UnreachableError(
      `no admin port listens on ${endpoint} (connection refused); set it with --admin HOST:PORT, or skip it with --admin none`
    )
  }
  if (address.isTls === true && /CERT|SSL|TLS|ISSUER|SELF_SIGNED|VERIFY/.test(error.code ?? '')) {
    return new UnreachableError(`admin port: ${tlsError(address, error).message}`)
  }
  // A Kafka listener closes the connection on an HTTP request, or sends a response that is not HTTP.
  if (error.code === 'ECONNRESET' || error.code?.startsWith('HPE_')) {
    return new UnreachableError(
      `${endpoint} does not speak HTTP: it may be the Kafka port (the default admin port is 8080)`
    )
  }
  return new UnreachableError(`the admin port ${endpoint} is unreachable: ${error.message}`)
}

export interface AdminRequest {
  readonly address: AdminAddress
  readonly timeoutMs: number
}

/** Throws UnreachableError. */
export async function getInCamelCase<Body>({ address, timeoutMs }: AdminRequest, path: string): Promise<Body> {
  return inCamelCase(await getJson(address, path, timeoutMs)) as Body
}

/** Converts the admin API's snake_case keys to camelCase, recursively. */
export function inCamelCase(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(inCamelCase)
  if (typeof value !== 'object' || value === null) return value
  const toCamelCase = (key: string): string => key.replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase())
  return Object.fromEntries(Object.entries(value).map(([key, field]) => [toCamelCase(key), inCamelCase(field)]))
}

/** Whether the host is a loopback name or address. */
export function isLoopback(host: string): boolean {
  const normalizedHost = host.toLowerCase().replace(/^::ffff:/, '')
  return normalizedHost === 'localhost' || normalizedHost === '::1' || /^127(\.\d{1,3}){3}$/.test(normalizedHost)
}
