// Marks and fault sites for the cluster simulator, which loads a module of its own in place of this one. Nothing can
// enable them in a broker, and the compiler removes the calls.

/** Names a rare branch. A simulation campaign fails unless some seed reaches it. `name` must be a string literal. */
export function mark(_name: string): void {}

/** A fault site. True: the caller takes a retriable failure or a smaller limit, which correct code must tolerate. */
export function isFaultAt(_name: string): boolean {
  return false
}

/** A fault site. The caller waits this long, which widens a window that is usually too short for a fault. */
export function delayMsAt(_name: string): number {
  return 0
}

/** Returns the size of a startup allocation. The simulator, which starts thousands of brokers, reduces it. */
export function scaledBytes(bytes: number): number {
  return bytes
}
