// Reduces a failing schedule to the faults that the failure needs.

export interface ShrinkResult<T> {
  /** The shortest list of faults with which the test failed. Empty if it fails without faults. */
  readonly faults: readonly T[]
  /** False if the time budget ended before the removal of each single fault was tried. */
  readonly isMinimal: boolean
}

export interface ShrinkOptions<T> {
  /** Runs the test. Returns the faults that were injected if it failed, and null if it passed. */
  attempt(faults: readonly T[]): Promise<readonly T[] | null>
  hasBudget(): boolean
}

/** Real clients make a failure flaky, so a fault is kept only after this many runs without it have passed. */
const PASSES_TO_KEEP = 3

/**
 * Delta debugging: removes halves of the faults, then quarters, down to single faults. A removal is accepted only if
 * the test still fails. With a flaky test the result may not be minimal, but it has failed at least once.
 */
export async function shrink<T>(
  failingFaults: readonly T[],
  { attempt, hasBudget }: ShrinkOptions<T>
): Promise<ShrinkResult<T>> {
  let faults = failingFaults
  let size = Math.ceil(faults.length / 2)
  let passes = 0
  while (faults.length > 0 && passes < PASSES_TO_KEEP) {
    const initialCount = faults.length
    // Work backwards, because removing a fault also removes its retries, which renumbers the later requests.
    for (let end = initialCount; end > 0; end = Math.min(end - size, faults.length)) {
      if (!hasBudget()) return { faults, isMinimal: false }
      faults = (await attempt([...faults.slice(0, Math.max(end - size, 0)), ...faults.slice(end)])) ?? faults
    }
    passes = size === 1 && faults.length === initialCount ? passes + 1 : 0
    size = Math.ceil(Math.min(size, faults.length) / 2)
  }
  return { faults, isMinimal: true }
}
