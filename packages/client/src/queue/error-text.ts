// Describes a thrown value for the job's dead letter.
import { inspect } from 'node:util'
import { ERROR_MESSAGE_BYTES_MAX, ERROR_STACK_BYTES_MAX } from '@streambus/protocol'

/** The most errors in one stack: the thrown one and its causes. */
const ERRORS_MAX = 5
const CAUSE_PREFIX = '\nCaused by: '

/**
 * Never throws. It omits an error's other properties, because those of an HTTP or database client often hold
 * credentials. The lengths are limited in characters here, and the broker truncates them in bytes.
 */
export function errorTextOf(thrown: unknown): { readonly errorMessage: string; readonly errorStack: string } {
  try {
    const errors = isErrorLike(thrown) ? withCauses(thrown) : []
    // Each error gets an equal share, so that a long stack does not displace the root cause.
    const lengthMax = ERROR_STACK_BYTES_MAX / errors.length - CAUSE_PREFIX.length
    const errorStack = errors.map(error => stackOf(error, lengthMax)).join(CAUSE_PREFIX)
    return { errorMessage: summaryOf(thrown).slice(0, ERROR_MESSAGE_BYTES_MAX), errorStack }
  } catch {
    return { errorMessage: 'the thrown value cannot be converted to text', errorStack: '' }
  }
}

/** Unlike `instanceof`, it accepts errors from another realm and errors that were copied to plain objects. */
function isErrorLike(value: unknown): value is Partial<AggregateError> & Pick<Error, 'message'> {
  return typeof (value as Partial<Error> | null | undefined)?.message === 'string'
}

function withCauses(thrown: unknown): unknown[] {
  const found = new Set([thrown])
  for (const error of found) {
    if (!isErrorLike(error)) continue
    const causes: unknown[] = [error.cause, ...(Array.isArray(error.errors) ? error.errors : [])]
    for (const cause of causes) if (cause !== undefined && found.size < ERRORS_MAX) found.add(cause)
  }
  return [...found]
}

function summaryOf(value: unknown): string {
  if (isErrorLike(value)) return value.message || String(value.name)
  return typeof value === 'string' ? value : inspect(value, { depth: 0 })
}

function stackOf(value: unknown, lengthMax: number): string {
  if (!isErrorLike(value) || typeof value.stack !== 'string') return summaryOf(value).slice(0, lengthMax)
  // A stack begins with the message, which must leave space for the frames.
  return value.stack.replace(value.message, message => message.slice(0, lengthMax / 2)).slice(0, lengthMax)
}
