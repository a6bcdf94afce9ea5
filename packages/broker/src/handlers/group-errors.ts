// The error code and message of a group, topic or partition in the responses of DeleteGroups and the share group APIs.
import { type ErrorName, Errors } from '@streambus/protocol'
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
