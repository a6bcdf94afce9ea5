// The error codes and messages that several handlers share, and the mapping from internal errors to them.
import { type ErrorName, Errors } from '@streambus/protocol'
import { AppendRefused } from '@streambus/storage-log'
import type { Refusal } from '../controller/controller.ts'
import { ProposalRefused } from '../controller/quorum/metadata-stream.ts'
import { nameProblem } from '../metadata/topic-names.ts'
import { CoordinatorError } from '../rpc/coordinator-error.ts'

export interface ErrorFields {
  readonly errorCode: number
  readonly errorMessage: string | null
}

export function errorFields(errorName: ErrorName, errorMessage: string | null): ErrorFields {
  return { errorCode: Errors[errorName].code, errorMessage }
}

export const NO_ERROR = errorFields('NONE', null)
export const GROUP_DENIED = errorFields('GROUP_AUTHORIZATION_FAILED', 'Group authorization failed.')
export const TOPIC_DENIED = errorFields('TOPIC_AUTHORIZATION_FAILED', 'Topic authorization failed.')
export const UNKNOWN_PARTITION = errorFields('UNKNOWN_TOPIC_OR_PARTITION', 'The topic or partition does not exist.')

/** Rethrows any other error, which is a bug. */
export function coordinatorErrorFields(error: unknown): ErrorFields {
  if (error instanceof CoordinatorError) return errorFields(error.errorName, error.message)
  throw error
}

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
  if (error instanceof AppendRefused || error instanceof ProposalRefused) return 'COORDINATOR_NOT_AVAILABLE'
  if (!(error instanceof CoordinatorError)) throw error
  return error.errorName === 'PRODUCER_FENCED' && !supportsProducerFenced ? 'INVALID_PRODUCER_EPOCH' : error.errorName
}

export interface PartitionResponse {
  readonly errorCode: number
  /** Null when all is well. */
  readonly errorMessage: string | null
}

/** Converts the controller's result for a partition. The client sent a topic name, so it expects no topic id error. */
export function partitionErrorFields(error: ErrorName = 'UNKNOWN_SERVER_ERROR'): PartitionResponse {
  const { code, message } = Errors[error === 'UNKNOWN_TOPIC_ID' ? 'UNKNOWN_TOPIC_OR_PARTITION' : error]
  return { errorCode: code, errorMessage: error === 'NONE' ? null : message }
}

/** Groups partition responses by topic, in the order of each topic's first appearance. */
export function byTopic<T>(items: readonly { readonly topic: string; readonly response: T }[]): [string, T[]][] {
  const topics = new Map<string, T[]>()
  for (const { topic, response } of items) {
    const responses = topics.get(topic)
    if (responses === undefined) topics.set(topic, [response])
    else responses.push(response)
  }
  return [...topics]
}
