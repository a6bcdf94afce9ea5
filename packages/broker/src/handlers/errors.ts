// The error codes and messages that several handlers share, and the mapping from internal errors to them.
import { type ErrorName, Errors } from '@streambus/protocol'
import { AppendError } from '@streambus/storage-log'
import type { ApiError } from '../controller/controller.ts'
import { ProposalRefused } from '../controller/quorum/metadata-stream.ts'
import { nameProblem } from '../metadata/topic-names.ts'
import { CoordinatorError } from '../rpc/coordinator-error.ts'

export interface ErrorFields {
  readonly errorCode: number
  readonly errorMessage: string | null
}

export function errorFields<Message extends string | null>(errorName: ErrorName, errorMessage: Message) {
  return { errorCode: Errors[errorName].code, errorMessage }
}

export const NO_ERROR = errorFields('NONE', null)
export const CLUSTER_DENIED = errorFields('CLUSTER_AUTHORIZATION_FAILED', 'Cluster authorization failed.')
export const GROUP_DENIED = errorFields('GROUP_AUTHORIZATION_FAILED', 'Group authorization failed.')
export const TOPIC_DENIED = errorFields('TOPIC_AUTHORIZATION_FAILED', 'Topic authorization failed.')
export const UNKNOWN_PARTITION = errorFields('UNKNOWN_TOPIC_OR_PARTITION', 'The topic or partition does not exist.')

/** Converts a CoordinatorError to response fields. Rethrows any other error, which is a bug. */
export function coordinatorErrorFields(error: unknown): ErrorFields {
  if (error instanceof CoordinatorError) return errorFields(error.errorName, error.message)
  throw error
}

/** The client may not create or alter the topic. */
export const TOPIC_CHANGE_DENIED = errorFields('TOPIC_AUTHORIZATION_FAILED', 'Authorization failed.')

/** The client has exceeded its controller mutation quota, and may retry. */
export const QUOTA_EXCEEDED_ERROR = errorFields('THROTTLING_QUOTA_EXCEEDED', 'The throttling quota has been exceeded.')

/** Java clients retry UNKNOWN_TOPIC_OR_PARTITION forever, but report INVALID_TOPIC_EXCEPTION to the application. */
export function missingTopicError(name: string): number {
  return (nameProblem(name) === null ? Errors.UNKNOWN_TOPIC_OR_PARTITION : Errors.INVALID_TOPIC_EXCEPTION).code
}

/**
 * Maps a transaction coordinator's error. Versions without PRODUCER_FENCED get INVALID_PRODUCER_EPOCH. Rethrows any
 * other error, which is a bug.
 */
export function transactionErrorOf(
  error: unknown,
  { supportsProducerFenced }: { readonly supportsProducerFenced: boolean }
): ErrorName {
  // No producer id could be allocated. The error is retriable, because a full disk may get free space again.
  if (error instanceof AppendError || error instanceof ProposalRefused) return 'COORDINATOR_NOT_AVAILABLE'
  if (!(error instanceof CoordinatorError)) throw error
  return error.errorName === 'PRODUCER_FENCED' && !supportsProducerFenced ? 'INVALID_PRODUCER_EPOCH' : error.errorName
}

/** Converts the controller's result for a partition. Avoids topic id errors, because the client sent a topic name. */
export function partitionErrorFields(error: ErrorName = 'UNKNOWN_SERVER_ERROR'): ErrorFields {
  const { code, message } = Errors[error === 'UNKNOWN_TOPIC_ID' ? 'UNKNOWN_TOPIC_OR_PARTITION' : error]
  return { errorCode: code, errorMessage: error === 'NONE' ? null : message }
}

export function invalidRequestError(errorMessage: string): ApiError {
  return { errorCode: Errors.INVALID_REQUEST.code, errorMessage }
}

export function invalidConfig(errorMessage: string): ApiError {
  return { errorCode: Errors.INVALID_CONFIG.code, errorMessage }
}

/** An error with the protocol's standard message. */
export function standardError(errorName: ErrorName): ErrorFields {
  return errorFields(errorName, Errors[errorName].message)
}

/** Converts the result of a controller command. A successful response has a null message. */
export function resultFields({ errorCode, errorMessage }: ErrorFields): ErrorFields {
  return { errorCode, errorMessage: errorCode === Errors.NONE.code ? null : errorMessage }
}

/** The response to a failed ConsumerGroupHeartbeat or ShareGroupHeartbeat request. */
export function heartbeatError(error: ErrorFields) {
  return { ...error, memberEpoch: 0, heartbeatIntervalMs: 0 }
}
