// The errors that the gateway responds with, and their causes in Kafka's terms.
import type { ErrorName } from '@streambus/protocol'
import type { Failure } from './host.ts'

/**
 * The status of each error code, and the Kafka error under which the diagnosis counts it. REST v2 has numeric codes,
 * which are the status followed by two digits.
 */
export const ERRORS = {
  invalid_request: { status: 400, errorName: 'INVALID_REQUEST' },
  tls_needed: { status: 400, errorName: 'INVALID_REQUEST' },
  unauthorized: { status: 401, errorName: 'SASL_AUTHENTICATION_FAILED' },
  forbidden: { status: 403, errorName: 'TOPIC_AUTHORIZATION_FAILED' },
  origin_not_allowed: { status: 403, errorName: 'INVALID_REQUEST' },
  not_found: { status: 404, errorName: 'INVALID_REQUEST', v2Code: 404 },
  unknown_topic: { status: 404, errorName: 'UNKNOWN_TOPIC_OR_PARTITION' },
  unknown_partition: { status: 404, errorName: 'UNKNOWN_TOPIC_OR_PARTITION', v2Code: 40402 },
  method_not_allowed: { status: 405, errorName: 'INVALID_REQUEST' },
  position_gone: { status: 410, errorName: 'OFFSET_OUT_OF_RANGE' },
  too_large: { status: 413, errorName: 'MESSAGE_TOO_LARGE' },
  unsupported_media_type: { status: 415, errorName: 'INVALID_REQUEST' },
  invalid_records: { status: 422, errorName: 'INVALID_RECORD', v2Code: 42202 },
  idempotency_key_reused: { status: 422, errorName: 'INVALID_RECORD', v2Code: 42202 },
  unreadable: { status: 422, errorName: 'CORRUPT_MESSAGE' },
  too_many_requests: { status: 429, errorName: 'THROTTLING_QUOTA_EXCEEDED' },
  internal_error: { status: 500, errorName: 'UNKNOWN_SERVER_ERROR' },
  unavailable: { status: 503, errorName: 'BROKER_NOT_AVAILABLE' },
  uncertain: { status: 503, errorName: 'REQUEST_TIMED_OUT', v2Code: 50302 }
} as const satisfies Record<string, { status: number; errorName: ErrorName; v2Code?: number }>

export type ErrorCode = keyof typeof ERRORS

export interface ErrorDetails {
  /** Further fields of the response body. */
  readonly fields?: object
  readonly headers?: Readonly<Record<string, string>>
  readonly errorName?: ErrorName
  /** Default: one second. */
  readonly retryMs?: number
}

export class HttpError extends Error {
  override readonly name = 'HttpError'
  readonly code: ErrorCode
  readonly status: number
  readonly errorName: ErrorName
  readonly details: ErrorDetails

  constructor(code: ErrorCode, message: string, details: ErrorDetails = {}) {
    super(message)
    this.code = code
    this.status = ERRORS[code].status
    this.errorName = details.errorName ?? ERRORS[code].errorName
    this.details = details
  }

  /** Whether the same request may succeed later. */
  get isRetriable(): boolean {
    return this.status === 429 || this.status === 503
  }

  get retryMs(): number {
    return this.details.retryMs ?? 1000
  }

  get v2Code(): number {
    const entry = ERRORS[this.code]
    return 'v2Code' in entry ? entry.v2Code : this.status * 100 + 1
  }
}

const CODES_OF_REJECTIONS: Partial<Record<ErrorName, ErrorCode>> = {
  MESSAGE_TOO_LARGE: 'too_large',
  RECORD_LIST_TOO_LARGE: 'too_large',
  INVALID_RECORD: 'invalid_records',
  INVALID_TIMESTAMP: 'invalid_records',
  INVALID_TOPIC_EXCEPTION: 'invalid_records',
  CORRUPT_MESSAGE: 'invalid_records',
  POLICY_VIOLATION: 'invalid_records',
  THROTTLING_QUOTA_EXCEEDED: 'too_many_requests'
}

export function writeError(partition: number, { errorName, message, isUncertain }: Failure): HttpError {
  if (isUncertain)
    return new HttpError('uncertain', `the records may be stored in partition ${partition}: ${message}`, { errorName })
  const code = CODES_OF_REJECTIONS[errorName] ?? 'unavailable'
  return new HttpError(code, `this request stored nothing in partition ${partition}: ${message}`, { errorName })
}

export function readError(partition: number, { errorName, message }: Failure): HttpError {
  if (errorName === 'OFFSET_OUT_OF_RANGE') return positionGone(`partition ${partition}: ${message}`)
  const code = errorName === 'MESSAGE_TOO_LARGE' ? 'unreadable' : 'unavailable'
  return new HttpError(code, `partition ${partition} cannot be read: ${message}`, { errorName })
}

export function positionGone(reason: string): HttpError {
  return new HttpError('position_gone', `${reason}; start again with from=earliest or from=latest`)
}

/** Shortens a client's text for a message. */
export function quoted(text: string): string {
  return JSON.stringify(text.length > 80 ? `${text.slice(0, 80)}...` : text)
}
