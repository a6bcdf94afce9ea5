// A record from a request body, and what the body formats share.
import { decodeText, TextError } from '@streambus/base'
import { HttpError } from '../http-error.ts'
import { RECORDS_MAX } from '../limits.ts'

export interface Header {
  readonly key: string
  readonly value: Buffer | null
  /** Such as a webhook's signature, or a header that an earlier release did not store. */
  readonly mayDifferInRetry?: boolean
}

export interface NewRecord {
  readonly key: Buffer | null
  readonly value: Buffer | null
  readonly headers: readonly Header[]
  /** Null is the time of the request. */
  readonly timestamp: number | null
  /** Null leaves the choice to the gateway. */
  readonly partition: number | null
}

/** A long step of parsing that has no record yet yields nothing, so that other work can run. */
export type Records = Iterable<NewRecord | void>

export function invalidRecords(message: string): HttpError {
  return new HttpError('invalid_records', message)
}

/** Call before parsing a record, because that cannot be interrupted. */
export function recordTooLarge(where: string): HttpError {
  return new HttpError('too_large', `${where} exceeds the topic's max.message.bytes`)
}

/** Parses the source of one record. Throws HttpError. */
export function parsedJson(source: string, where: string, batchBytesMax: number): unknown {
  if (source.length > batchBytesMax) throw recordTooLarge(where)
  try {
    return JSON.parse(source)
  } catch (error) {
    throw invalidRecords(`${where} is not one JSON value: ${(error as Error).message}`)
  }
}

export function checkCount(recordCount: number): void {
  if (recordCount > RECORDS_MAX)
    throw new HttpError('too_large', `the body has more than ${RECORDS_MAX} records; send fewer per request`)
}

/** Decodes a body in any Unicode encoding. */
export function textOf(body: Buffer): string {
  try {
    return decodeText(body)
  } catch (error) {
    throw error instanceof TextError ? invalidRecords(`the body: ${error.message}`) : error
  }
}
