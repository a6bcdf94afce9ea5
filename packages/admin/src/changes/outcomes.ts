// Interprets the response to an offset reset or a transaction abort. A problem is a message for the user, and null
// means success. `wasUncertain` is true if an attempt got no response, so that it may have taken effect.

type RequestError = Error & { readonly errorName: string }

const ACTIVE_GROUP_ERRORS: ReadonlySet<string> = new Set([
  'UNKNOWN_MEMBER_ID',
  'ILLEGAL_GENERATION',
  'STALE_MEMBER_EPOCH'
])
const STOP_CONSUMERS_MESSAGE = 'The group has active members: stop the consumers of the group first.'
const RESET_UNCONFIRMED = 'The reset is not confirmed and may have taken effect'
const ABORT_UNCONFIRMED = 'The abort is not confirmed and may have taken effect'
const ENDED_IN_FAILOVER = 'The transaction ended during a failover, either by this abort or by its producer.'

/** Whether the change may have taken effect despite the problem. */
export function isUnconfirmed(problem: string): boolean {
  return [RESET_UNCONFIRMED, ABORT_UNCONFIRMED, ENDED_IN_FAILOVER].some(text => problem.startsWith(text))
}

/** `current` is the committed offset; null if the group has none. */
export function staleOffsetProblem(previewed: number, current: number | null): string | null {
  if (current === null) return 'The group no longer has an offset for this partition.'
  return current === previewed ? null : `The committed offset is now ${current}: preview the reset again.`
}

/** `previous` is the committed offset that the coordinator found. */
export function resetProblem(
  { from, offset }: { readonly from: number; readonly offset: number },
  outcome: { readonly previous: number | null; readonly error: string } | RequestError,
  wasUncertain: boolean
): string | null {
  // A rejected retry does not show that the first attempt failed.
  const prefix = wasUncertain ? `${RESET_UNCONFIRMED}. ` : ''
  if (outcome instanceof Error) {
    if (ACTIVE_GROUP_ERRORS.has(outcome.errorName)) return prefix + STOP_CONSUMERS_MESSAGE
    return `${wasUncertain ? RESET_UNCONFIRMED : 'The offset was not reset'}: ${outcome.message}.`
  }
  const { previous, error } = outcome
  const staleProblem = staleOffsetProblem(from, previous)
  if (staleProblem !== null) return wasUncertain && previous === offset ? null : prefix + staleProblem
  if (ACTIVE_GROUP_ERRORS.has(error)) return prefix + STOP_CONSUMERS_MESSAGE
  return error === 'NONE' ? null : `${prefix}The coordinator rejected the offset (${error}).`
}

/** `outcome` is false if the transaction was no longer open. */
export function abortProblem(outcome: boolean | Error, wasUncertain: boolean): string | null {
  if (outcome === true) return null
  if (outcome === false) return wasUncertain ? ENDED_IN_FAILOVER : 'The transaction has already ended.'
  return `${wasUncertain ? ABORT_UNCONFIRMED : 'The abort failed'}: ${outcome.message}.`
}
