// The error for a lost acquisition lock. A separate file keeps internal types out of `streambus/queue`'s types.

/** The worker no longer holds the lock on a record, so another worker may receive the record. */
export class LockLostError extends Error {
  override readonly name = 'LockLostError'
}
