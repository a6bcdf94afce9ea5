// Turns S3's error responses and Node's network errors into StoreErrors that name the cause and the remedy.
import { StoreError, type StoreErrorKind, type StoreOperation } from '../object-store.ts'
import { TransientError } from './requests.ts'
import type { HttpResponse, S3Target } from './s3-http.ts'

export interface FailedRequest extends S3Target {
  readonly operation: StoreOperation
  /** The prefix of the error message. */
  readonly errorPrefix: string
  readonly wallMs: number
}

/** The credentials are valid, but lack a permission. */
export class AccessDenied extends StoreError {}
/** The store lacks a feature that the request needs. */
export class NotImplemented extends StoreError {}

const PERMISSIONS: Readonly<Record<StoreOperation, string>> = {
  put: 's3:PutObject on the prefix. If the bucket policy requires encryption, put sse= in the URL',
  get: 's3:GetObject on the prefix',
  list: 's3:ListBucket on the bucket',
  delete: 's3:DeleteObject on the prefix'
}

const ERRORS_BY_CODE = new Map<string, readonly [StoreErrorKind, string]>([
  ['NoSuchKey', ['not-found', 'the object does not exist']],
  ['NoSuchBucket', ['misconfigured', 'the bucket does not exist. Create it, or correct the bucket or the endpoint']],
  ['InvalidBucketName', ['misconfigured', 'the bucket name is invalid. Correct the URL']],
  [
    'InvalidAccessKeyId',
    ['denied', 'the access key is unknown. Check the endpoint, and AWS_ACCESS_KEY_ID or the profile']
  ],
  ['SignatureDoesNotMatch', ['denied', 'the secret key is wrong. Check AWS_SECRET_ACCESS_KEY or the profile']],
  ['ExpiredToken', ['denied', 'the session token has expired. Renew the credentials']],
  ['InvalidToken', ['denied', 'the session token is invalid. Check AWS_SESSION_TOKEN']],
  ['InvalidTokenId', ['denied', 'the session token is invalid. Check AWS_SESSION_TOKEN']],
  ['InvalidObjectState', ['misconfigured', 'the object is archived. Restore it, and remove the lifecycle rule']],
  ['InvalidRange', ['corrupt', 'the object is truncated']],
  ['PreconditionFailed', ['exists', 'the object already exists']]
])
/** The S3 error code to assume for an HTTP status, if a store or proxy sends none. */
const CODE_BY_STATUS: Readonly<Record<number, string>> = { 412: 'PreconditionFailed', 416: 'InvalidRange' }
/** Retriable errors. `BadDigest` means corruption in transit, and `InternalError` can come with status 200. */
const TRANSIENT_CODES =
  /^(InternalError|BadDigest|IncompleteBody|RequestTimeout|ConditionalRequestConflict|OperationAborted)$/
const XML_ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" }

/** The text of the first element with this name. */
export function xmlText(xml: string, name: string): string | undefined {
  const text = new RegExp(`<${name}>([^<]*)</${name}>`).exec(xml)?.[1]
  return text?.replace(/&(?:#(\d{1,6}|x[\da-f]{1,5})|(\w+));/gi, (match, number?: string, entity?: string) =>
    number === undefined ? (XML_ENTITIES[entity ?? ''] ?? match) : String.fromCodePoint(Number(`0${number}`))
  )
}

export function errorCodeOf({ body, status }: HttpResponse): string | undefined {
  return /<Error[ >].*?<Code>([\w.:]{1,64})</s.exec(body.toString('utf8', 0, 4096))?.[1] ?? CODE_BY_STATUS[status]
}

/** The bucket's actual region, if the request failed because it used the wrong region. */
export function otherRegionOf(response: HttpResponse, region: string): string | undefined {
  if (![301, 307, 400].includes(response.status)) return undefined
  const text = response.body.toString('utf8', 0, 4096)
  const candidates = [
    response.headers['x-amz-bucket-region'],
    /expecting '([\w-]+)'/.exec(xmlText(text, 'Message') ?? '')?.[1],
    xmlText(text, 'Region')
  ]
  return candidates.map(name => String(name ?? '')).find(name => /^[\w-]{1,64}$/.test(name) && name !== region)
}

/** The store's time according to an error response; NaN if the response has none. */
export function storeTimeOf({ headers, body }: HttpResponse): number {
  // Prefer the body, because a proxy may have set the Date header.
  return Date.parse(xmlText(body.toString('utf8', 0, 4096), 'ServerTime') ?? headers.date ?? '')
}

export function responseError(response: HttpResponse, request: FailedRequest): StoreError {
  const { status } = response
  const { errorPrefix, region, endpoint } = request
  const code = errorCodeOf(response)
  const describe = (text: string): string =>
    `${errorPrefix}: ${text} (HTTP ${status}${code === undefined ? '' : ` ${code}`})`
  const configError = (text: string): StoreError => new StoreError('misconfigured', describe(text))
  const bucketRegion = otherRegionOf(response, region)
  if (bucketRegion !== undefined)
    return configError(`the region is ${bucketRegion}, not ${region}. Put region=${bucketRegion} in the URL`)
  const [kind, text] = ERRORS_BY_CODE.get(code ?? '') ?? []
  if (kind !== undefined) return new StoreError(kind, describe(text ?? ''))
  if (code === 'RequestTimeTooSkewed') return configError(skewOf(response, request.wallMs))
  if (status === 503 || status === 429 || code === 'SlowDown' || code === 'KMS.ThrottlingException')
    return new TransientError(describe('the store is throttling requests or is overloaded'), true)
  const detail = messageOf(response, request)
  if (status === 501)
    return new NotImplemented('misconfigured', describe(`the store does not support the request${detail}`))
  if (status >= 500 || status === 408 || TRANSIENT_CODES.test(code ?? ''))
    return new TransientError(describe(`the store failed${detail}`))
  if (/^kms[.:]/i.test(code ?? ''))
    return configError(`the KMS key is unusable${detail}. Check sse-kms-key-id, and the key's state and policy`)
  if (code === undefined) {
    const remedy = 'Check the scheme, host and port of the endpoint, and any proxy in front of it'
    return configError(`${endpoint.origin} did not respond as an S3 API. ${remedy}`)
  }
  if (status === 403 || status === 401)
    return new AccessDenied('denied', describe(`access is denied${detail}. Grant ${PERMISSIONS[request.operation]}`))
  return configError(`the store rejected the request${detail}. Check the endpoint and bucket`)
}

export function networkError(error: NodeJS.ErrnoException, { errorPrefix, endpoint }: FailedRequest): StoreError {
  const code = error.code ?? error.message
  const describe = (text: string): string => `${errorPrefix}: ${endpoint.origin} ${text} (${code})`
  const configError = (text: string): StoreError => new StoreError('misconfigured', describe(text))
  if (code === 'ERR_INVALID_CHAR')
    return new StoreError('misconfigured', `${errorPrefix}: the credentials contain invalid characters`)
  if (code === 'ENOTFOUND')
    return new StoreError('unavailable', describe('is not in DNS. Check the endpoint and the region'))
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID')
    return configError('has a certificate for another host name. Check the endpoint')
  if (/CERT|UNABLE_TO_VERIFY/.test(code))
    return configError('has an untrusted or expired certificate. Name its CA in AWS_CA_BUNDLE')
  if (/wrong version number|packet length too long/.test(error.message))
    return configError('does not use TLS. Check the scheme and port of the endpoint')
  if (code.startsWith('HPE_'))
    return configError('did not respond with HTTP. Check the scheme and port of the endpoint')
  const problem = code === 'ECONNRESET' || code === 'EPIPE' ? 'closed the connection' : 'is unreachable'
  return new TransientError(describe(`${problem}. Check the endpoint, and that the store is running`))
}

function skewOf(response: HttpResponse, wallMs: number): string {
  const seconds = Math.round((wallMs - storeTimeOf(response)) / 1000)
  const skew = Number.isNaN(seconds)
    ? 'differs from'
    : `is ${Math.abs(seconds)} s ${seconds > 0 ? 'ahead of' : 'behind'}`
  return `this machine's clock ${skew} the store's. Synchronize both with NTP`
}

/** The store's error message, with any credentials that it quotes redacted. */
function messageOf({ body }: HttpResponse, { credentials }: FailedRequest): string {
  let message = xmlText(body.toString('utf8', 0, 16_384), 'Message') ?? ''
  for (const secret of [credentials.sessionToken, credentials.secretAccessKey, credentials.accessKeyId])
    if (secret) message = message.replaceAll(secret, '***')
  message = message.replace(/Signature=\w+|\p{Cc}+/gu, ' ').replace(/\.$/, '')
  return /^(access denied)?$/i.test(message) ? '' : `: ${message.slice(0, 400)}`
}
