// Turns the error code of a response into a BrokerError.
import { Errors, errorByCode } from '@streambus/protocol'
import { BrokerError } from '@streambus/wire-client'

/** A response, or its entry for one topic, partition or group. */
interface Result {
  readonly errorCode: number
  readonly errorMessage?: string | null
}

/** Throws BrokerError if `result` is missing or has an error. `subject` is for the message, such as `topic orders`. */
export function check<T extends Result>(subject: string, result: T | undefined): asserts result is T {
  if (result === undefined) throw new BrokerError(Errors.UNKNOWN_SERVER_ERROR, subject, 'is missing from the response')
  if (result.errorCode !== 0) throw new BrokerError(errorByCode(result.errorCode), subject, result.errorMessage)
}
