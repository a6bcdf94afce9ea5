// The wording of partial results and unknown values.
export const UNKNOWN = '?'

/** One line that names the missing brokers; none if the result is complete. */
export function partialNotice(missingBrokers: readonly number[]): string[] {
  if (missingBrokers.length === 0) return []
  return [`partial result: no response from broker ${missingBrokers.join(', ')}`]
}
