// An object store in a bucket of S3 or a compatible service. It needs only what all of them support: single PUTs with
// Content-MD5, ranged GETs, ListObjectsV2 and single DELETEs.
import { createHash, randomUUID } from 'node:crypto'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { type ByteRange, type ObjectStore, type StoredObject, StoreError, type Versioning } from '../object-store.ts'
import { checkKey, isKey } from './requests.ts'
import { S3Client, type S3Options } from './s3-client.ts'
import { resolveS3Config } from './s3-config.ts'
import { AccessDenied, errorCodeOf, NotImplemented, xmlText } from './s3-errors.ts'
import type { HttpResponse } from './s3-http.ts'
import { UNKNOWN_LIFECYCLE, versioningOf } from './s3-lifecycle.ts'
import { type Encryption, encodePath, type S3Location } from './store-url.ts'

/** Hashing this much blocks the event loop for about 1 ms. */
const HASH_SLICE_BYTES = 512 * 1024
const CONCURRENT_DELETES = 8
/** Holds a random id per `put`, so that a retry after a lost response can recognize its own object. */
const WRITER_HEADER = 'x-amz-meta-streambus-writer'
const SSE_HEADER = 'x-amz-server-side-encryption'

export async function openS3Store(location: S3Location, options: S3Options): Promise<ObjectStore> {
  const config = await resolveS3Config(location, options.env, options)
  return new S3Store(location, new S3Client(location, config, options))
}

class S3Store implements ObjectStore {
  readonly url: string
  readonly #prefix: string
  readonly #client: S3Client
  readonly #encryption: Encryption | undefined
  /** True once a DELETE has created a delete marker. A bucket never becomes unversioned again. */
  #isVersioned = false

  constructor({ url, prefix, encryption }: S3Location, client: S3Client) {
    this.url = url
    this.#prefix = prefix
    this.#client = client
    this.#encryption = encryption
  }

  async put(key: string, parts: readonly Uint8Array[], options?: { readonly ifAbsent?: boolean }): Promise<void> {
    // A bucket with Object Lock rejects a PUT without a checksum.
    const headers = { 'Content-MD5': await md5(parts), 'Content-Type': 'application/octet-stream' }
    const send = async (extraHeaders?: Record<string, string>): Promise<void> => {
      const { headers: responseHeaders } = await this.#client.send({
        ...this.#locate(key),
        operation: 'put',
        headers: { ...headers, ...(this.#encryption && encryptionHeaders(this.#encryption)), ...extraHeaders },
        body: parts,
        isExpected: response => response.headers.etag !== undefined && errorCodeOf(response) === undefined
      })
      if (this.#encryption === undefined || responseHeaders[SSE_HEADER] === this.#encryption.algorithm) return
      const remedy = 'Enable this kind of encryption in the store, or remove sse from the URL'
      throw new StoreError('misconfigured', `${this.url} did not confirm the encryption of ${key}. ${remedy}`)
    }
    if (options?.ifAbsent !== true) return send()
    // Check for the object first, because some stores ignore or do not implement If-None-Match.
    if ((await this.#writerOf(key)) !== null) throw new StoreError('exists', `${key} already exists in ${this.url}`)
    const writer = randomUUID()
    try {
      await send({ 'If-None-Match': '*', [WRITER_HEADER]: writer })
    } catch (error) {
      if (error instanceof NotImplemented) return send()
      if (!isKind(error, 'exists') || (await this.#writerOf(key)) !== writer) throw error
    }
  }

  async get(key: string, range?: ByteRange): Promise<Buffer> {
    if (range?.length === 0) return Buffer.alloc(0)
    const { status, headers, body } = await this.#download(key, range)
    if (range === undefined) return body
    if (status === 206 && !headers['content-range']?.startsWith(`bytes ${range.start}-`))
      throw new StoreError('unavailable', `${this.url} returned another range of ${key} than was requested`)
    if (body.length < range.length) throw new StoreError('corrupt', `${key} in ${this.url} is truncated`)
    return body.subarray(0, range.length)
  }

  async *list(prefix: string): AsyncIterable<StoredObject> {
    for (let token: string | undefined; ;) {
      const xml = await this.#listPage(prefix, token === undefined ? {} : { 'continuation-token': token })
      // Skip the empty objects that web consoles create as folder markers.
      yield* this.#objectsIn(xml).filter(({ key }) => isKey(key))
      if (xmlText(xml, 'IsTruncated') !== 'true') return
      const nextToken = xmlText(xml, 'NextContinuationToken')
      if (!nextToken || nextToken === token)
        throw new StoreError('misconfigured', `${this.url} cannot be listed completely: the store needs ListObjectsV2`)
      token = nextToken
    }
  }

  /** Deletes each key with its own request: some stores lack bulk delete, and S3 does not bill DELETEs. */
  async delete(keys: readonly string[]): Promise<void> {
    const remainingKeys = keys.toReversed()
    const errors: unknown[] = []
    const deleteRemaining = async (): Promise<void> => {
      for (let key = remainingKeys.pop(); key !== undefined && errors.length === 0; key = remainingKeys.pop()) {
        try {
          const { headers } = await this.#client.send({
            ...this.#locate(key),
            operation: 'delete',
            isExpected: isNotHtml
          })
          this.#isVersioned ||= headers['x-amz-delete-marker'] === 'true'
        } catch (error) {
          if (!isKind(error, 'not-found')) errors.push(error)
        }
      }
    }
    await Promise.all(Array.from({ length: CONCURRENT_DELETES }, deleteRemaining))
    if (errors.length > 0) throw errors[0]
  }

  async versioning(): Promise<Versioning | null> {
    if (!this.#isVersioned) return null
    return this.#client
      .send({
        operation: 'get',
        subject: 'the lifecycle rules',
        path: '?lifecycle',
        isExpected: isNotHtml,
        isOptional: true
      })
      .then(
        response => versioningOf(response, this.#prefix),
        () => UNKNOWN_LIFECYCLE
      )
  }

  close(): void {
    this.#client.close()
  }

  #locate(key: string): { path: string; subject: string } {
    return { path: encodePath(`/${this.#prefix}${checkKey(key)}`), subject: key }
  }

  async #download(key: string, range: ByteRange | undefined): Promise<HttpResponse> {
    try {
      return await this.#client.send({ ...this.#locate(key), operation: 'get', range, isExpected: isNotHtml })
    } catch (error) {
      if (!(error instanceof AccessDenied)) throw error
      // S3 also returns 403 for a missing key unless the caller may list the whole bucket, so check whether the key
      // exists.
      const [first] = this.#objectsIn(await this.#listPage(key, { 'max-keys': '1' }))
      throw first?.key === key ? error : new StoreError('not-found', `${key} does not exist in ${this.url}`)
    }
  }

  /**
   * The object's WRITER_HEADER value, or null if the object does not exist. Uses GET, because a HEAD response has no
   * body to carry the S3 error code.
   */
  async #writerOf(key: string): Promise<string | null> {
    try {
      return String((await this.#download(key, { start: 0, length: 1 })).headers[WRITER_HEADER])
    } catch (error) {
      if (isKind(error, 'not-found')) return null
      // The range request fails for an empty object, so retry without a range.
      if (isKind(error, 'corrupt')) return String((await this.#download(key, undefined)).headers[WRITER_HEADER])
      throw error
    }
  }

  async #listPage(prefix: string, parameters: Record<string, string>): Promise<string> {
    const query = Object.entries({ 'list-type': '2', prefix: `${this.#prefix}${prefix}`, ...parameters })
    const { body } = await this.#client.send({
      operation: 'list',
      subject: prefix === '' ? 'the objects' : prefix,
      path: `?${query.map(([name, value]) => `${name}=${encodeURIComponent(value)}`).join('&')}`,
      isExpected: response => response.body.includes('</ListBucketResult>')
    })
    return body.toString()
  }

  #objectsIn(xml: string): StoredObject[] {
    return Array.from(xml.matchAll(/<Contents>.*?<\/Contents>/gs), ([entry]) => {
      const key = xmlText(entry, 'Key') ?? ''
      if (!key.startsWith(this.#prefix)) throw new StoreError('misconfigured', `${this.url} ignores the list prefix`)
      return { key: key.slice(this.#prefix.length), sizeBytes: Number(xmlText(entry, 'Size')) }
    })
  }
}

function encryptionHeaders({ algorithm, kmsKeyId, bucketKey }: Encryption): Record<string, string> {
  return {
    [SSE_HEADER]: algorithm,
    ...(kmsKeyId && { [`${SSE_HEADER}-aws-kms-key-id`]: kmsKeyId }),
    ...(bucketKey && { [`${SSE_HEADER}-bucket-key-enabled`]: bucketKey })
  }
}

async function md5(parts: readonly Uint8Array[]): Promise<string> {
  const hash = createHash('md5')
  let bytesSinceYield = 0
  for (const part of parts) {
    for (let start = 0; start < part.length; start += HASH_SLICE_BYTES) {
      const slice = part.subarray(start, start + HASH_SLICE_BYTES)
      hash.update(slice)
      bytesSinceYield += slice.length
      if (bytesSinceYield < HASH_SLICE_BYTES) continue
      bytesSinceYield = 0
      await nextTurn()
    }
  }
  return hash.digest('base64')
}

/** Detects an endpoint that is the store's web console, which responds to any path with an HTML page. */
function isNotHtml({ headers, status }: HttpResponse): boolean {
  return status === 204 || !headers['content-type']?.startsWith('text/html')
}

function isKind(error: unknown, kind: StoreError['kind']): boolean {
  return error instanceof StoreError && error.kind === kind
}
