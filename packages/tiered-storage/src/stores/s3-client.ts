// Addresses a bucket, and sends requests to it with credentials and retries.
import { StoreError, type StoreOperation } from '../object-store.ts'
import { type Attempt, type RequestOptions, RequestRunner, TransientError } from './requests.ts'
import { bucketAddress, type Environment, type S3Config } from './s3-config.ts'
import { CredentialSource } from './s3-credentials.ts'
import { errorCodeOf, networkError, otherRegionOf, responseError, storeTimeOf } from './s3-errors.ts'
import { type HttpRequest, type HttpResponse, S3Http } from './s3-http.ts'
import type { S3Location } from './store-url.ts'

const METHODS = { put: 'PUT', get: 'GET', list: 'GET', delete: 'DELETE' } as const
const CREDENTIALS_TIMEOUT_MS = 10_000
/** A smaller correction of the signing time is not worth a retry, because S3 tolerates a skew of 15 minutes. */
const MIN_CORRECTION_MS = 60_000

export interface S3Options extends RequestOptions {
  readonly env: Environment
}

export interface S3Request extends Omit<HttpRequest, 'method'> {
  readonly operation: StoreOperation
  /** The key or prefix, for error messages. */
  readonly subject: string
  /** Checks that a 2xx response looks like S3's, because a web server at a wrong endpoint may also return 200. */
  readonly isExpected: (response: HttpResponse) => boolean
  /** If true, an error response that is not retriable is returned, and does not count as a failed request. */
  readonly isOptional?: boolean
}

export class S3Client {
  readonly #location: S3Location
  readonly #clock: S3Options['clock']
  readonly #config: S3Config
  readonly #credentials: CredentialSource
  readonly #requests: RequestRunner
  readonly #http: S3Http
  #region: string
  /** How far the store's clock is ahead of this machine's. It is 0 until the store rejects a request's time. */
  #skewMs = 0

  /** Throws a `misconfigured` StoreError. */
  constructor(location: S3Location, config: S3Config, options: S3Options) {
    const { env, clock } = options
    const { agent, region } = config
    const storeClock = { monotonicMs: () => clock.monotonicMs(), wallMs: () => clock.wallMs() + this.#skewMs }
    this.#location = location
    this.#config = config
    this.#clock = clock
    this.#region = region
    this.#credentials = new CredentialSource({ env, profile: location.profile, agent, clock: storeClock })
    this.#requests = new RequestRunner(location.url, options)
    this.#http = new S3Http(this.#address().endpoint.protocol === 'https:', agent, clock)
  }

  /** The request's path is relative to the bucket. Resolves with a 2xx response, unless the request is optional. */
  send(request: S3Request): Promise<HttpResponse> {
    return this.#requests.run(request.operation, attempt => this.#attempt(request, attempt))
  }

  close(): void {
    this.#requests.close()
    this.#http.close()
  }

  #address(): ReturnType<typeof bucketAddress> {
    return bucketAddress(this.#location.bucket, this.#region, this.#config.endpoint, this.#config.addressing)
  }

  async #attempt(request: S3Request, attempt: Attempt): Promise<HttpResponse> {
    const { operation } = request
    const { note } = this.#config
    const errorPrefix = `cannot ${operation} ${request.subject} in ${this.#location.url}${note ? ` (${note})` : ''}`
    const message = `${errorPrefix}: the source of the AWS credentials did not respond. Check the role's or profile's setup`
    attempt.expireIn(CREDENTIALS_TIMEOUT_MS, () => new StoreError('unavailable', message))
    const credentials = await this.#credentials.get()
    attempt.signal.throwIfAborted()
    const region = this.#region
    const skewMs = this.#skewMs
    const wallMs = this.#clock.wallMs()
    const { endpoint, path } = this.#address()
    const target = { endpoint, region, credentials, operation, errorPrefix, wallMs, signingMs: wallMs + skewMs }
    const fullPath = `${path}${request.path}`.replace(/^\?/, '/?')
    const httpRequest = { ...request, method: METHODS[operation], path: fullPath }
    const response = await this.#http.send(target, httpRequest, attempt, errorPrefix).catch((error: Error) => {
      throw networkError(error, target)
    })
    if (response.status < 300 && request.isExpected(response)) return response
    const error = responseError(response, target)
    if (this.#prepareRetry(response, region, skewMs)) throw new TransientError(error.message)
    if (request.isOptional === true && !(error instanceof TransientError)) return response
    throw error
  }

  /** Corrects the credentials, the signing time or the region. Returns true if a retry can then succeed. */
  #prepareRetry(response: HttpResponse, usedRegion: string, usedSkewMs: number): boolean {
    const code = errorCodeOf(response)
    if (code === 'ExpiredToken') return this.#credentials.discard()
    if (code === 'RequestTimeTooSkewed') {
      const skewMs = storeTimeOf(response) - this.#clock.wallMs()
      const isCorrection = Math.abs(skewMs - usedSkewMs) >= MIN_CORRECTION_MS
      if (isCorrection) this.#skewMs = skewMs
      return isCorrection
    }
    const region = this.#config.isRegionFixed ? undefined : otherRegionOf(response, usedRegion)
    this.#region = region ?? this.#region
    return region !== undefined
  }
}
