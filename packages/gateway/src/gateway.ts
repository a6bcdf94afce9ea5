// Takes each request through its checks, in this order: origin, route, parameters, body, login, ACL, quota and topic.
import { AssertionError } from '@streambus/base'
import { type ClientBudget, createClientBudget } from '@streambus/base/budget'
import type { ErrorName } from '@streambus/protocol'
import type { Call, GatewayHost, Identity, IncomingMessage, ServerResponse, Topic } from './host.ts'
import { HttpError, quoted } from './http-error.ts'
import { openApiDocument } from './openapi.ts'
import { checkOrigin, preflightHeaders } from './origins.ts'
import { ProduceRoute } from './produce/produce-route.ts'
import { ReadRoute } from './read/read-route.ts'
import { Responder } from './responder.ts'
import { findRoute, invalid, Query, ROUTES, type RouteMatch } from './routes.ts'
import { Output } from './sender.ts'
import { type Scope, sign, signedUrl, verify } from './signed-urls.ts'
import { forbidden, type TopicRequest } from './topic-request.ts'
import { checkBody } from './unused-input.ts'

const DEFAULT_CLIENT_ID = 'http'
const CLIENT_ID_LENGTH_MAX = 255
const CHALLENGE = { 'WWW-Authenticate': 'Basic realm="StreamBus", charset="UTF-8"' }

export interface GatewayOptions {
  readonly needsTls: boolean
  /** The port's limit, which is read for each new reader. Default: none. */
  readonly connectionsMax?: number
  /** Default: a budget of its own. */
  readonly clientBudget?: ClientBudget
}

export class Gateway {
  readonly #host: GatewayHost
  readonly #needsTls: boolean
  readonly #output: Output
  readonly #produce: ProduceRoute
  readonly #read: ReadRoute

  constructor(host: GatewayHost, options: GatewayOptions) {
    const { requests, responses } = options.clientBudget ?? createClientBudget()
    this.#host = host
    this.#needsTls = options.needsTls
    this.#output = new Output(host, responses)
    this.#produce = new ProduceRoute(host, requests)
    this.#read = new ReadRoute(host, responses, () => options.connectionsMax ?? Number.POSITIVE_INFINITY)
  }

  /** Resolves when the response is sent. Rejects only with a failed assertion. */
  async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { clock, reporter } = this.#host
    const startedMs = clock.monotonicMs()
    const responder = new Responder(request, response, this.#output)
    const { url = '/', method = '' } = request
    const pathEnd = url.includes('?') ? url.indexOf('?') : url.length
    let match: RouteMatch | null = null
    try {
      responder.headers = checkOrigin(this.#host, request)
      if (this.#needsTls && !('encrypted' in request.socket))
        throw new HttpError('tls_needed', 'this port requires TLS: use https')
      // The health checks of load balancers use any of these methods.
      const isHealthCheck = url === '/' && (method === 'HEAD' || (method === 'OPTIONS' && responder.headers === null))
      if (method === 'OPTIONS' && !isHealthCheck) responder.send(204, '', preflightHeaders(request))
      else {
        match = findRoute(isHealthCheck ? 'GET' : method, url.slice(0, pathEnd))
        const query = new Query(match.route, url.slice(pathEnd + 1))
        const checking = checkBody(match.route, responder, clock)
        if (checking !== null) await checking
        await this.#respond(match, query, responder)
      }
    } catch (error) {
      if (error instanceof AssertionError) throw error
      if (!(error instanceof HttpError)) reporter.failed(error)
      responder.fail(error instanceof HttpError ? error : new HttpError('internal_error', 'see the broker log'))
    }
    const durationMs = clock.monotonicMs() - startedMs
    reporter.responded(match?.route.method ?? 'other', match?.route.path ?? 'unmatched', responder.status, durationMs)
    return responder.finish() ?? undefined
  }

  /** Ends the streams and the waiting pages, so that their clients reconnect, perhaps to another broker. */
  releaseReaders(): void {
    this.#read.releaseAll()
  }

  async #respond(match: RouteMatch, query: Query, responder: Responder): Promise<void> {
    const host = this.#host
    const { action } = match.route
    const reason = host.unavailableReason()
    if (reason !== null) throw new HttpError('unavailable', reason)
    if (action === 'openapi') return responder.json(200, openApiDocument(host.version))
    if (action === 'describe') return this.#describe(responder)
    const scope = { topic: match.topic, key: query.text('key'), clientId: query.text('client_id') }
    const clientId = scope.clientId ?? DEFAULT_CLIENT_ID
    if (clientId.length > CLIENT_ID_LENGTH_MAX) throw invalid(`client_id exceeds ${CLIENT_ID_LENGTH_MAX} characters`)
    const { request } = responder
    const signature = query.text('signature')
    const identity = await (signature === null ? host.logIn(request) : this.#signerOf(request, scope, signature))
    if (identity === 'busy') throw new HttpError('too_many_requests', 'too many logins are waiting for their check')
    if (identity === null) throw new HttpError('unauthorized', 'the login is missing or wrong', { headers: CHALLENGE })
    const operation = action === 'produce' ? 'WRITE' : 'READ'
    const call = host.call({ identity, clientId, operation, topic: scope.topic })
    let errorName: ErrorName | null = null
    try {
      if (!call.isAllowed()) throw forbidden(operation, scope.topic)
      const retryMs = call.charge(0, 0)
      if (retryMs > 0) throw new HttpError('too_many_requests', 'the client has exceeded its quota', { retryMs })
      const partition = match.partition === null ? null : partitionOf(match.partition)
      let topic = host.topic(scope.topic)
      if (topic === undefined || (partition ?? 0) >= topic.partitionCount)
        topic = await this.#findTopic(scope.topic, partition, action === 'produce' ? call : null)
      const topicRequest = { responder, query, identity, call, topic, partition }
      if (action === 'sign') await this.#sign(topicRequest, scope)
      else await (action === 'produce' ? this.#produce : this.#read).handle(topicRequest)
    } catch (error) {
      errorName = error instanceof HttpError ? error.errorName : 'UNKNOWN_SERVER_ERROR'
      throw error
    } finally {
      call.end(errorName)
    }
  }

  #describe(responder: Responder): void {
    if (this.#host.isIsolated()) throw new HttpError('unavailable', 'this broker has lost contact with the controller')
    const endpoints = ROUTES.map(({ method, path, summary }) => ({ method, path, summary }))
    responder.json(200, { service: 'streambus', version: this.#host.version, endpoints })
  }

  async #signerOf(request: IncomingMessage, scope: Scope, signature: string): Promise<Identity> {
    const host = this.#host
    let signer = verify(host.signingKeys(), scope, signature)
    // Another broker may have just created the key, or may already know the signer's new password.
    if (signer === null || host.canStillLogIn?.(signer) === false) {
      await this.#awaitMetadata()
      signer = verify(host.signingKeys(), scope, signature)
    }
    let reason = 'the signature does not match the URL'
    if (signer !== null) {
      const isExpired = host.clock.wallMs() >= (signer.expiresMs ?? 0)
      if (!isExpired && host.canStillLogIn?.(signer) !== false) return signer
      reason = isExpired ? 'the signed URL has expired' : 'the login that signed the URL is no longer valid'
    }
    host.reporter.denied(request, 'signed URL', reason)
    // Without a challenge, because a browser would ask its user for a password.
    throw new HttpError('unauthorized', reason)
  }

  /** For a topic or partition that this broker does not know. `creator` may create the topic. */
  async #findTopic(name: string, partition: number | null, creator: Call | null): Promise<Topic> {
    const host = this.#host
    await this.#awaitMetadata()
    const errorName = creator !== null && host.topic(name) === undefined ? await creator.createTopic() : null
    const topic = host.topic(name)
    if (topic === undefined) throw missingTopicError(name, errorName)
    if ((partition ?? 0) < topic.partitionCount) return topic
    throw new HttpError('unknown_partition', `the partitions of topic ${name} are 0 to ${topic.partitionCount - 1}`)
  }

  /** Call before reporting that something does not exist, because this broker may not know of it yet. */
  async #awaitMetadata(): Promise<void> {
    if (!(await this.#host.isUpToDate())) throw new HttpError('unavailable', 'this broker cannot reach the controller')
  }

  async #sign({ responder, query, identity }: TopicRequest, scope: Scope): Promise<void> {
    const host = this.#host
    const requestedMs = host.clock.wallMs() + query.integer('expires_in_ms')
    const problem = host.signingKeys().length === 0 ? await host.createSigningKey() : null
    const [secret] = host.signingKeys()
    if (secret === undefined) throw new HttpError('unavailable', `no signing key is stored yet: ${problem ?? 'retry'}`)
    // A URL must not outlive the token or certificate with which it was obtained.
    const expiresMs = Math.min(requestedMs, identity.expiresMs ?? requestedMs)
    const url = signedUrl(scope, sign(secret, scope, { ...identity, expiresMs }))
    responder.json(200, { url, expires_at_ms: expiresMs })
  }
}

function partitionOf(text: string): number {
  if (/^\d{1,10}$/.test(text)) return Number(text)
  throw new HttpError('unknown_partition', `the partition is ${quoted(text)}: must be a number`)
}

function missingTopicError(name: string, creationError: ErrorName | null): HttpError {
  const message = `topic ${quoted(name)} does not exist`
  if (creationError === null || creationError === 'UNKNOWN_TOPIC_OR_PARTITION')
    return new HttpError('unknown_topic', message)
  if (creationError === 'TOPIC_AUTHORIZATION_FAILED')
    return new HttpError('unknown_topic', `${message}, and the ACLs do not allow creating it`)
  const code = creationError === 'INVALID_TOPIC_EXCEPTION' ? 'unknown_topic' : 'unavailable'
  return new HttpError(code, `${message}, and was not created: ${creationError}`, { errorName: creationError })
}
