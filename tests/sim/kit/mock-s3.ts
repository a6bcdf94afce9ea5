// A small S3 server on loopback, whose responses a test can replace with the quirks and faults of real ones.
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import http from 'node:http'
import https from 'node:https'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'

export const MOCK_KEYS = { AWS_ACCESS_KEY_ID: 'mock-access-key', AWS_SECRET_ACCESS_KEY: 'mock-secret-key' }
const PAGE_KEYS = 7
const WRITER = 'x-amz-meta-streambus-writer'
const SSE = 'x-amz-server-side-encryption'

export interface MockRequest {
  readonly operation: 'put' | 'get' | 'list' | 'delete' | 'other'
  /** The object key, without the bucket name. */
  readonly key: string
  readonly query: URLSearchParams
  readonly headers: http.IncomingHttpHeaders
  readonly body: Buffer
  /** Identifies the connection. */
  readonly clientPort: number | undefined
}

export interface MockResponse {
  readonly status: number
  readonly headers?: http.OutgoingHttpHeaders
  readonly body?: string | Buffer
}

export function s3Error(status: number, code: string, message = '', more = ''): MockResponse {
  return {
    status,
    body: `<?xml version="1.0"?><Error><Code>${code}</Code><Message>${message}</Message>${more}</Error>`
  }
}

export class MockS3 {
  readonly objects = new Map<string, { readonly bytes: Buffer; readonly writer: string }>()
  readonly requests: MockRequest[] = []
  /** Overrides a response. Return undefined for the default response, or null after handling `raw` directly. */
  intercept: (request: MockRequest, raw: http.ServerResponse) => MockResponse | null | undefined = () => undefined
  endpoint = ''
  #server: http.Server | undefined

  async start(tls?: https.ServerOptions): Promise<this> {
    const listener: http.RequestListener = (request, response) => void this.#serve(request, response).catch(() => {})
    const server = tls === undefined ? http.createServer(listener) : https.createServer(tls, listener)
    this.#server = server
    await once(server.listen(0, '127.0.0.1'), 'listening')
    this.endpoint = `${tls === undefined ? 'http' : 'https'}://127.0.0.1:${(server.address() as AddressInfo).port}`
    return this
  }

  url(prefix: string): string {
    return `s3://bucket/${prefix}?endpoint=${this.endpoint}`
  }

  stop(): void {
    this.#server?.close().closeAllConnections()
  }

  /** Executes the request as S3 does. */
  respond(request: MockRequest): MockResponse {
    if (request.operation === 'put') return this.#put(request)
    if (request.operation === 'get') return this.#get(request)
    if (request.operation === 'list') return this.#list(request.query)
    if (request.operation === 'other') return s3Error(501, 'NotImplemented')
    this.objects.delete(request.key)
    return { status: 204 }
  }

  async #serve(incoming: http.IncomingMessage, raw: http.ServerResponse): Promise<void> {
    const { pathname, searchParams: query } = new URL(incoming.url ?? '', this.endpoint)
    const method = incoming.method?.toLowerCase()
    const operation = method === 'put' || method === 'get' || method === 'delete' ? method : 'other'
    const request: MockRequest = {
      operation: query.has('list-type') ? 'list' : operation,
      key: decodeURIComponent(pathname).replace(/^\/(bucket\/?)?/, ''),
      query,
      headers: incoming.headers,
      body: await buffer(incoming),
      clientPort: incoming.socket.remotePort
    }
    this.requests.push(request)
    const replaced = this.intercept(request, raw)
    if (replaced === null) return
    const { status, headers, body = '' } = replaced ?? this.respond(request)
    raw.writeHead(status, { 'content-length': Buffer.byteLength(body), ...headers }).end(body)
  }

  #put({ key, headers, body }: MockRequest): MockResponse {
    if (headers['content-md5'] !== createHash('md5').update(body).digest('base64')) return s3Error(400, 'BadDigest')
    if (headers['if-none-match'] === '*' && this.objects.has(key)) return s3Error(412, 'PreconditionFailed')
    this.objects.set(key, { bytes: body, writer: String(headers[WRITER]) })
    return { status: 200, headers: { etag: '"etag"', ...(headers[SSE] && { [SSE]: headers[SSE] }) } }
  }

  #get({ key, headers: { range } }: MockRequest): MockResponse {
    const object = this.objects.get(key)
    if (object === undefined) return s3Error(404, 'NoSuchKey')
    const { bytes, writer } = object
    if (range === undefined) return { status: 200, headers: { [WRITER]: writer }, body: bytes }
    const [first = 0, last = 0] = range.slice('bytes='.length).split('-').map(Number)
    if (first >= bytes.length) return s3Error(416, 'InvalidRange')
    const body = bytes.subarray(first, last + 1)
    const sent = `bytes ${first}-${first + body.length - 1}/${bytes.length}`
    return { status: 206, headers: { [WRITER]: writer, 'content-range': sent }, body }
  }

  #list(query: URLSearchParams): MockResponse {
    const after = Buffer.from(query.get('continuation-token') ?? '', 'base64').toString()
    const keys = [...this.objects.keys()].filter(key => key.startsWith(query.get('prefix') ?? '') && key > after).sort()
    const page = keys.slice(0, Number(query.get('max-keys') ?? PAGE_KEYS))
    const contents = page.map(key => {
      const escaped = key.replaceAll('&', '&amp;').replaceAll("'", '&#39;')
      return `<Contents><Key>${escaped}</Key><Size>${this.objects.get(key)?.bytes.length}</Size></Contents>`
    })
    const token = `<NextContinuationToken>${Buffer.from(page.at(-1) ?? '').toString('base64')}</NextContinuationToken>`
    const more = page.length < keys.length ? `<IsTruncated>true</IsTruncated>${token}` : ''
    return { status: 200, body: `<ListBucketResult>${more}${contents.join('')}</ListBucketResult>` }
  }
}
