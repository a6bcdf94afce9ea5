// Per-topic errors that several handlers share.
import { Errors } from '@streambus/protocol'
import type { Refusal } from '../controller/controller.ts'

/** The client may not create or alter the topic. */
export const TOPIC_CHANGE_DENIED: Refusal = {
  errorCode: Errors.TOPIC_AUTHORIZATION_FAILED.code,
  errorMessage: 'Authorization failed.'
}

/** The client has exceeded its controller mutation quota, and may retry. */
export const THROTTLED: Refusal = {
  errorCode: Errors.THROTTLING_QUOTA_EXCEEDED.code,
  errorMessage: 'The throttling quota has been exceeded.'
}
