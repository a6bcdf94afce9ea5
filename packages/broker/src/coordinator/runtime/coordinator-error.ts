// The error that a coordinator throws when it refuses a request, with Kafka's error code.
import type { ErrorName } from '@streambus/protocol'

/** A request that a coordinator does not carry out: nothing has changed. */
export class CoordinatorError extends Error {
  readonly errorName: ErrorName

  constructor(errorName: ErrorName, message: string) {
    super(message)
    this.name = 'CoordinatorError'
    this.errorName = errorName
  }
}
