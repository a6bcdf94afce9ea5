// Coverage marks and fault injection points for the cluster simulator, which replaces this module with its own. Nothing
// can enable them in a broker, and the compiler removes the calls.

/** Names a rare branch. A simulation campaign fails unless some seed reaches it. `name` must be a string literal. */
export function mark(_name: string): void {}

/** A fault injection point. If it returns true, the caller simulates a retriable failure or a lower limit. */
export function isFaultAt(_name: string): boolean {
  return false
}

/** A fault injection point. The caller waits for the returned time, which widens a narrow race window. */
export function delayMsAt(_name: string): number {
  return 0
}

/** Returns the size of a startup allocation. The simulator, which starts thousands of brokers, reduces it. */
export function scaledBytes(bytes: number): number {
  return bytes
}
