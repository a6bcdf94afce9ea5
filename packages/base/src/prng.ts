// Interface for random numbers, so that tests can repeat a run with the same seed.
export interface Prng {
  /** A random integer from 0 to 2^32 − 1. */
  u32(): number
  /** `count` random bytes. */
  bytes(count: number): Uint8Array
}
