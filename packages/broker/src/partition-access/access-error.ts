// The error of a read or write that may have been sent to another broker.
import type { ErrorName } from '@streambus/protocol'

export class DataAccessError extends Error {
  override readonly name = 'DataAccessError'
  readonly errorName: ErrorName
  /** The request may have taken effect, or may still. */
  readonly isUncertain: boolean

  constructor(errorName: ErrorName, message: string, isUncertain = false) {
    super(message)
    this.errorName = errorName
    this.isUncertain = isUncertain
  }
}

/** The result for one of several partitions. */
export type Outcome<T> = T | DataAccessError

export function unwrap<T>(outcome: Outcome<T> | undefined): T {
  if (outcome instanceof DataAccessError) throw outcome
  if (outcome === undefined) throw new DataAccessError('UNKNOWN_SERVER_ERROR', 'the response is incomplete')
  return outcome
}

/** Rethrows any other error, which is a bug. */
export function asOutcome(error: unknown): DataAccessError {
  if (error instanceof DataAccessError) return error
  throw error
}
