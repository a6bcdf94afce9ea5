// Marks the records of a request that has an Idempotency-Key, and checks that a repeated key has the same request.
import { hash } from 'node:crypto'
import { IDEMPOTENCY_DIGEST_HEADER, IDEMPOTENCY_KEY_HEADER } from '@streambus/protocol'
import { forEachRecord, type RecordInput, walkBatches } from '@streambus/protocol/records'
import type { PartitionName, Partitions } from '../host.ts'
import { HttpError, writeError } from '../http-error.ts'
import { IDEMPOTENCY_KEY_LENGTH_MAX } from '../limits.ts'
import { invalid } from '../routes.ts'
import type { TopicRequest } from '../topic-request.ts'
import type { NewRecord } from './new-record.ts'
import { namedHeader } from './request-headers.ts'

/** In base64: 132 bits for an id, and 66 for a digest, which only has to detect mistakes. */
const ID_LENGTH = 22
const DIGEST_LENGTH = 11
/** An upper bound of the size of both headers. */
export const IDEMPOTENCY_HEADERS_BYTES = 128

/** The request's idempotency key, scoped to its principal so that no user can suppress another's records. */
export function idempotencyKeyOf(request: TopicRequest): string | null {
  const chosenName = request.query.text('idempotency_header')
  const name = chosenName ?? 'Idempotency-Key'
  const header = namedHeader(request, 'idempotency_header', name)
  if (header === null && chosenName === null) return null
  // The IETF draft quotes the key, and most clients do not.
  const key = header?.replace(/^"(.*)"$/s, '$1') ?? ''
  if (key !== '' && key.length <= IDEMPOTENCY_KEY_LENGTH_MAX) return JSON.stringify([request.identity.principal, key])
  throw invalid(`the request needs the header ${name} with 1 to ${IDEMPOTENCY_KEY_LENGTH_MAX} characters`)
}

/** Identifies what a retry repeats: the body, and the key and headers that its records may have from elsewhere. */
export function requestDigestOf(body: Buffer, firstRecord: NewRecord | undefined): string {
  const { key = null, headers = [] } = firstRecord ?? {}
  const fields = [key, ...headers.flatMap(header => (header.mayDifferInRetry ? [] : [header.key, header.value]))]
  return hash('sha256', body, 'base64url') + JSON.stringify(fields.map(field => field?.toString('latin1')))
}

export interface Mark {
  readonly id: string
  readonly digest: string
}

/**
 * Marks the part with this number in its partition. The digest includes the record count, so that a retry that is
 * split differently, after a change of the topic's batch size, is rejected instead of partly skipped.
 */
export function markOf(key: string, requestDigest: string, partNumber: number, recordCount: number): Mark {
  return {
    id: hash('sha256', `${partNumber} ${key}`, 'base64url').slice(0, ID_LENGTH),
    digest: hash('sha256', `${recordCount} ${requestDigest}`, 'base64url').slice(0, DIGEST_LENGTH)
  }
}

export function withMark(record: RecordInput, { id, digest }: Mark): RecordInput {
  const headers = [
    ...(record.headers ?? []),
    { key: IDEMPOTENCY_KEY_HEADER, value: Buffer.from(id) },
    { key: IDEMPOTENCY_DIGEST_HEADER, value: Buffer.from(digest) }
  ]
  return { ...record, headers }
}

/** Reads the original of a duplicate. Resolves with an error if it is from another request, or cannot be read. */
export async function checkOriginal(
  partitions: Partitions,
  { offset, ...name }: PartitionName & { readonly offset: number },
  { digest }: Mark
): Promise<HttpError | null> {
  const read = await partitions.read({ ...name, fromOffset: offset, isReadCommitted: false })
  if (read instanceof Error) return writeError(name.partition, { ...read, message: read.message, isUncertain: true })
  const batches = Buffer.from(read.batches.buffer, read.batches.byteOffset, read.batches.length)
  let isSame = true
  walkBatches(batches, (at, sizeBytes) => {
    forEachRecord(batches.subarray(at, at + sizeBytes), {}, record => {
      if (record.offset === offset) isSame = record.header(IDEMPOTENCY_DIGEST_HEADER)?.toString() === digest
      return record.offset < offset
    })
    return false
  })
  if (isSame) return null
  const original = `offset ${offset} of partition ${name.partition}`
  return new HttpError('idempotency_key_reused', `another request has used this Idempotency-Key, for ${original}`)
}
