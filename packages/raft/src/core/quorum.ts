// Majority calculations.

export function majorityOf(voterCount: number): number {
  return Math.floor(voterCount / 2) + 1
}

/** The largest value that a majority has reached; −1 without voters. */
export function reachedByMajority(values: readonly number[]): number {
  const falling = values.toSorted((a, b) => b - a)
  return falling[majorityOf(values.length) - 1] ?? -1
}
