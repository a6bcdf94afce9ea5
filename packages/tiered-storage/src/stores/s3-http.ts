// Sends one signed request to S3 and reads the response, within deadlines that cover the body.
import http from 'node:http'
import https from 'node:https'
import aws4 from 'aws4'
import type { ByteRange } from '../object-store.ts'
import { type Attempt, type RequestOptions, TransientError } from './requests.ts'
import type { AgentOptions } from './s3-config.ts'
import type { Credentials } from './s3-credentials.ts'

/** How long the first attempt waits for an unresponsive store. It doubles with each retry. */
const IDLE_TIMEOUT_MS = 2_000
/** The minimum transfer rate, 128 KiB/s. A slower transfer times out. */
const MIN_BYTES_PER_MS = 131
/** A request body is written in slices of this size, each with its own deadline. */
const SLICE_BYTES = 1024 * 1024
const MAX_RESPONSE_BYTES = 2 ** 30
/** How long an idle connection is kept. It is below the idle timeout of S3 and of common load balancers. */
const IDLE_CONNECTION_MS = 4_000

export interface HttpRequest {
  readonly method: 'GET' | 'PUT' | 'DELETE'
  /** The percent-encoded path, including the query string. */
  readonly path: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: readonly Uint8Array[]
  readonly range?: ByteRange | undefined
}

export interface HttpResponse {
  readonly status: number
  readonly headers: http.IncomingHttpHeaders
  /** The response body, reduced to the requested range even if the store ignored the Range header. */
  readonly body: Buffer
}

export interface S3Target {
  readonly endpoint: URL
  readonly region: string
  readonly credentials: Credentials
  /** The time in the signature, which is corrected for clock skew. */
  readonly signingMs: number
}

export class S3Http {
  readonly #clock: RequestOptions['clock']
  readonly #transport: typeof http | typeof https
  readonly #pool: http.Agent
  /** A retry gets a new connection, because the pooled ones may lead to the same failing server. */
  readonly #retryAgent: http.Agent

  constructor(isTls: boolean, agentOptions: AgentOptions, clock: RequestOptions['clock']) {
    this.#clock = clock
    this.#transport = isTls ? https : http
    this.#pool = new this.#transport.Agent({ ...agentOptions, keepAlive: true, timeout: IDLE_CONNECTION_MS })
    this.#retryAgent = new this.#transport.Agent(agentOptions)
    // Do not share a read buffer behind a proxy, because the proxy handshake reads the socket as a stream.
    if (!('proxyEnv' in agentOptions)) readIntoOneBuffer(this.#pool)
  }

  /** Sends one request, and rejects with Node's error on a network failure. `errorPrefix` is for timeout errors. */
  async send(target: S3Target, request: HttpRequest, attempt: Attempt, errorPrefix: string): Promise<HttpResponse> {
    const { method, body = [] } = request
    const idleTimeoutMs = IDLE_TIMEOUT_MS * 2 ** attempt.index
    const startMs = this.#clock.monotonicMs()
    const advice = `${target.endpoint.origin} did not respond in time. Check the endpoint, the network and firewalls`
    const timeout = () => new TransientError(`${errorPrefix}: ${advice}`)
    const setSliceDeadline = (): void =>
      attempt.expireIn(idleTimeoutMs + Math.min(sizeOf(body), SLICE_BYTES) / MIN_BYTES_PER_MS, timeout)
    const agent = attempt.index === 0 ? this.#pool : this.#retryAgent
    const options = { ...this.#sign(target, request), method, agent, signal: attempt.signal }
    const outgoing = this.#transport.request(target.endpoint, options)
    // Older versions of Node do not set TCP_NODELAY for HTTPS.
    outgoing.setNoDelay(true)
    const incoming = await new Promise<http.IncomingMessage>((resolve, reject) => {
      outgoing.on('response', resolve).on('error', reject)
      writeBody(outgoing, body, setSliceDeadline).catch(reject)
    })
    const { statusCode: status = 0, headers } = incoming
    let deadlineSetMs = Number.NEGATIVE_INFINITY
    const onProgress = (bytes: number): void => {
      const nowMs = this.#clock.monotonicMs()
      const isFastEnough = nowMs - startMs < idleTimeoutMs + (sizeOf(body) + bytes) / MIN_BYTES_PER_MS
      if (!isFastEnough || nowMs - deadlineSetMs < idleTimeoutMs / 8) return
      deadlineSetMs = nowMs
      attempt.expireIn(idleTimeoutMs, timeout)
    }
    onProgress(0)
    const responseBody = await readBody(incoming, status === 200 ? request.range : undefined, onProgress)
    attempt.bytes = method === 'PUT' ? sizeOf(body) : responseBody.length
    return { status, headers, body: responseBody }
  }

  close(): void {
    this.#pool.destroy()
    this.#retryAgent.destroy()
  }

  #sign(
    { endpoint, region, credentials, signingMs }: S3Target,
    { method, path, body, range, headers: extraHeaders }: HttpRequest
  ) {
    const headers = {
      ...extraHeaders,
      // The signature covers Content-MD5, which covers the body, so a second hash would add nothing.
      ...(body && { 'Content-Length': String(sizeOf(body)), 'X-Amz-Content-Sha256': 'UNSIGNED-PAYLOAD' }),
      ...(range && { Range: `bytes=${range.start}-${range.start + range.length - 1}` }),
      'X-Amz-Date': new Date(signingMs).toISOString().replace(/[:-]|\.\d+/g, ''),
      'User-Agent': 'streambus'
    }
    const signedRequest = aws4.sign({ service: 's3', host: endpoint.host, region, method, path, headers }, credentials)
    return { path: signedRequest.path, headers: signedRequest.headers }
  }
}

/**
 * Makes the agent's sockets reuse a read buffer. Node would allocate 64 KiB per read, and the GC would take a fifth of
 * a download's CPU time. Reuse is safe, because the HTTP parser runs synchronously and copies the body.
 */
function readIntoOneBuffer(agent: http.Agent): void {
  const buffer = Buffer.allocUnsafeSlow(SLICE_BYTES)
  const connect = agent.createConnection.bind(agent)
  agent.createConnection = (options, onCreated) => {
    const callback = (length: number): void => void socket?.emit('data', buffer.subarray(0, length))
    const socket = connect({ ...options, onread: { buffer, callback } } as typeof options, onCreated)
    return socket
  }
}

function sizeOf(parts: readonly Uint8Array[]): number {
  return parts.reduce((sum, part) => sum + part.length, 0)
}

/** Calls `onProgress` at the start, and whenever the socket has accepted a slice. */
async function writeBody(outgoing: http.ClientRequest, body: readonly Uint8Array[], onProgress: () => void) {
  let queuedBytes = 0
  onProgress()
  for (const part of body) {
    for (let start = 0; start < part.length; start += SLICE_BYTES) {
      const slice = part.subarray(start, start + SLICE_BYTES)
      queuedBytes += slice.length
      if (queuedBytes < SLICE_BYTES) outgoing.write(slice)
      else {
        await new Promise(resolve => outgoing.write(slice, resolve))
        if (outgoing.destroyed) return
        queuedBytes = 0
        onProgress()
      }
    }
  }
  outgoing.end()
}

/** Reads the response body, or only its part in `range`. If the length is known, each byte is copied only once. */
function readBody(
  incoming: http.IncomingMessage,
  range: ByteRange | undefined,
  onProgress: (bytes: number) => void
): Promise<Buffer> {
  const { promise, resolve, reject } = Promise.withResolvers<Buffer>()
  const contentLength = Number(incoming.headers['content-length'])
  const { start, length } = range ?? { start: 0, length: contentLength }
  const buffer = length <= MAX_RESPONSE_BYTES ? Buffer.allocUnsafeSlow(length) : undefined
  const chunks: Buffer[] = []
  let position = 0
  let filledBytes = 0
  incoming.on('data', (chunk: Buffer) => {
    if (buffer === undefined) chunks.push(chunk)
    else if (position + chunk.length > start)
      filledBytes += chunk.copy(buffer, filledBytes, Math.max(start - position, 0))
    position += chunk.length
    onProgress(position)
    if (buffer === undefined && position > MAX_RESPONSE_BYTES) incoming.destroy(new Error('the response exceeds 1 GiB'))
    if (buffer === undefined || filledBytes < length || position === contentLength) return
    resolve(buffer)
    incoming.destroy()
  })
  incoming.on('end', () => resolve(buffer?.subarray(0, filledBytes) ?? Buffer.concat(chunks))).on('error', reject)
  return promise
}
