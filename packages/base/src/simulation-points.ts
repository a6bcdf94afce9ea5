// No-op hooks for branch coverage and fault injection. The cluster simulator replaces this module with its own. Nothing
// can enable them in a real broker, and the compiler removes the calls.

/**
 * Records that a rare branch was reached. A set of simulator runs fails unless at least one run reaches the branch.
 * `name` must be a string literal.
 */
export function mark(_name: string): void {}

/** A fault injection point. If it returns true, the caller simulates a retriable failure or a lower limit. */
export function isFaultAt(_name: string): boolean {
  return false
}

/** A fault injection point. The caller waits for the returned time, which widens a narrow race window. */
export function delayMsAt(_name: string): number {
  return 0
}

/** Returns a size that the simulator reduces: it starts thousands of brokers, and writes too little for thresholds. */
export function scaledBytes(bytes: number): number {
  return bytes
}
