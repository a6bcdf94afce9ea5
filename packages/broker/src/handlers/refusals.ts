// Per-topic errors that several handlers share.
import { Errors } from '@streambus/protocol'
import type { Refusal } from '../controller/controller.ts'

/** The client has no right to it. */
export const NOT_ALLOWED: Refusal = {
  errorCode: Errors.TOPIC_AUTHORIZATION_FAILED.code,
  errorMessage: 'Authorization failed.'
}

/** The client has created or deleted more partitions than its quota allows, and may ask again. */
export const THROTTLED: Refusal = {
  errorCode: Errors.THROTTLING_QUOTA_EXCEEDED.code,
  errorMessage: 'The throttling quota has been exceeded.'
}
