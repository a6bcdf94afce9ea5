// Parses the URL of an object store. Its errors never repeat the URL, which may contain a secret by mistake.
import path from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { StoreError } from '../object-store.ts'

export interface FileLocation {
  readonly kind: 'file'
  readonly url: string
  readonly directory: string
}

export interface S3Location {
  readonly kind: 's3'
  readonly url: string
  readonly bucket: string
  /** The key prefix, which is empty or ends with a slash. */
  readonly prefix: string
  readonly endpoint: URL | undefined
  readonly region: string | undefined
}

const FORMAT_HINT = 'use s3://bucket/prefix, optionally with ?endpoint=URL&region=NAME, or file:///path'
const NO_CREDENTIALS = 'must not contain credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY instead'

/** Throws a `misconfigured` StoreError. */
export function parseStoreUrl(text: string): FileLocation | S3Location {
  if (/^s3:\/\//i.test(text)) return parseS3(text)
  if (/^file:\/\//i.test(text)) return parseFile(text)
  throw urlError(`is not supported: ${FORMAT_HINT}`)
}

/** Normalizes a URL's spelling, such as a trailing slash, for comparisons. Throws a `misconfigured` StoreError. */
export function canonicalStoreUrl(text: string): string {
  return parseStoreUrl(text).url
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
  const parameters = new URLSearchParams(query)
  const names = [...parameters.keys()]
  if (names.some(name => name !== 'endpoint' && name !== 'region') || new Set(names).size < names.length)
    throw urlError(`takes only the parameters endpoint and region, once each, and ${NO_CREDENTIALS}`)
  const region = parameters.get('region') ?? undefined
  if (region !== undefined && !/^[\w-]+$/.test(region)) throw urlError('needs a region such as eu-west-1')
  const endpointText = parameters.get('endpoint')
  const endpoint = endpointText === null ? undefined : parseEndpoint(endpointText, "the endpoint in the store's URL")
  const prefix = parsePrefix(encodedPath)
  const queryParts = [endpoint && `endpoint=${endpoint.href.replace(/\/$/, '')}`, region && `region=${region}`]
  const search = queryParts.filter(parameter => parameter !== undefined).join('&')
  const url = `s3://${bucket}${encodePath(`/${prefix}`.slice(0, -1))}${search === '' ? '' : '?'}${search}`
  return { kind: 's3', url, bucket, prefix, endpoint, region }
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
