// The keys of leases. A lease is an object that keeps the collector from deleting a cut while a restore reads it.
// It is stored beside its cut, so one listing returns both, and a restore creates no directory in a file store.

/**
 * How long a lease lasts after the collector has first listed it. A renewal is a new object, so the clocks of the
 * restore and the brokers need not agree.
 */
export const LEASE_MS = 3_600_000

const LEASE_KEY = /^(cuts\/[\d-]+)\.lease-[0-9a-f]+$/

/** `nonce` consists of random hex digits. */
export function leaseKey(cutKey: string, nonce: string): string {
  return `${cutKey}.lease-${nonce}`
}

/** The key of the cut that a lease keeps. Null if `key` is not a lease. */
export function leasedCutKey(key: string): string | null {
  return LEASE_KEY.exec(key)?.[1] ?? null
}
