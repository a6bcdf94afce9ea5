// The error of a lost lock. It has a file of its own, so that the types of `streambus/queue` need no others.

/** The worker no longer holds the lock on a record, so another worker may receive the record. */
export class LockLostError extends Error {
  override readonly name = 'LockLostError'
}
