// The error of a rejected coordinator request or a failed inter-broker RPC, with Kafka's error name.
import type { ErrorName } from '@streambus/protocol'

export class CoordinatorError extends Error {
  readonly errorName: ErrorName

  constructor(errorName: ErrorName, message: string) {
    super(message)
    this.name = 'CoordinatorError'
    this.errorName = errorName
  }
}

/** A coordinator responds with it only after a delay, because Java's consumers repeat a rejected join at once. */
export class DelayedRejection extends CoordinatorError {
  static readonly DELAY_MS = 250
}
