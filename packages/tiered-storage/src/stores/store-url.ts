// Parses the URL of an object store. Its errors never repeat the URL, which may contain a secret by mistake.
import path from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { StoreError } from '../object-store.ts'

export interface FileLocation {
  readonly kind: 'file'
  readonly url: string
  readonly directory: string
}

/** Whether a request has the bucket's name in its path or in its host name. */
export type Addressing = 'path' | 'virtual'

export interface S3Location {
  readonly kind: 's3'
  /** The normalized URL. It has all parameters, because a restored cluster reopens its old store with it. */
  readonly url: string
  readonly bucket: string
  /** The key prefix, which is empty or ends with a slash. */
  readonly prefix: string
  readonly endpoint: URL | undefined
  readonly region: string | undefined
  readonly profile: string | undefined
  readonly addressing: Addressing | undefined
  readonly encryption: Encryption | undefined
}

/** The values of S3's server-side encryption headers. */
export interface Encryption {
  readonly algorithm: string
  readonly kmsKeyId: string | undefined
  readonly bucketKey: string | undefined
}

export const REGION = /^[\w-]+$/

/** The parameters besides `endpoint`, in their normalized order. No valid value needs percent-encoding. */
const PARAMETERS = {
  region: [REGION, 'a region such as eu-west-1'],
  profile: [/^[\w.:/-]+$/, 'a profile name of letters, digits and _.:/-'],
  addressing: [/^(path|virtual)$/, 'addressing=path or addressing=virtual'],
  sse: [/^(AES256|aws:kms)$/, 'sse=AES256 (SSE-S3) or sse=aws:kms (SSE-KMS)'],
  'sse-kms-key-id': [/^[\w.:/-]+$/, "a KMS key's id, alias or ARN in sse-kms-key-id"],
  'sse-bucket-key': [/^(true|false)$/, 'sse-bucket-key=true or sse-bucket-key=false']
} as const
type UrlParameters = Partial<Record<'endpoint' | keyof typeof PARAMETERS, string>>

const FORMAT_HINT = 'use s3://bucket/prefix, optionally with ?endpoint=URL&region=NAME, or file:///path'
const NO_CREDENTIALS = 'must not contain credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY instead'

/** Throws a `misconfigured` StoreError. */
export function parseStoreUrl(text: string): FileLocation | S3Location {
  if (/^s3:\/\//i.test(text)) return parseS3(text)
  if (/^file:\/\//i.test(text)) return parseFile(text)
  throw urlError(`is not supported: ${FORMAT_HINT}`)
}

/**
 * Normalizes a URL for comparisons. The result lacks the profile, addressing and encryption parameters, so do not open
 * the store with it. Throws a `misconfigured` StoreError.
 */
export function canonicalStoreUrl(text: string): string {
  return parseStoreUrl(text).url.replace(/[?&](profile|addressing|sse)=.*/, '')
}

/** Parses an HTTP(S) endpoint. `source` names the setting in error messages. */
export function parseEndpoint(text: string, source: string): URL {
  if (text.includes('@')) throw new StoreError('misconfigured', `${source} ${NO_CREDENTIALS}`)
  const url = URL.parse(text)
  if (url !== null && /^https?:$/.test(url.protocol) && url.search === '' && url.hash === '') return url
  throw new StoreError('misconfigured', `${source} must have the form https://host:port or http://host:port`)
}

/** Percent-encodes as Signature Version 4 requires, and keeps slashes. */
export function encodePath(text: string): string {
  const escape = (character: string): string => `%${character.charCodeAt(0).toString(16).toUpperCase()}`
  return encodeURIComponent(text)
    .replace(/[!'()*]/g, escape)
    .replaceAll('%2F', '/')
}

function parseFile(text: string): FileLocation {
  if (/^file:\/\/[^/]*@/i.test(text)) throw urlError('must not contain credentials')
  if (/[?#]/.test(text)) throw urlError('of a directory takes no parameters: write ? as %3F and # as %23')
  try {
    const directory = path.resolve(fileURLToPath(text))
    if (directory !== path.dirname(directory)) return { kind: 'file', url: pathToFileURL(directory).href, directory }
  } catch {
    // An invalid file URL falls through to the error below.
  }
  throw urlError('needs an absolute directory below the root, as in file:///mnt/streambus or file:///D:/streambus')
}

function parseS3(text: string): S3Location {
  if (text.includes('@')) throw urlError(NO_CREDENTIALS)
  const [, bucket = '', encodedPath = '', query = ''] =
    /^s3:\/\/([\w.-]{3,255})(\/[^?#]*)?(?:\?([^#]*))?$/i.exec(text) ?? []
  if (bucket === '') throw urlError(`has no valid bucket name, or contains #: ${FORMAT_HINT}`)
  const parameters = parseParameters(query)
  const prefix = parsePrefix(encodedPath)
  const search = Object.entries(parameters)
    .map(([name, value]) => `${name}=${value.replace(/[%&+]/g, encodeURIComponent)}`)
    .join('&')
  return {
    kind: 's3',
    url: `s3://${bucket}${encodePath(`/${prefix}`.slice(0, -1))}${search === '' ? '' : '?'}${search}`,
    bucket,
    prefix,
    endpoint: parameters.endpoint === undefined ? undefined : new URL(parameters.endpoint),
    region: parameters.region,
    profile: parameters.profile,
    addressing: parameters.addressing as Addressing | undefined,
    encryption: parseEncryption(parameters)
  }
}

/** Validates the query string, and normalizes the order of its parameters. */
function parseParameters(query: string): UrlParameters {
  const given = new URLSearchParams(query)
  const parameters: Record<string, string> = {}
  const endpoint = given.get('endpoint')
  if (endpoint !== null)
    parameters['endpoint'] = parseEndpoint(endpoint, "the endpoint in the store's URL").href.replace(/\/$/, '')
  for (const [name, [pattern, expected]] of Object.entries(PARAMETERS)) {
    const value = given.get(name)
    if (value === null) continue
    if (!pattern.test(value)) throw urlError(`needs ${expected}`)
    parameters[name] = value
  }
  if (Object.keys(parameters).length === given.size) return parameters
  const names = ['endpoint', ...Object.keys(PARAMETERS)].join(', ')
  throw urlError(`takes only the parameters ${names}, once each, and ${NO_CREDENTIALS}`)
}

function parseEncryption(parameters: UrlParameters): Encryption | undefined {
  const { sse: algorithm, 'sse-kms-key-id': kmsKeyId, 'sse-bucket-key': bucketKey } = parameters
  if (algorithm !== 'aws:kms' && (kmsKeyId ?? bucketKey) !== undefined)
    throw urlError('needs sse=aws:kms for sse-kms-key-id and sse-bucket-key')
  return algorithm === undefined ? undefined : { algorithm, kmsKeyId, bucketKey }
}

function parsePrefix(encodedPath: string): string {
  try {
    const names = decodeURIComponent(encodedPath).split('/')
    if (!names.some(name => /^\.\.?$|\p{Cc}/u.test(name)))
      return names.map(name => (name === '' ? '' : `${name}/`)).join('')
  } catch {
    // Invalid percent-encoding falls through to the error below.
  }
  throw urlError('has an invalid prefix: write % as %25, and leave out . and .. and control characters')
}

function urlError(problem: string): StoreError {
  return new StoreError('misconfigured', `the store's URL ${problem}`)
}
