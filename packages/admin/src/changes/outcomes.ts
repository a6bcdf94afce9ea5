// Interprets the response to an offset reset or a transaction abort. A problem is a message for the user, and null
// means success. `wasUncertain` is true if an attempt got no response, so that it may have taken effect.

type RequestError = Error & { readonly errorName: string }

const ACTIVE_GROUP_ERRORS: ReadonlySet<string> = new Set([
  'UNKNOWN_MEMBER_ID',
  'ILLEGAL_GENERATION',
  'STALE_MEMBER_EPOCH'
])
const STOP_CONSUMERS_MESSAGE = 'The group has active members: stop the consumers of the group first.'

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
  if (outcome instanceof Error) {
    if (ACTIVE_GROUP_ERRORS.has(outcome.errorName)) return STOP_CONSUMERS_MESSAGE
    const result = wasUncertain ? 'The reset is not confirmed and may have taken effect' : 'The offset was not reset'
    return `${result}: ${outcome.message}.`
  }
  const { previous, error } = outcome
  if (previous !== from) return wasUncertain && previous === offset ? null : staleOffsetProblem(from, previous)
  if (error === 'NONE') return null
  return ACTIVE_GROUP_ERRORS.has(error) ? STOP_CONSUMERS_MESSAGE : `The coordinator rejected the offset (${error}).`
}

/** `outcome` is false if the transaction was no longer open. */
export function abortProblem(outcome: boolean | Error, wasUncertain: boolean): string | null {
  if (outcome === true) return null
  if (outcome instanceof Error) {
    const result = wasUncertain ? 'The abort is not confirmed and may have taken effect' : 'The abort failed'
    return `${result}: ${outcome.message}.`
  }
  return wasUncertain
    ? 'The transaction ended during a failover, either by this abort or by its producer.'
    : 'The transaction has already ended.'
}
