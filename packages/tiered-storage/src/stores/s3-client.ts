// Addresses a bucket, and sends requests to it with credentials and retries.
import { readFile } from 'node:fs/promises'
import { StoreError, type StoreOperation } from '../object-store.ts'
import { type Attempt, type RequestOptions, RequestRunner, TransientError } from './requests.ts'
import { CredentialSource, type Environment } from './s3-credentials.ts'
import { errorCodeOf, networkError, otherRegionOf, responseError } from './s3-errors.ts'
import { type HttpRequest, type HttpResponse, S3Http } from './s3-http.ts'
import { parseEndpoint, type S3Location } from './store-url.ts'

const DEFAULT_REGION = 'us-east-1'
const METHODS = { put: 'PUT', get: 'GET', list: 'GET', delete: 'DELETE' } as const
const CREDENTIALS_TIMEOUT_MS = 10_000

export interface S3Options extends RequestOptions {
  readonly env: Environment
  /** Replaces Node's trusted CAs. */
  readonly ca?: Buffer | undefined
}

export interface S3Request extends Omit<HttpRequest, 'method'> {
  readonly operation: StoreOperation
  /** The key or prefix, for error messages. */
  readonly subject: string
  /** Checks that a 2xx response looks like S3's, because a web server at a wrong endpoint may also return 200. */
  readonly isExpected: (response: HttpResponse) => boolean
}

/** Rejects with a `misconfigured` StoreError. */
export async function readCaBundle(env: Environment): Promise<Buffer | undefined> {
  const file = env['AWS_CA_BUNDLE']
  if (!file) return undefined
  return readFile(file).catch(({ code }: NodeJS.ErrnoException) => {
    throw new StoreError('misconfigured', `AWS_CA_BUNDLE names ${file}, which cannot be read (${code})`)
  })
}

/** A bucket's endpoint and base path. A custom endpoint uses path-style URLs, which need no wildcard DNS name. */
export function bucketAddress(bucket: string, region: string, customEndpoint?: URL): { endpoint: URL; path: string } {
  if (customEndpoint !== undefined)
    return { endpoint: customEndpoint, path: `${customEndpoint.pathname.replace(/\/+$/, '')}/${bucket}` }
  const host = `s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`
  // A bucket name with dots needs a path-style URL, because AWS's wildcard certificate would not match its host name.
  if (/^[a-z\d-]{3,63}$/.test(bucket)) return { endpoint: new URL(`https://${bucket}.${host}`), path: '' }
  return { endpoint: new URL(`https://${host}`), path: `/${bucket}` }
}

export class S3Client {
  readonly #location: S3Location
  readonly #clock: S3Options['clock']
  readonly #endpoint: URL | undefined
  readonly #credentials: CredentialSource
  readonly #requests: RequestRunner
  readonly #http: S3Http
  readonly #isRegionConfigured: boolean
  #region: string

  /** Throws a `misconfigured` StoreError. */
  constructor(location: S3Location, options: S3Options) {
    const { env, clock, ca } = options
    const variable = ['AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL'].find(name => env[name])
    const region = location.region || env['AWS_REGION'] || env['AWS_DEFAULT_REGION']
    if (region && !/^[\w-]+$/.test(region))
      throw new StoreError('misconfigured', 'AWS_REGION or AWS_DEFAULT_REGION must be a region such as eu-west-1')
    this.#location = location
    this.#clock = clock
    this.#endpoint =
      location.endpoint ?? (variable === undefined ? undefined : parseEndpoint(env[variable] ?? '', variable))
    this.#isRegionConfigured = Boolean(region)
    this.#region = region || DEFAULT_REGION
    this.#credentials = new CredentialSource(env, clock)
    this.#requests = new RequestRunner(location.url, options)
    this.#http = new S3Http({ isTls: this.#endpoint?.protocol !== 'http:', ca, env, clock })
  }

  /** The request's path is relative to the bucket. Resolves with a 2xx response. */
  send(request: S3Request): Promise<HttpResponse> {
    return this.#requests.run(request.operation, attempt => this.#attempt(request, attempt))
  }

  close(): void {
    this.#requests.close()
    this.#http.close()
  }

  async #attempt(request: S3Request, attempt: Attempt): Promise<HttpResponse> {
    const { operation } = request
    const errorPrefix = `cannot ${operation} ${request.subject} in ${this.#location.url}`
    const message = `${errorPrefix}: the source of the AWS credentials did not respond. Check the role's or profile's setup`
    attempt.expireIn(CREDENTIALS_TIMEOUT_MS, () => new StoreError('unavailable', message))
    const credentials = await this.#credentials.get()
    attempt.signal.throwIfAborted()
    const region = this.#region
    const { endpoint, path } = bucketAddress(this.#location.bucket, region, this.#endpoint)
    const target = { endpoint, region, credentials, operation, errorPrefix, wallMs: this.#clock.wallMs() }
    const fullPath = `${path}${request.path}`.replace(/^\?/, '/?')
    const httpRequest = { ...request, method: METHODS[operation], path: fullPath }
    const response = await this.#http.send(target, httpRequest, attempt, errorPrefix).catch((error: Error) => {
      throw networkError(error, target)
    })
    if (response.status < 300 && request.isExpected(response)) return response
    const error = responseError(response, target)
    throw this.#prepareRetry(response, region) ? new TransientError(error.message) : error
  }

  /** Switches to the bucket's region or discards expired credentials. Returns true if a retry can then succeed. */
  #prepareRetry(response: HttpResponse, usedRegion: string): boolean {
    if (errorCodeOf(response) === 'ExpiredToken') return this.#credentials.discard()
    const region = this.#isRegionConfigured ? undefined : otherRegionOf(response, usedRegion)
    this.#region = region ?? this.#region
    return region !== undefined
  }
}
