// Chooses the rates to try in the search for the highest rate that keeps p99 under its limit.

/** Yields a rate and receives whether a run at that rate passed. Returns the highest passing rate, or 0 for none. */
export type RateSearch = Generator<number, number, boolean>

/** Bisects the ascending `rates`. A rate gets a second attempt, because a single stall fails a short run. */
export function* bisect(rates: readonly number[]): RateSearch {
  let [passed, failed] = [-1, rates.length]
  while (failed - passed > 1) {
    const middle = (passed + failed) >> 1
    const rate = rates[middle] as number
    if ((yield rate) || (yield rate)) passed = middle
    else failed = middle
  }
  return rates[passed] ?? 0
}

/** Tries each rate once, downwards from `highest`. A failing run stops early, so only one run takes the full time. */
export function* descend(rates: readonly number[], highest: number): RateSearch {
  for (const rate of rates.toReversed()) if (rate <= highest && (yield rate)) return rate
  return 0
}

/**
 * Advances the searches by one run each in turn, and yields each result as soon as it is known. If `passes` resolves to
 * null, the run could not be measured, and the result of that search is NaN.
 */
export async function* interleave<Key>(
  searches: readonly (readonly [Key, RateSearch])[],
  passes: (key: Key, rate: number) => Promise<boolean | null>
): AsyncGenerator<[Key, number]> {
  const queue = searches.map(([key, search]) => ({ key, search, step: search.next() }))
  for (const { key, search, step } of queue) {
    if (step.done === true) {
      yield [key, step.value]
      continue
    }
    const hasPassed = await passes(key, step.value)
    const next = hasPassed === null ? search.return(Number.NaN) : search.next(hasPassed)
    if (next.done === true) yield [key, next.value]
    else queue.push({ key, search, step: next })
  }
}
